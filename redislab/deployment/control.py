"""The control port: a small RESP server that takes faults from any Redis client.

`COMMANDS` is all that it can do, besides the handshake that clients send when they connect.
"""

from __future__ import annotations

import re
import socket
import socketserver
from collections.abc import Callable, Sequence
from contextlib import nullcontext, suppress
from dataclasses import dataclass
from difflib import get_close_matches
from functools import partial
from threading import Lock, Thread
from typing import TYPE_CHECKING, Self

import redis

from redislab import __version__
from redislab.deployment.evidence import Evidence
from redislab.labs.core.faults.faults import LATENCY_SECONDS_MAX, Fault
from redislab.labs.core.faults.table import COMMAND_FAULTS, FaultType
from redislab.wire import resp
from redislab.wire.requests import ProtocolError, RequestParser
from redislab.worlds.base import WorldError
from redislab.worlds.real.ports import LOCALHOST, free_port

if TYPE_CHECKING:
    from redislab.deployment.deployment import Deployment

Report = Callable[[Evidence], None]

REQUEST_BYTES_MAX = 4096

# Clients choose their commands by the version, and this is the protocol that the port speaks.
_REDIS_VERSION = b"7.0.0"
_INFO = b"# Server\r\nredis_version:%b\r\nredis_mode:standalone\r\nredislab_version:%b\r\n" % (
    _REDIS_VERSION,
    __version__.encode(),
)
_INFO += b"\r\n# Persistence\r\nloading:0\r\n\r\n# Replication\r\nrole:master\r\n"
# A browser lets any web page send an HTTP request here, whose body would be read as commands.
_HTTP_WORDS = frozenset({"POST", "HOST:"})
_READ_ONLY = frozenset({"STATUS", "FAULTS", "COUNTS", "HELP"})
_NO_PASSWORD = "the control port has no password"  # noqa: S105
_SHUTDOWN_POLL_SECONDS = 0.05


class Controller:
    """Runs the commands of `COMMANDS` on a deployment, one at a time.

    Args:
        deployment: The deployment.
        report: Called before each `RESET`, with what has happened since the previous one.

    Attributes:
        evidence: What has happened since then.
    """

    def __init__(self, deployment: Deployment, report: Report = lambda _evidence: None) -> None:
        self.evidence = Evidence(deployment.lab)
        self._deployment, self._report = deployment, report
        self._lock = Lock()
        self._losses: list[Fault] = []

    def execute(self, name: str, arguments: Sequence[str]) -> list[str] | None:
        """Run a command, and return its lines, or None for OK.

        Raises:
            ValueError: There is no such command, or its arguments are wrong. A fault may also raise
                its own errors.
        """
        if (command := COMMANDS.get(name.upper())) is None:
            close = get_close_matches(name.upper(), COMMANDS, 1, cutoff=0.8)
            advice = f"did you mean {close[0]}?" if close else f"it takes {', '.join(COMMANDS)}"
            raise ValueError(f"unknown command {name!r} on the control port; {advice}")
        required = sum(not each.startswith("[") for each in command.arguments)
        if not required <= len(arguments) <= len(command.arguments):
            raise ValueError(f"wrong number of arguments; usage: {command.usage}")
        # A failover can take a while, and a person may want to watch it.
        with nullcontext() if name.upper() in _READ_ONLY else self._lock:
            return command.run(self, *arguments)

    def _inject(self, *words: str, row: FaultType) -> None:
        arguments = _fault_arguments(row, words)
        fault: Fault = getattr(self._deployment.faults, row.method)(**arguments)
        if row.needs_url:
            self._losses.append(fault)

    def _heal(self) -> None:
        missed = []
        while self._losses:
            try:
                self._losses.pop().close()
            except AssertionError as error:
                missed.append(str(error))
        self._deployment.faults.heal()
        if missed:
            raise RuntimeError(f"healed, but {'; '.join(dict.fromkeys(missed))}")

    def _start_over(self) -> None:
        self._losses.clear()
        self._report(self.evidence)
        self._deployment.reset()
        self.evidence = Evidence(self._deployment.lab)

    def _faults(self) -> list[str]:
        active = self._deployment.faults.active
        lines = [" ".join([name.removeprefix("faults."), *hosts]) for name, hosts in active]
        return lines + self.evidence.lost_replies()

    def _counts(self) -> list[str]:
        return self.evidence.hand_over_counts()

    def _status(self) -> list[str]:
        lab, masters = self._deployment.lab, self._deployment.faults.masters()
        states = {"running": "running", "paused": "frozen"}
        return [
            f"{name} {node.host}:{node.port} {states.get(lab.backend.state(name), 'down')}"
            + (" master" if name in masters else "")
            for name, node in lab.nodes.items()
        ]

    def _help(self) -> list[str]:
        return help_lines()


@dataclass(frozen=True)
class ControlCommand:
    """A command of the control port.

    Attributes:
        usage: Its name and its arguments, with the optional ones in brackets.
        summary: What it does.
        run: The method of `Controller` that takes those arguments.
    """

    usage: str
    summary: str
    run: Callable[..., list[str] | None]

    @property
    def arguments(self) -> list[str]:
        """Its arguments, as `usage` has them."""
        return self.usage.split()[1:]


def _fault_arguments(row: FaultType, words: Sequence[str]) -> dict[str, object]:
    """Return the keyword arguments for a fault's method. "*" skips an optional one."""
    names, arguments = re.findall(r"\w+", row.arguments), dict[str, object]()
    if "NOWAIT" in names:
        nodes = [word for word in words if word.upper() != "NOWAIT"]
        if len(nodes) >= len(names):
            raise ValueError(f"expected NOWAIT, not {nodes[-1]!r}")
        arguments["wait"], words = len(nodes) == len(words), nodes
    given = {name: word for name, word in zip(names, words, strict=False) if word != "*"}
    if "milliseconds" in names:
        arguments["seconds"] = _seconds(given.pop("milliseconds", "*"))
    if "side" in given:
        given["side"] = given["side"].lower()
        if given["side"] == "client" and "node" in given:
            raise ValueError("the side 'client' is cut off from all nodes, so it takes no node")
    return arguments | given


def _seconds(milliseconds: str) -> float:
    limit = LATENCY_SECONDS_MAX * 1000
    if not re.fullmatch(r"[0-9]+(\.[0-9]+)?", milliseconds) or float(milliseconds) > limit:
        raise ValueError(f"latency must be 0 to {limit:g} milliseconds, not {milliseconds!r}")
    return float(milliseconds) / 1000


def _fault_command(row: FaultType) -> ControlCommand:
    usage = f"{row.method.upper().replace('_', '-')} {row.arguments}".strip()
    return ControlCommand(usage, row.summary, partial(Controller._inject, row=row))


COMMANDS = {
    each.usage.split()[0]: each
    for each in (
        *map(_fault_command, COMMAND_FAULTS),
        ControlCommand("HEAL", "end every fault, and restart the dead nodes", Controller._heal),
        ControlCommand("RESET", "start over, empty, at the same addresses", Controller._start_over),
        ControlCommand("STATUS", "list the nodes, and mark the masters", Controller._status),
        ControlCommand("FAULTS", "list the active faults and the lost replies", Controller._faults),
        ControlCommand("COUNTS", "list what each fault did, for you to judge", Controller._counts),
        ControlCommand("HELP", "list these commands", Controller._help),
    )
}


def help_lines() -> list[str]:
    """Return a line for each command, with its usage and its summary."""
    width = max(len(each.usage) for each in COMMANDS.values())
    return [f"{each.usage:<{width}}  {each.summary}" for each in COMMANDS.values()]


class ControlPort:
    """Serves a deployment's `Controller` on loopback, until it is closed.

    Args:
        deployment: The deployment.
        port: The port to listen on; 0 picks a free one.
        report: As for `Controller`.

    Attributes:
        controller: What runs the commands.
        port: The port that it listens on.
        url: Its `redis://` URL.

    Raises:
        OSError: The port is in use.
    """

    def __init__(
        self, deployment: Deployment, port: int = 0, report: Report = lambda _evidence: None
    ) -> None:
        self.controller = Controller(deployment, report)
        self.port = port or free_port()
        self.url = f"redis://{LOCALHOST}:{self.port}"
        self._server = _Server(self.port, self.controller)
        Thread(
            target=self._server.serve_forever,
            args=(_SHUTDOWN_POLL_SECONDS,),
            name="redislab-control",
            daemon=True,
        ).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop listening, and close all connections, without waiting for a running fault."""
        self._server.shutdown()
        self._server.server_close()
        for connection in list(self._server.connections):
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


class _Server(socketserver.ThreadingTCPServer):
    """Gives each connection a thread, so that handshakes work while a fault blocks."""

    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 511

    def __init__(self, port: int, controller: Controller) -> None:
        self.controller = controller
        self.connections: dict[socket.socket, None] = {}
        super().__init__((LOCALHOST, port), _Session)


class _Session(socketserver.BaseRequestHandler):
    """One client's connection."""

    server: _Server
    request: socket.socket
    _protocol = 2

    def handle(self) -> None:
        self.server.connections[self.request] = None
        try:
            with suppress(OSError):
                self._serve()
        finally:
            del self.server.connections[self.request]

    def _serve(self) -> None:
        parser = RequestParser(REQUEST_BYTES_MAX)
        too_big = f"Protocol error: a request has at most {REQUEST_BYTES_MAX} bytes"
        while data := self.request.recv(REQUEST_BYTES_MAX):
            try:
                requests = parser.feed(data)
                problem = too_big if parser.unfinished > REQUEST_BYTES_MAX else ""
            except ProtocolError as error:
                problem, requests = error.args
            for words in requests:
                name, *arguments = (word.decode(errors="replace") for word in words)
                if name.upper() in _HTTP_WORDS:
                    return
                if sum(map(len, words)) > REQUEST_BYTES_MAX:
                    problem = too_big
                    break
                self.request.sendall(self._reply(name, arguments))
                if name.upper() == "QUIT":
                    return
            if problem:
                self.request.sendall(resp.error(f"ERR {problem}"))
                return

    def _reply(self, name: str, arguments: list[str]) -> bytes:
        try:
            if (reply := self._handshake(name.upper(), arguments)) is not None:
                return reply
            lines = self.server.controller.execute(name, arguments)
        except KeyError as error:  # whose text has extra quotes
            return resp.error(f"ERR {error.args[0]}")
        except (ValueError, RuntimeError, OSError, WorldError, redis.RedisError) as error:
            return resp.error(f"ERR {error}")
        return resp.OK if lines is None else resp.array([resp.simple(x.encode()) for x in lines])

    def _handshake(self, name: str, arguments: list[str]) -> bytes | None:
        """Answer what clients send by themselves; return None for any other command."""
        words = [name, *(each.upper() for each in arguments)]
        if words[:2] in (["CLIENT", "SETINFO"], ["CLIENT", "SETNAME"]) or name == "QUIT":
            return resp.OK
        if name == "PING" and len(arguments) <= 1:
            return resp.bulk(arguments[0].encode()) if arguments else resp.PONG
        if name == "SELECT":
            return resp.OK if arguments == ["0"] else resp.error("ERR DB index is out of range")
        if name == "AUTH" or (name == "HELLO" and words[2:3] == ["AUTH"]):
            raise ValueError(_NO_PASSWORD)
        if name == "HELLO":
            return self._hello(arguments[0] if arguments else str(self._protocol))
        if name == "INFO":
            return resp.verbatim(_INFO, self._protocol)
        return self._docs() if words[:2] == ["COMMAND", "DOCS"] else None

    def _hello(self, version: str) -> bytes:
        if version not in {"2", "3"}:
            return resp.error("NOPROTO unsupported protocol version")
        self._protocol = int(version)
        return self._map(
            server=resp.bulk(b"redis"),
            version=resp.bulk(_REDIS_VERSION),
            proto=resp.integer(self._protocol),
            id=resp.integer(self.request.fileno()),
            mode=resp.bulk(b"standalone"),
            role=resp.bulk(b"master"),
            modules=resp.EMPTY_ARRAY,
        )

    def _docs(self) -> bytes:
        """Describe the commands, for the completion, the hints and the help of redis-cli."""

        def argument(usage: str) -> bytes:
            return self._map(
                name=resp.bulk(usage.strip("[]").encode()),
                type=resp.bulk(b"string"),
                flags=resp.set_([b"+optional\r\n"] * usage.startswith("["), self._protocol),
            )

        def describe(command: ControlCommand) -> bytes:
            return self._map(
                summary=resp.bulk(command.summary.encode()),
                group=resp.bulk(b"faults"),
                arguments=resp.array([argument(each) for each in command.arguments]),
            )

        return self._map(**{name.lower(): describe(each) for name, each in COMMANDS.items()})

    def _map(self, **fields: bytes) -> bytes:
        pairs = [part for name in fields for part in (resp.bulk(name.encode()), fields[name])]
        return resp.map_(pairs, self._protocol)
