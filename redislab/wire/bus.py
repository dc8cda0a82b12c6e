"""Encode and decode the messages of the Redis Cluster bus.

Cluster nodes talk to each other in a binary protocol on a separate port. Every message starts with
the same 2,256-byte header, which describes the sender; the body depends on the message type.
Integers are big-endian. The layout is that of `clusterMsg` in `src/cluster.h` of Redis 7.0, and
each offset is asserted below.

Slots are sent as a bitmap. Here they are an integer whose bit `n` represents slot `n`, so integer
operations give the union, comparison and size of slot sets.

A simulated cluster spends most of its time in this module. The values are therefore named tuples,
which are several times faster to create than frozen dataclasses, and the parts that repeat between
pings are cached.
"""

import re
from enum import IntEnum
from functools import lru_cache
from struct import Struct, calcsize
from typing import NamedTuple

SLOTS = 16384
NAME_LENGTH = 40
"""The number of hexadecimal digits in a node name (its ID)."""

HEADER_BYTES = 2256
GOSSIP_BYTES = 104
MESSAGE_BYTES_MAX = 1 << 30
"""An upper bound that no real bus message reaches. Redis accepts any declared length."""

_SIGNATURE = b"RCmb"
_VERSION = 1
_SLOT_BYTES = SLOTS // 8


class MessageType(IntEnum):
    """The type of a cluster bus message."""

    PING = 0
    PONG = 1
    MEET = 2
    FAIL = 3
    PUBLISH = 4
    AUTH_REQUEST = 5
    AUTH_ACK = 6
    UPDATE = 7
    MFSTART = 8
    MODULE = 9
    PUBLISHSHARD = 10

    @property
    def label(self) -> str:
        """The type's name in CLUSTER INFO and in the log."""
        return self.name.lower().replace("auth_request", "auth-req").replace("_", "-")


class Flag:
    """The bit flags for a node's role and state (`CLUSTER_NODE_*` in Redis).

    These are plain integers rather than an enum, because they are tested very frequently.
    """

    MASTER = 1
    REPLICA = 2
    PFAIL = 4
    FAIL = 8
    MYSELF = 16
    HANDSHAKE = 32
    NOADDR = 64
    MEET = 128
    MIGRATE_TO = 256
    NOFAILOVER = 512


class MessageFlag:
    """The message flags, stored in the first of the header's three `mflags` bytes."""

    PAUSED = 1
    FORCE_ACK = 2
    EXTENSIONS = 4


class ExtensionType(IntEnum):
    """The type of an extension after the gossip section. Redis 7.0 has one, later versions more."""

    HOSTNAME = 0


class Gossip(NamedTuple):
    """A gossip entry: what a PING, PONG or MEET reports about a third node.

    Attributes:
        name: The node's name.
        ping_sent: When the sender sent a still unanswered ping, in seconds since the epoch, or 0.
        pong_received: When the sender received the last pong, in the same form.
        host: The node's address, or empty if unknown.
        port: The client port.
        bus_port: The cluster bus port.
        flags: The node's `Flag` bits, as the sender sees them.
        plain_port: The non-TLS client port in a TLS cluster, otherwise 0.
    """

    name: str
    ping_sent: int
    pong_received: int
    host: str
    port: int
    bus_port: int
    flags: int
    plain_port: int = 0


class Header(NamedTuple):
    """The header of every message, which describes the sender.

    Attributes:
        sender: The sender's name.
        flags: The sender's own `Flag` bits.
        master: The name of the sender's master, or empty for a master.
        slots: The slots that the sender serves; for a replica, its master's.
        current_epoch: The greatest epoch that the sender knows.
        config_epoch: The epoch of the sender's slots; for a replica, its master's.
        offset: The sender's replication offset.
        host: The sender's address, or empty if the receiver should take it from the connection.
        port, bus_port, plain_port: As in `Gossip`.
        is_ok: Whether the sender considers the cluster to be up.
        marks: The `MessageFlag` bits.
    """

    sender: str
    flags: int
    master: str = ""
    slots: int = 0
    current_epoch: int = 0
    config_epoch: int = 0
    offset: int = 0
    host: str = ""
    port: int = 0
    bus_port: int = 0
    plain_port: int = 0
    is_ok: bool = False
    marks: int = 0


class Update(NamedTuple):
    """The body of an UPDATE: a node's slots according to a newer configuration."""

    name: str
    config_epoch: int
    slots: int


class Message(NamedTuple):
    """A cluster bus message.

    Attributes:
        kind: A `MessageType`, or the number of an unknown type.
        header: The description of the sender.
        gossip: The entries about other nodes (PING, PONG, MEET).
        hostname: The hostname that the sender announces (PING, PONG, MEET).
        about: The name of the failed node (FAIL).
        channel, payload: The published message (PUBLISH, PUBLISHSHARD).
        update: The newer slot assignment (UPDATE).
    """

    kind: int
    header: Header
    gossip: tuple[Gossip, ...] = ()
    hostname: str = ""
    about: str = ""
    channel: bytes = b""
    payload: bytes = b""
    update: Update | None = None


class BusError(Exception):
    """The byte stream is not the cluster bus protocol, so the connection is unusable."""


class InvalidMessageError(Exception):
    """A malformed message, which is ignored entirely. The error text is for the log."""


# signature, length, version, port, kind, count, epochs, offset, sender, slots, master, host,
# extensions, (unused), plain port, bus port, flags, state, marks, (unused)
_HEADER = Struct(f">4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30xHHHBB2x")
_SIGNATURE_AND_LENGTH = Struct(">4sI")
_GOSSIP = Struct(">40sII46sHHHHH")
_EXTENSION = Struct(">IHxx")
_PUBLISH = Struct(">II")
_UPDATE = Struct(f">Q40s{_SLOT_BYTES}s")


def _offset_after(fields: str) -> int:
    """Return the byte offset that follows the fields of a big-endian `struct` format."""
    return calcsize(f">{fields}")


assert _HEADER.size == HEADER_BYTES
assert _GOSSIP.size == GOSSIP_BYTES
assert _offset_after("4sIHH") == 12  # type
assert _offset_after("4sIHHHH") == 16  # currentEpoch
assert _offset_after("4sIHHHHQQQ") == 40  # sender
assert _offset_after("4sIHHHHQQQ40s") == 80  # myslots
assert _offset_after(f"4sIHHHHQQQ40s{_SLOT_BYTES}s") == 2128  # slaveof
assert _offset_after(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s") == 2168  # myip
assert _offset_after(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46s") == 2214  # extensions
assert _offset_after(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30x") == 2246  # pport
assert _offset_after(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30xH") == 2248  # cport
assert _offset_after(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30xHHH") == 2252  # state
assert _offset_after(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30xHHHB") == 2253  # mflags
assert _offset_after("40sII46s") == 94  # a gossip entry's port

_EMPTY_NODE_NAME = bytes(NAME_LENGTH)
_NODE_NAME_PATTERN = re.compile(rb"[0-9a-z]{%d}" % NAME_LENGTH)
_HOST_PATTERN = re.compile(rb"[0-9A-Za-z.:%_-]*")
_GOSSIP_KINDS = {int(kind): kind for kind in (MessageType.PING, MessageType.PONG, MessageType.MEET)}
_PUBLISH_KINDS = frozenset({MessageType.PUBLISH, MessageType.PUBLISHSHARD})
_HEADER_ONLY_KINDS = frozenset(
    {MessageType.AUTH_REQUEST, MessageType.AUTH_ACK, MessageType.MFSTART}
)
# The maximum number of gossip entries, plus room for the extensions of later versions.
_CONTROL_MESSAGE_BYTES_MAX = HEADER_BYTES + 65535 * GOSSIP_BYTES + (1 << 20)
_CONTROL_KINDS = frozenset(MessageType) - _PUBLISH_KINDS - {MessageType.MODULE}
_KIND_OFFSET = 13  # the second of the type's two bytes


# -- writing ---------------------------------------------------------------------------------------


def encode(message: Message) -> bytes:
    """Encode a message."""
    header, marks, extensions = message.header, message.header.marks, 0
    body = b""
    if message.kind in _GOSSIP_KINDS:
        body = b"".join(map(_encode_gossip, message.gossip))
        if message.hostname:
            name = message.hostname.encode("utf-8", "surrogateescape")
            padded_size = (len(name) // 8 + 1) * 8  # NUL-terminated and padded to a multiple of 8
            body += _EXTENSION.pack(_EXTENSION.size + padded_size, ExtensionType.HOSTNAME)
            body += name.ljust(padded_size, b"\0")
            marks, extensions = marks | MessageFlag.EXTENSIONS, 1
    elif message.kind == MessageType.FAIL:
        body = message.about.encode("ascii")
    elif message.kind in _PUBLISH_KINDS:
        lengths = _PUBLISH.pack(len(message.channel), len(message.payload))
        body = lengths + message.channel + message.payload
    elif message.update is not None:
        update = message.update
        body = _UPDATE.pack(
            update.config_epoch, update.name.encode("ascii"), _encode_slots(update.slots)
        )
    head = _HEADER.pack(
        _SIGNATURE,
        HEADER_BYTES + len(body),
        _VERSION,
        header.port,
        message.kind,
        len(message.gossip),
        header.current_epoch,
        header.config_epoch,
        header.offset,
        header.sender.encode("ascii"),
        _encode_slots(header.slots),
        header.master.encode("ascii"),
        header.host.encode("ascii", "replace"),
        extensions,
        header.plain_port,
        header.bus_port,
        header.flags,
        not header.is_ok,
        marks,
    )
    return head + body


@lru_cache(maxsize=1024)
def _encode_gossip(entry: Gossip) -> bytes:
    return _GOSSIP.pack(
        entry.name.encode("ascii"),
        entry.ping_sent,
        entry.pong_received,
        entry.host.encode("ascii", "replace"),
        entry.port,
        entry.bus_port,
        entry.flags,
        entry.plain_port,
        0,
    )


@lru_cache(maxsize=64)
def _encode_slots(slots: int) -> bytes:
    return slots.to_bytes(_SLOT_BYTES, "little")


# -- reading ---------------------------------------------------------------------------------------


class BusReader:
    """An incremental splitter of a bus connection's byte stream into messages."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    @property
    def missing(self) -> int:
        """The number of bytes still missing from the current message, as far as is known."""
        length = int.from_bytes(self._buffer[4:8], "big") if len(self._buffer) >= 8 else 8
        return length - len(self._buffer) if self._buffer else 0

    def feed(self, data: bytes) -> list[bytes]:
        """Add a chunk and return the raw bytes of each completed message.

        Raises:
            BusError: The stream has a bad signature or length.
        """
        buffer = self._buffer
        is_whole = not buffer and HEADER_BYTES <= len(data) <= MESSAGE_BYTES_MAX
        if is_whole and _SIGNATURE_AND_LENGTH.unpack_from(data) == (_SIGNATURE, len(data)):
            return [data]
        buffer += data
        found = []
        while len(buffer) >= 8:
            length = int.from_bytes(buffer[4:8], "big")
            if buffer[:4] != _SIGNATURE or not HEADER_BYTES <= length <= MESSAGE_BYTES_MAX:
                raise BusError("Bad message length or signature received from Cluster bus.")
            if len(buffer) < length:
                is_oversized = length > _CONTROL_MESSAGE_BYTES_MAX and len(buffer) > _KIND_OFFSET
                if is_oversized and kind_of(buffer) in _CONTROL_KINDS:
                    raise BusError("Bad message length or signature received from Cluster bus.")
                break
            found.append(bytes(buffer[:length]))
            del buffer[:length]
        return found


def kind_of(data: bytes | bytearray) -> int:
    """Return a raw message's declared type, without validating the message."""
    return data[_KIND_OFFSET - 1] << 8 | data[_KIND_OFFSET]


def decode(data: bytes) -> Message:
    """Decode one message.

    Raises:
        InvalidMessageError: The protocol version is different, the length is wrong for the message
            type or its content, or a node or host name is invalid.
    """
    (
        _,
        length,
        version,
        port,
        kind,
        count,
        current_epoch,
        config_epoch,
        offset,
        sender,
        slots,
        master,
        host,
        extensions,
        plain_port,
        bus_port,
        flags,
        state,
        marks,
    ) = _HEADER.unpack_from(data)
    if version != _VERSION:
        raise InvalidMessageError(
            f"Received a message of version {version} of the Cluster bus protocol."
        )
    header = Header(
        _decode_name(sender),
        flags,
        _decode_name(master),
        _decode_slots(slots),
        current_epoch,
        config_epoch,
        offset,
        _decode_host(host),
        port,
        bus_port,
        plain_port,
        not state,
        marks,
    )
    if kind in _GOSSIP_KINDS:
        return _decode_with_gossip(data, _GOSSIP_KINDS[kind], header, count, extensions)
    if kind == MessageType.FAIL:
        _check_length(MessageType.FAIL, length, HEADER_BYTES + NAME_LENGTH)
        return Message(kind, header, about=_decode_name(data[HEADER_BYTES:]))
    if kind in _PUBLISH_KINDS:
        begins = HEADER_BYTES + _PUBLISH.size
        channel, payload = _PUBLISH.unpack_from(data, HEADER_BYTES) if length >= begins else (0, 0)
        _check_length(MessageType(kind), length, begins + channel + payload)
        ends = begins + channel
        return Message(kind, header, channel=data[begins:ends], payload=data[ends:])
    if kind == MessageType.UPDATE:
        _check_length(MessageType.UPDATE, length, HEADER_BYTES + _UPDATE.size)
        epoch, name, owned = _UPDATE.unpack_from(data, HEADER_BYTES)
        return Message(kind, header, update=Update(_decode_name(name), epoch, _decode_slots(owned)))
    if kind in _HEADER_ONLY_KINDS:
        _check_length(MessageType(kind), length, HEADER_BYTES)
    return Message(kind, header)


def _decode_with_gossip(
    data: bytes, kind: MessageType, header: Header, count: int, extensions: int
) -> Message:
    length = len(data)
    ends = HEADER_BYTES + GOSSIP_BYTES * count
    if length < ends:
        raise InvalidMessageError(
            f"Received invalid {kind.label} packet with gossip count {count} that exceeds total "
            f"packet length ({length})"
        )
    starts = range(HEADER_BYTES, ends, GOSSIP_BYTES)
    gossip = tuple([_decode_gossip(data[at : at + GOSSIP_BYTES]) for at in starts])
    hostname = ""
    if header.marks & MessageFlag.EXTENSIONS:
        for _ in range(extensions):
            if length - ends < _EXTENSION.size:
                raise _extension_overflow_error(kind, length)
            size, extension_type = _EXTENSION.unpack_from(data, ends)
            if size < _EXTENSION.size or size % 8:
                raise InvalidMessageError(
                    f"Received a {kind.label} packet without proper padding ({size} bytes)"
                )
            if length - ends < size:
                raise _extension_overflow_error(kind, length)
            if extension_type == ExtensionType.HOSTNAME:
                text = data[ends + _EXTENSION.size : ends + size]
                if not text.endswith(b"\0"):
                    raise InvalidMessageError(
                        f"Received {kind.label} packet with missing null terminator in extension "
                        f"type {extension_type}"
                    )
                hostname = _decode_host(text)
            ends += size
    _check_length(kind, length, ends)
    return Message(kind, header, gossip, hostname)


@lru_cache(maxsize=1024)
def _decode_gossip(entry: bytes) -> Gossip:
    name, ping_sent, pong_received, host, *ports_and_flags, _ = _GOSSIP.unpack(entry)
    return Gossip(
        _decode_name(name), ping_sent, pong_received, _decode_host(host), *ports_and_flags
    )


@lru_cache(maxsize=64)
def _decode_slots(bit_map: bytes) -> int:
    return int.from_bytes(bit_map, "little")


def _extension_overflow_error(kind: MessageType, length: int) -> InvalidMessageError:
    return InvalidMessageError(
        f"Received invalid {kind.label} packet with extension data that exceeds total packet "
        f"length ({length})"
    )


def _check_length(kind: MessageType, length: int, expected: int) -> None:
    if length != expected:
        raise InvalidMessageError(
            f"Received invalid {kind.label} packet of length {length} but expected length "
            f"{expected}"
        )


@lru_cache(maxsize=4096)
def _decode_name(field: bytes) -> str:
    """Decode a node name, or "" if unset. Reject anything that would corrupt `nodes.conf`."""
    if field == _EMPTY_NODE_NAME:
        return ""
    if not _NODE_NAME_PATTERN.fullmatch(field):
        raise InvalidMessageError(f"Received a message that names a node {field!r}.")
    return field.decode("ascii")


@lru_cache(maxsize=4096)
def _decode_host(field: bytes) -> str:
    """Decode an address or hostname, stored as a C string in a possibly longer field."""
    text = field.partition(b"\0")[0]
    if not _HOST_PATTERN.fullmatch(text):
        raise InvalidMessageError(f"Received a message that names a host {text!r}.")
    return text.decode("ascii")
