"""One cluster node, real or redislab, with fake peers that the test controls.

The node starts with a `nodes.conf` that lists two other masters, `b` and `c`. Each is a socket
owned by the test and sends only what the test sends. The node timeout is long enough that the
cluster stays as it is.
"""

import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from redislab.wire.bus import BusReader, Flag, Header, Message, MessageType, decode, encode
from redislab.wire.requests import split_words
from redislab.worlds.real.ports import free_port
from tests.differential.harness import show
from tests.servers import HOST, Address, Wire
from tests.waiting import TIMEOUT_SCALE, until

# The timeout of the fake peers' sockets, in seconds.
WAIT_S = 20.0
NODE_ID_A, NODE_ID_B, NODE_ID_C = (letter * 40 for letter in "abc")
SLOT_RANGES = {NODE_ID_A: (0, 5460), NODE_ID_B: (5461, 10922), NODE_ID_C: (10923, 16383)}
CONFIG_EPOCHS = {NODE_ID_A: 1, NODE_ID_B: 2, NODE_ID_C: 3}


def initial_slots(name: str) -> int:
    """Return the bitmap of a member's initial slots."""
    first, last = SLOT_RANGES[name]
    return (1 << last + 1) - (1 << first)


def call_line(wire: Wire, line: str) -> str:
    """Send a command line and return the reply, formatted on one line."""
    return show(wire.call(*split_words(line.encode())))


def messages(connection: socket.socket) -> Iterator[Message]:
    """Yield the messages that arrive on a bus connection."""
    connection.settimeout(WAIT_S * TIMEOUT_SCALE)
    reader = BusReader()
    while data := connection.recv(65536):
        yield from map(decode, reader.feed(data))


class FakePeer:
    """A fake cluster member: one socket for both ports, which never answers on its own."""

    def __init__(self, name: str, stack: ExitStack) -> None:
        self.name = name
        self.socket = stack.enter_context(socket.socket())
        self.socket.bind((HOST, 0))
        self.socket.settimeout(WAIT_S * TIMEOUT_SCALE)
        self.port = self.socket.getsockname()[1]

    def header(self, **changes: object) -> Header:
        """Return the header for this peer's messages, with optional overrides."""
        ports = {"port": self.port, "bus_port": self.port}
        fields = {
            "slots": initial_slots(self.name),
            "config_epoch": CONFIG_EPOCHS[self.name],
            **ports,
            **changes,
        }
        return Header(self.name, Flag.MASTER, current_epoch=3, is_ok=True)._replace(**fields)


@dataclass
class NodeWithPeers:
    """The node under test, `a`, and its fake peers."""

    address: Address
    bus_port: int
    b: FakePeer
    c: FakePeer

    def call(self, line: str) -> str:
        """Send one command over a new connection."""
        with Wire(self.address) as wire:
            return call_line(wire, line)

    def ping(self, header: Header, *before: Message) -> Message:
        """Send messages and a PING as a peer; the returned PONG proves they were processed."""
        with socket.create_connection((HOST, self.bus_port)) as connection:
            connection.sendall(b"".join(map(encode, (*before, Message(MessageType.PING, header)))))
            return next(each for each in messages(connection) if each.kind == MessageType.PONG)

    def wait_until_ok(self) -> None:
        """Wait for `cluster_state:ok`, which a master reaches two seconds after startup."""
        until(lambda: "cluster_state:ok" in self.call("CLUSTER INFO"))


@contextmanager
def node_with_peers(
    server, folder: Path, *options: str, others: tuple[FakePeer, ...] = ()
) -> Iterator[NodeWithPeers]:
    """Start a node with two fake peers.

    Args:
        server: `real_server` or `our_server`.
        folder: The node's data directory.
        options: Additional command-line options.
        others: Existing fake peers to reuse, so that two nodes report the same ports.
    """
    with ExitStack() as stack:
        b, c = others or (FakePeer(NODE_ID_B, stack), FakePeer(NODE_ID_C, stack))
        lines = [
            f"{name} {HOST}:{port}@{port} {flags} - 0 0 {CONFIG_EPOCHS[name]} connected "
            f"{SLOT_RANGES[name][0]}-{SLOT_RANGES[name][1]}\n"
            for name, port, flags in (
                (NODE_ID_A, 0, "myself,master"),
                (NODE_ID_B, b.port, "master"),
                (NODE_ID_C, c.port, "master"),
            )
        ]
        (folder / "nodes.conf").write_text("".join(lines))
        bus_port = free_port()
        common = ("--cluster-enabled", "yes", "--cluster-node-timeout", "3600000")
        own = ("--cluster-port", str(bus_port), "--dir", str(folder))
        yield NodeWithPeers(stack.enter_context(server(*common, *own, *options)), bus_port, b, c)
