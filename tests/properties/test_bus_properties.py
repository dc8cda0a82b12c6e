"""Cluster bus codec: messages round-trip, and any bytes give a message or a bus error."""

import contextlib
from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from redislab.wire import bus
from redislab.wire.bus import Gossip, Header, Message, MessageFlag, MessageType, Update
from tests.properties.strategies import damaged


def unsigned_integers(bits):
    return st.integers(0, 2**bits - 1)


node_ids = unsigned_integers(160).map("{:040x}".format)
hosts = st.text("0123456789abcxyz.:-", max_size=45)
slot_maps = st.sets(st.integers(0, bus.SLOTS - 1)).map(lambda some: sum(1 << n for n in some))
gossip_entries = st.builds(
    Gossip,
    node_ids,
    unsigned_integers(32),
    unsigned_integers(32),
    hosts,
    *[unsigned_integers(16)] * 4,
)
headers = st.builds(
    Header,
    *(node_ids, unsigned_integers(16), st.just("") | node_ids, slot_maps),
    *(unsigned_integers(64), unsigned_integers(64), unsigned_integers(64), hosts),
    *(unsigned_integers(16), unsigned_integers(16), unsigned_integers(16), st.booleans()),
    st.sampled_from([0, MessageFlag.PAUSED, MessageFlag.FORCE_ACK]),
)
PING_BODY_STRATEGIES = {
    "gossip": st.lists(gossip_entries, max_size=3).map(tuple),
    "hostname": hosts,
}
PUBLISH_BODY_STRATEGIES = {"channel": st.binary(), "payload": st.binary()}
BODY_STRATEGIES_BY_KIND = {
    **dict.fromkeys([MessageType.PING, MessageType.PONG, MessageType.MEET], PING_BODY_STRATEGIES),
    **dict.fromkeys([MessageType.PUBLISH, MessageType.PUBLISHSHARD], PUBLISH_BODY_STRATEGIES),
    MessageType.FAIL: {"about": node_ids},
    MessageType.UPDATE: {"update": st.builds(Update, node_ids, unsigned_integers(64), slot_maps)},
}


@st.composite
def messages(draw):
    kind = draw(st.sampled_from(MessageType))
    body = draw(st.fixed_dictionaries(BODY_STRATEGIES_BY_KIND.get(kind, {})))
    header = draw(headers)
    if body.get("hostname"):
        header = header._replace(marks=header.marks | MessageFlag.EXTENSIONS)
    return Message(kind, header, **body)


@st.composite
def framed_garbage(draw):
    """A frame of the right length whose kind, counts, marks or body are wrong."""
    data = bytearray(bus.encode(draw(messages())))
    data[bus.HEADER_BYTES :] = draw(damaged(st.just(bytes(data[bus.HEADER_BYTES :]))))
    kind, count, extensions, marks = 13, 15, 2215, 2253
    for offset in draw(st.sets(st.sampled_from([kind, count, extensions, marks]))):
        data[offset] = draw(st.integers(0, 12))
    data[4:8] = len(data).to_bytes(4, "big")
    return bytes(data)


@given(st.lists(messages(), min_size=1, max_size=3), st.data())
def test_messages_survive_a_stream_that_is_split_anywhere(sent, data):
    stream = b"".join(map(bus.encode, sent))
    cuts = sorted(data.draw(st.lists(st.integers(0, len(stream)), max_size=4)))
    reader = bus.BusReader()
    pieces = [stream[start:end] for start, end in pairwise([0, *cuts, len(stream)])]
    assert [bus.decode(frame) for piece in pieces for frame in reader.feed(piece)] == sent
    assert reader.missing == 0


@given(framed_garbage() | damaged(messages().map(bus.encode)) | st.binary())
def test_any_bytes_give_messages_or_a_bus_error(stream):
    with contextlib.suppress(bus.BusError, bus.InvalidMessageError):
        for frame in bus.BusReader().feed(stream):
            message = bus.decode(frame)
            assert bus.decode(bus.encode(message)) == message
