"""Messages of the cluster bus: bytes in, values out.

The nodes of a Redis Cluster talk to each other on a port of their own, in a binary protocol. Every
message begins with the same header of 2,256 bytes, in which its sender tells all about itself; what
follows depends on the kind. Integers are big-endian. The layout is that of `clusterMsg` in
`src/cluster.h` of Redis 7.0, and each offset is asserted below.

Slots travel as a bit map. Here they are an integer whose bit `n` stands for slot `n`: its own
operators unite, compare and count sets of slots.

A simulated cluster spends most of its time here. So the values are named tuples, which are made
several times faster than frozen dataclasses, and the parts that pings repeat are converted once.
"""

from __future__ import annotations

import re
from enum import IntEnum
from functools import lru_cache
from struct import Struct, calcsize
from typing import NamedTuple

SLOTS = 16384
NAME_LENGTH = 40
"""A node's name (its id): so many hexadecimal digits."""

HEADER_BYTES = 2256
GOSSIP_BYTES = 104
MESSAGE_BYTES_MAX = 1 << 30
"""No message of the bus is as long; Redis takes whatever length is announced."""

_SIGNATURE = b"RCmb"
_VERSION = 1
_SLOT_BYTES = SLOTS // 8


class Kind(IntEnum):
    """What a message is for."""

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
        """Its name in CLUSTER INFO and in the log."""
        return self.name.lower().replace("auth_request", "auth-req").replace("_", "-")


class Flag:
    """What a node is, and how it seems to be: bits of a number.

    Plain numbers, for they are asked for at every look at every node.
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


class Mark:
    """What a message says of itself, in the first of its three bytes of flags."""

    PAUSED = 1
    FORCE_ACK = 2
    EXTENSIONS = 4


class ExtensionType(IntEnum):
    """What stands behind the gossip of a message; 7.0 knows one type, later versions more."""

    HOSTNAME = 0


class Gossip(NamedTuple):
    """What a ping, a pong or a meet says of a node that is neither its sender nor its receiver.

    Attributes:
        name: of the node.
        ping_sent: when its sender sent a ping that is not answered; seconds since the epoch, or 0.
        pong_received: when its sender had the last pong, likewise.
        host: its address; empty if that is not known.
        port: for clients.
        bus_port: for other nodes.
        flags: `Flag`, as its sender sees it.
        plain_port: for clients without TLS, in a cluster that has it; else 0.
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
    """What each message tells of its sender.

    Attributes:
        sender: its name.
        flags: `Flag`, as it sees itself.
        master: the name of its master; empty for a master.
        slots: that it serves; of a replica those of its master.
        current_epoch: the greatest epoch that it knows.
        config_epoch: of its slots; of a replica that of its master.
        offset: how far it is in the replication stream.
        host: its address; empty if the receiver is to take it from the connection.
        port, bus_port, plain_port: as in `Gossip`.
        is_ok: whether it takes the cluster to be up.
        marks: `Mark`.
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
    """Whose some slots are by a newer configuration: the body of an UPDATE."""

    name: str
    config_epoch: int
    slots: int


class Message(NamedTuple):
    """One message.

    Attributes:
        kind: a `Kind`, or the number of one that is not known here.
        header: of its sender.
        gossip: of other nodes (PING, PONG, MEET).
        hostname: that the sender announces (the same).
        about: the name of the node that has failed (FAIL).
        channel, payload: what was published (PUBLISH, PUBLISHSHARD).
        update: whose slots are whose (UPDATE).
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
    """What came cannot be a message of the bus: the connection is of no use any more."""


class InvalidError(Exception):
    """A message that cannot be: nothing of it is believed. The text is for the log."""


# signature, length, version, port, kind, count, epochs, offset, sender, slots, master, host,
# extensions, (unused), plain port, bus port, flags, state, marks, (unused)
_HEADER = Struct(f">4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30xHHHBB2x")
_START = Struct(">4sI")
_GOSSIP = Struct(">40sII46sHHHHH")
_EXTENSION = Struct(">IHxx")
_PUBLISH = Struct(">II")
_UPDATE = Struct(f">Q40s{_SLOT_BYTES}s")


def _offset(fields: str) -> int:
    return calcsize(f">{fields}")


assert _HEADER.size == HEADER_BYTES
assert _GOSSIP.size == GOSSIP_BYTES
assert _offset("4sIHH") == 12  # type
assert _offset("4sIHHHH") == 16  # currentEpoch
assert _offset("4sIHHHHQQQ") == 40  # sender
assert _offset("4sIHHHHQQQ40s") == 80  # myslots
assert _offset(f"4sIHHHHQQQ40s{_SLOT_BYTES}s") == 2128  # slaveof
assert _offset(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s") == 2168  # myip
assert _offset(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46s") == 2214  # extensions
assert _offset(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30x") == 2246  # pport
assert _offset(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30xH") == 2248  # cport
assert _offset(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30xHHH") == 2252  # state
assert _offset(f"4sIHHHHQQQ40s{_SLOT_BYTES}s40s46sH30xHHHB") == 2253  # mflags
assert _offset("40sII46s") == 94  # a gossip entry's port

_NO_NAME = bytes(NAME_LENGTH)
_NAME = re.compile(rb"[0-9a-z]{%d}" % NAME_LENGTH)
_HOST = re.compile(rb"[0-9A-Za-z.:%_-]*")
_WITH_GOSSIP = {int(kind): kind for kind in (Kind.PING, Kind.PONG, Kind.MEET)}
_PUBLISHED = frozenset({Kind.PUBLISH, Kind.PUBLISHSHARD})
_BARE = frozenset({Kind.AUTH_REQUEST, Kind.AUTH_ACK, Kind.MFSTART})
# Gossip of as many nodes as can be counted, and what later versions put behind it.
_SHORT_MAX = HEADER_BYTES + 65535 * GOSSIP_BYTES + (1 << 20)
_ALWAYS_SHORT = frozenset(Kind) - _PUBLISHED - {Kind.MODULE}
_KIND_AT = 13  # the last of its two bytes


# -- writing ---------------------------------------------------------------------------------------


def encode(message: Message) -> bytes:
    """The bytes of a message."""
    header, marks, extensions = message.header, message.header.marks, 0
    body = b""
    if message.kind in _WITH_GOSSIP:
        body = b"".join(map(_gossip_entry, message.gossip))
        if message.hostname:
            name = message.hostname.encode("utf-8", "surrogateescape")
            room = (len(name) // 8 + 1) * 8  # a zero at its end, and then up to a multiple of 8
            body += _EXTENSION.pack(_EXTENSION.size + room, ExtensionType.HOSTNAME)
            body += name.ljust(room, b"\0")
            marks, extensions = marks | Mark.EXTENSIONS, 1
    elif message.kind == Kind.FAIL:
        body = message.about.encode("ascii")
    elif message.kind in _PUBLISHED:
        lengths = _PUBLISH.pack(len(message.channel), len(message.payload))
        body = lengths + message.channel + message.payload
    elif message.update is not None:
        update = message.update
        body = _UPDATE.pack(update.config_epoch, update.name.encode("ascii"), _map(update.slots))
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
        _map(header.slots),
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
def _gossip_entry(entry: Gossip) -> bytes:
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
def _map(slots: int) -> bytes:
    return slots.to_bytes(_SLOT_BYTES, "little")


# -- reading ---------------------------------------------------------------------------------------


class BusReader:
    """Takes the stream of a connection apart."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    @property
    def missing(self) -> int:
        """How many bytes of a message have yet to come, as far as that is known."""
        length = int.from_bytes(self._buffer[4:8], "big") if len(self._buffer) >= 8 else 8
        return length - len(self._buffer) if self._buffer else 0

    def feed(self, data: bytes) -> list[bytes]:
        """The messages that are complete, each as its bytes.

        Raises:
            BusError: the stream is none of the bus.
        """
        buffer = self._buffer
        is_whole = not buffer and HEADER_BYTES <= len(data) <= MESSAGE_BYTES_MAX
        if is_whole and _START.unpack_from(data) == (_SIGNATURE, len(data)):
            return [data]
        buffer += data
        found = []
        while len(buffer) >= 8:
            length = int.from_bytes(buffer[4:8], "big")
            if buffer[:4] != _SIGNATURE or not HEADER_BYTES <= length <= MESSAGE_BYTES_MAX:
                raise BusError("Bad message length or signature received from Cluster bus.")
            if len(buffer) < length:
                is_news = length > _SHORT_MAX and len(buffer) > _KIND_AT
                if is_news and kind_of(buffer) in _ALWAYS_SHORT:
                    raise BusError("Bad message length or signature received from Cluster bus.")
                break
            found.append(bytes(buffer[:length]))
            del buffer[:length]
        return found


def kind_of(data: bytes | bytearray) -> int:
    """What a message says that it is for, before anything else of it is believed."""
    return data[_KIND_AT - 1] << 8 | data[_KIND_AT]


def decode(data: bytes) -> Message:
    """Read one message.

    Raises:
        InvalidError: it is of another version of the protocol, is not as long as it says, does not
            hold what its kind has to, or has names that no node can have.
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
        raise InvalidError(f"Received a message of version {version} of the Cluster bus protocol.")
    header = Header(
        _name(sender),
        flags,
        _name(master),
        _slots(slots),
        current_epoch,
        config_epoch,
        offset,
        _host(host),
        port,
        bus_port,
        plain_port,
        not state,
        marks,
    )
    if kind in _WITH_GOSSIP:
        return _with_gossip(data, _WITH_GOSSIP[kind], header, count, extensions)
    if kind == Kind.FAIL:
        _check_length(Kind.FAIL, length, HEADER_BYTES + NAME_LENGTH)
        return Message(kind, header, about=_name(data[HEADER_BYTES:]))
    if kind in _PUBLISHED:
        begins = HEADER_BYTES + _PUBLISH.size
        channel, payload = _PUBLISH.unpack_from(data, HEADER_BYTES) if length >= begins else (0, 0)
        _check_length(Kind(kind), length, begins + channel + payload)
        ends = begins + channel
        return Message(kind, header, channel=data[begins:ends], payload=data[ends:])
    if kind == Kind.UPDATE:
        _check_length(Kind.UPDATE, length, HEADER_BYTES + _UPDATE.size)
        epoch, name, owned = _UPDATE.unpack_from(data, HEADER_BYTES)
        return Message(kind, header, update=Update(_name(name), epoch, _slots(owned)))
    if kind in _BARE:
        _check_length(Kind(kind), length, HEADER_BYTES)
    return Message(kind, header)


def _with_gossip(data: bytes, kind: Kind, header: Header, count: int, extensions: int) -> Message:
    length = len(data)
    ends = HEADER_BYTES + GOSSIP_BYTES * count
    if length < ends:
        raise InvalidError(
            f"Received invalid {kind.label} packet with gossip count {count} that exceeds total "
            f"packet length ({length})"
        )
    starts = range(HEADER_BYTES, ends, GOSSIP_BYTES)
    gossip = tuple([_gossip(data[at : at + GOSSIP_BYTES]) for at in starts])
    hostname = ""
    if header.marks & Mark.EXTENSIONS:
        for _ in range(extensions):
            if length - ends < _EXTENSION.size:
                raise _too_long(kind, length)
            size, what = _EXTENSION.unpack_from(data, ends)
            if size < _EXTENSION.size or size % 8:
                raise InvalidError(
                    f"Received a {kind.label} packet without proper padding ({size} bytes)"
                )
            if length - ends < size:
                raise _too_long(kind, length)
            if what == ExtensionType.HOSTNAME:
                text = data[ends + _EXTENSION.size : ends + size]
                if not text.endswith(b"\0"):
                    raise InvalidError(
                        f"Received {kind.label} packet with missing null terminator in extension "
                        f"type {what}"
                    )
                hostname = _host(text)
            ends += size
    _check_length(kind, length, ends)
    return Message(kind, header, gossip, hostname)


@lru_cache(maxsize=1024)
def _gossip(entry: bytes) -> Gossip:
    name, ping_sent, pong_received, host, *ports_and_flags, _ = _GOSSIP.unpack(entry)
    return Gossip(_name(name), ping_sent, pong_received, _host(host), *ports_and_flags)


@lru_cache(maxsize=64)
def _slots(bit_map: bytes) -> int:
    return int.from_bytes(bit_map, "little")


def _too_long(kind: Kind, length: int) -> InvalidError:
    return InvalidError(
        f"Received invalid {kind.label} packet with extension data that exceeds total packet "
        f"length ({length})"
    )


def _check_length(kind: Kind, length: int, expected: int) -> None:
    if length != expected:
        raise InvalidError(
            f"Received invalid {kind.label} packet of length {length} but expected length "
            f"{expected}"
        )


@lru_cache(maxsize=4096)
def _name(field: bytes) -> str:
    """The name of a node, or nothing; what is anything else would spoil `nodes.conf`."""
    if field == _NO_NAME:
        return ""
    if not _NAME.fullmatch(field):
        raise InvalidError(f"Received a message that names a node {field!r}.")
    return field.decode("ascii")


@lru_cache(maxsize=4096)
def _host(field: bytes) -> str:
    """An address or a host's name, a string of C in a field that may be longer."""
    text = field.partition(b"\0")[0]
    if not _HOST.fullmatch(text):
        raise InvalidError(f"Received a message that names a host {text!r}.")
    return text.decode("ascii")
