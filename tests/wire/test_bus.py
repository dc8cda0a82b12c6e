"""Tests that cluster bus messages round-trip and that corrupt messages are rejected."""

from random import Random

import pytest

from redislab.wire.bus import (
    HEADER_BYTES,
    BusError,
    BusReader,
    Flag,
    Gossip,
    Header,
    InvalidMessageError,
    Message,
    MessageFlag,
    MessageType,
    Update,
    decode,
    encode,
)

SAMPLE_HEADER = Header(
    "a" * 40,
    Flag.MASTER | Flag.MYSELF,
    slots=1 << 16383 | 5,
    current_epoch=2**40,
    config_epoch=7,
    offset=123,
    host="10.0.0.1",
    port=7001,
    bus_port=17001,
    is_ok=True,
)
SAMPLE_GOSSIP = Gossip("b" * 40, 1, 2, "10.0.0.2", 7002, 17002, Flag.REPLICA | Flag.PFAIL)
SAMPLE_MESSAGES = [
    Message(
        MessageType.PING,
        SAMPLE_HEADER,
        gossip=(SAMPLE_GOSSIP, SAMPLE_GOSSIP._replace(name="c" * 40)),
    ),
    Message(MessageType.PONG, SAMPLE_HEADER),
    Message(
        MessageType.MEET,
        SAMPLE_HEADER._replace(marks=MessageFlag.EXTENSIONS),
        gossip=(SAMPLE_GOSSIP,),
        hostname="db.example",
    ),
    Message(MessageType.FAIL, SAMPLE_HEADER, about="d" * 40),
    Message(MessageType.PUBLISH, SAMPLE_HEADER, channel=b"news", payload=b"\0\r\n"),
    Message(MessageType.PUBLISHSHARD, SAMPLE_HEADER, channel=b"", payload=b"x"),
    Message(
        MessageType.AUTH_REQUEST,
        SAMPLE_HEADER._replace(marks=MessageFlag.FORCE_ACK, master="e" * 40),
    ),
    Message(MessageType.AUTH_ACK, SAMPLE_HEADER),
    Message(MessageType.MFSTART, SAMPLE_HEADER),
    Message(MessageType.UPDATE, SAMPLE_HEADER, update=Update("f" * 40, 9, 1 << 100)),
]


@pytest.mark.parametrize(
    "message", SAMPLE_MESSAGES, ids=lambda message: MessageType(message.kind).label
)
def test_message_round_trips(message):
    assert decode(encode(message)) == message


def test_stream_is_split_into_messages_regardless_of_chunking():
    raw = [encode(message) for message in SAMPLE_MESSAGES]
    stream, random = b"".join(raw), Random(1)
    reader, found = BusReader(), []
    while stream:
        size = random.randrange(1, 3000)
        found += reader.feed(stream[:size])
        stream = stream[size:]
    assert found == raw


@pytest.mark.parametrize(
    "data", [b"PING\r\n\r\n", b"RCmb\0\0\0\x10", b"RCmb\xff\xff\xff\xff", b"RCmc" + b"\0" * 9]
)
def test_bad_signature_or_length_raises_bus_error(data):
    with pytest.raises(BusError):
        BusReader().feed(data)


def encode_and_patch(message, at, data):
    raw = bytearray(encode(message))
    raw[at : at + len(data)] = data
    return bytes(raw)


@pytest.mark.parametrize(
    ("data", "error_pattern"),
    [
        (encode_and_patch(SAMPLE_MESSAGES[0], 14, b"\0\x09"), "gossip count 9"),
        (encode_and_patch(SAMPLE_MESSAGES[0], 14, b"\0\x01"), "expected length"),
        (encode(SAMPLE_MESSAGES[3])[:-1], "invalid fail packet"),
        (encode_and_patch(SAMPLE_MESSAGES[4], HEADER_BYTES, b"\xff" * 4), "invalid publish packet"),
        (
            encode_and_patch(SAMPLE_MESSAGES[2], HEADER_BYTES + 104, b"\0\0\0\x07"),
            "without proper padding (7",
        ),
        (
            encode_and_patch(SAMPLE_MESSAGES[2], HEADER_BYTES + 104, b"\0\0\x10\x00"),
            "extension data that exceeds",
        ),
        (
            encode_and_patch(SAMPLE_MESSAGES[2], len(encode(SAMPLE_MESSAGES[2])) - 8, b"x" * 8),
            "missing null terminator",
        ),
    ],
)
def test_corrupt_message_is_rejected(data, error_pattern):
    length = len(data).to_bytes(4, "big")
    with pytest.raises(InvalidMessageError, match=error_pattern.replace("(", r"\(")):
        decode(data[:4] + length + data[8:])


@pytest.mark.parametrize(
    ("at", "data", "error_pattern"),
    [
        (8, b"\0\x02", "of version 2"),
        (40, b"A", "names a node b'Aaa"),
        (79, b"\0", "names a node"),
        (2168, b"10.0 0.1", "names a host b'10.0 0.1'"),
        (HEADER_BYTES + 39, b"\n", "names a node"),
        (HEADER_BYTES + 48, b"\n", "names a host"),
    ],
)
def test_invalid_version_name_or_host_is_rejected(at, data, error_pattern):
    with pytest.raises(InvalidMessageError, match=error_pattern):
        decode(encode_and_patch(SAMPLE_MESSAGES[0], at, data))


def test_oversized_length_is_rejected_early_except_for_publish():
    for message in SAMPLE_MESSAGES:
        raw = encode_and_patch(message, 4, b"\x3f\xff\xff\xff")
        if message.kind in {MessageType.PUBLISH, MessageType.PUBLISHSHARD}:
            assert BusReader().feed(raw) == []
        else:
            with pytest.raises(BusError):
                BusReader().feed(raw)
