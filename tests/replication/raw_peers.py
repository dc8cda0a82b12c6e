"""Both ends of the replication protocol on raw sockets, for byte-level tests.

`RawReplica` records what its master sends: the RDB payload as bytes and the stream as commands.
`RawMaster` listens and runs a test's script, which may follow or violate the protocol.
"""

import contextlib
import select
import socket
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Self

from redislab.wire.requests import RequestParser
from redislab.wire.resp import bulks
from tests.servers import HOST, Address
from tests.waiting import TIMEOUT_SCALE

TIMEOUT_S = 15.0 * TIMEOUT_SCALE
_ACK_INTERVAL_S = 0.2
REPLICATION_ID = "a" * 40
# An empty RDB file with its checksum field, in the format of redis-server 7.0.
EMPTY_RDB = b"REDIS0010\xff" + bytes(8)

Command = list[bytes]


class RawReplica:
    """A minimal replica on a raw socket.

    Args:
        address: The master's address.
        start: Whether to handshake and sync immediately.

    Attributes:
        answer: The master's reply to PSYNC, without the line ending.
        payload: The RDB payload; None after a partial resync.
        offset: The replication offset, counting complete commands only.
    """

    def __init__(self, address: Address, *, start: bool = True) -> None:
        self.socket = socket.create_connection((address.host, address.port), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.answer = b""
        self.payload: bytes | None = None
        self.offset = 0
        self._data = b""
        self._parser = RequestParser()
        self._commands: list[Command] = []
        self._streams = False
        if start:
            self.handshake()
            self.synchronize()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connection."""
        self.socket.close()

    # -- the handshake ---------------------------------------------------------------------------

    def handshake(self, *options: bytes) -> None:
        """Send PING and REPLCONF, with the Redis 7.0 capabilities and any extra options."""
        assert self.call(b"PING") == b"+PONG"
        assert self.call(b"REPLCONF", b"listening-port", b"1") == b"+OK"
        assert self.call(b"REPLCONF", b"capa", b"eof", b"capa", b"psync2", *options) == b"+OK"

    def synchronize(self, replication_id: str = "?", offset: int = -1) -> None:
        """Send PSYNC, and read the RDB payload if the master starts a full sync."""
        self.send(b"PSYNC", replication_id.encode(), b"%d" % offset)
        self.answer = self.line()
        if self.answer.startswith(b"+FULLRESYNC"):
            self.offset = int(self.answer.split()[2])
            self.payload = self.read_payload()
            self._streams = True
            self.acknowledge()
        elif self.answer.startswith(b"+CONTINUE"):
            self.offset = offset - 1

    def read_payload(self) -> bytes:
        """Read an RDB payload, either length-prefixed or EOF-marked."""
        line = self.line()
        if line.startswith(b"$EOF:"):
            mark = line[5:45]
            while not self._data.endswith(mark):
                self._read()
            data, self._data = self._data[: -len(mark)], b""
            return data
        assert line.startswith(b"$"), line
        size = int(line[1:])
        while len(self._data) < size:
            self._read()
        data, self._data = self._data[:size], self._data[size:]
        return data

    def line(self) -> bytes:
        """Read the next non-empty line."""
        while True:
            while b"\n" not in self._data:
                self._read()
            line, _, self._data = self._data.partition(b"\n")
            if line.rstrip(b"\r"):
                return line.rstrip(b"\r")

    # -- the stream ------------------------------------------------------------------------------

    def send(self, *words: bytes) -> None:
        """Send a command."""
        self.socket.sendall(bulks(words))

    def call(self, *words: bytes) -> bytes:
        """Send a command and return its one-line reply."""
        self.send(*words)
        return self.line()

    def acknowledge(self, offset: int | None = None) -> None:
        """Send REPLCONF ACK, by default with the current offset."""
        self.send(b"REPLCONF", b"ACK", b"%d" % (self.offset if offset is None else offset))

    def next(self) -> Command:
        """Read the next command of the stream."""
        while not self._commands:
            if not self._data:
                self._read()
            data, self._data = self._data, b""
            self._commands = self._parser.feed(data)
        command = self._commands.pop(0)
        self.offset += len(bulks(command))
        return command

    def read_until(self, last: Command) -> list[Command]:
        """Read and acknowledge the commands before `last`, omitting PING and REPLCONF."""
        commands: list[Command] = []
        while (command := self.next()) != last:
            if command[0].upper() not in {b"PING", b"REPLCONF"}:
                commands.append(command)
        self.acknowledge()
        return commands

    def _read(self) -> None:
        """Read more bytes, sending periodic ACKs while waiting, like a real replica."""
        deadline = time.monotonic() + TIMEOUT_S
        while not select.select([self.socket], [], [], _ACK_INTERVAL_S)[0]:
            if time.monotonic() > deadline:
                raise TimeoutError("nothing came from the master")
            if self._streams:
                self.acknowledge()
        data = self.socket.recv(1 << 16)
        if not data:
            raise ConnectionError("the master has closed the connection")
        self._data += data


@dataclass
class Session:
    """One connection from a replica to a `RawMaster`.

    Attributes:
        socket: The connection.
        requests: The commands that the replica has sent.
    """

    socket: socket.socket
    requests: list[Command] = field(default_factory=list)
    _parser: RequestParser = field(default_factory=RequestParser)

    def expect(self, name: bytes) -> Command:
        """Return the replica's next command with this name, answering any before it."""
        while True:
            data = self.socket.recv(1 << 16)
            if not data:
                raise ConnectionError("the replica has closed the connection")
            for command in self._parser.feed(data):
                self.requests.append(command)
                if command[0].upper() == name:
                    return command
                self.write(b"+PONG\r\n" if command[0] == b"PING" else b"+OK\r\n")

    def wait_closed(self) -> None:
        """Wait until the replica closes the connection."""
        while data := self.socket.recv(1 << 16):
            self.requests += self._parser.feed(data)

    def write(self, data: bytes) -> None:
        """Send bytes."""
        self.socket.sendall(data)

    def send_full_sync(
        self, offset: int, payload: bytes, replication_id: str = REPLICATION_ID
    ) -> None:
        """Answer PSYNC with +FULLRESYNC and a length-prefixed payload."""
        self.write(b"+FULLRESYNC %b %d\r\n" % (replication_id.encode(), offset))
        self.write(b"$%d\r\n%b" % (len(payload), payload))


MasterScript = Callable[[Session], None]


class RawMaster:
    """A fake master that runs one script per connection, repeating the last script.

    Attributes:
        port: The listening port.
        sessions: The connections so far.
        times: The monotonic time of each connection.
        problems: The exceptions that the scripts raised.
    """

    def __init__(self, scripts: Sequence[MasterScript]) -> None:
        self._scripts = scripts
        self._listener = socket.create_server((HOST, 0))
        self.port = int(self._listener.getsockname()[1])
        self.sessions: list[Session] = []
        self.times: list[float] = []
        self.problems: list[BaseException] = []
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def _serve(self) -> None:
        """Accept connections one at a time, and run the next script on each."""
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:
                return
            connection.settimeout(TIMEOUT_S)
            session = Session(connection)
            script = self._scripts[min(len(self.sessions), len(self._scripts) - 1)]
            self.sessions.append(session)
            self.times.append(time.monotonic())
            with connection:
                try:
                    script(session)
                except OSError:
                    continue  # the replica disconnected, as it should from a misbehaving master
                except BaseException as problem:
                    self.problems.append(problem)

    def close(self) -> None:
        """Stop listening and close all connections."""
        with contextlib.suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        for session in self.sessions:
            with contextlib.suppress(OSError):
                session.socket.shutdown(socket.SHUT_RDWR)
            session.socket.close()
        self._thread.join(TIMEOUT_S)


@contextlib.contextmanager
def raw_master(*scripts: MasterScript) -> Iterator[RawMaster]:
    """Run a `RawMaster` with these scripts for the duration of the block."""
    master = RawMaster(scripts)
    try:
        yield master
    finally:
        master.close()
    assert not master.problems, master.problems
