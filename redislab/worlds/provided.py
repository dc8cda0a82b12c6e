"""Let Python functions stand in for the script files that a lab's nodes run, such as Sentinel's.

Sentinel runs scripts on events. In a lab, such a script has to act on other nodes, so the lab
implements it as a function. A redislab node calls the function directly. For a real node, the path
is a shell script that sends its arguments to the lab over a Unix socket and exits with the code
that it receives.
"""

import asyncio
import errno
import os
import shlex
import sys
import traceback
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextlib import suppress
from pathlib import Path

# Takes the arguments, path first, and returns the exit code. It may do anything that a notebook
# cell may do.
ScriptFunction = Callable[[Sequence[str]], int]
# A function that calls an action after a delay in seconds, like `World.schedule`.
Scheduler = Callable[[float, Callable[[], object]], None]

FAILURE_EXIT_CODE = 1
_SIGKILL = 9
_FIRST_PROCESS_ID = 50_000
# A Python program that sends its arguments to `ScriptServer` and exits with the code it gets back.
_FORWARDER_SOURCE = """
import socket, sys
with socket.socket(socket.AF_UNIX) as lab:
    lab.connect(sys.argv[1])
    lab.sendall("\\0".join(sys.argv[2:]).encode("utf-8", "surrogateescape"))
    lab.shutdown(socket.SHUT_WR)
    code = lab.recv(9)
sys.exit(int(code or 1))
"""


class ScriptProcess:
    """A function call that looks like a process; see `redislab.server.environment.Program`."""

    def __init__(self, process_id: int) -> None:
        self.pid = process_id
        self.code: int | None = None

    def poll(self) -> int | None:
        """Return the exit code, the negated signal number, or None if still running."""
        return self.code

    def kill(self) -> None:
        """Mark the process as killed. A function call in progress still runs to completion."""
        if self.code is None:
            self.code = -_SIGKILL


class ScriptRegistry:
    """The scripts that a world provides, by path.

    Args:
        schedule: Schedules a callback after a delay, to run when no other code is running.
    """

    def __init__(self, schedule: Scheduler) -> None:
        self.calls: dict[str, ScriptFunction] = {}
        self._schedule = schedule
        self._last_pid = _FIRST_PROCESS_ID

    def start(self, path: str, arguments: Sequence[str], _directory: str) -> ScriptProcess:
        """Start a script; raise FileNotFoundError if none is registered at this path."""
        if path not in self.calls:
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), path)
        self._last_pid += 1
        process = ScriptProcess(self._last_pid)

        def run_program() -> None:
            if process.code is None:
                code = self.run(path, arguments)
                process.code = code if process.code is None else process.code

        self._schedule(0.0, run_program)
        return process

    def run(self, path: str, arguments: Sequence[str]) -> int:
        """Call the function registered at a path, and return its exit code."""
        try:
            return self.calls[path](arguments)
        except Exception:
            traceback.print_exc()
            return FAILURE_EXIT_CODE


class ScriptServer:
    """A Unix socket server that runs a lab's functions on behalf of the generated shell scripts.

    Args:
        provided: The registered functions.
        directory: The directory of the scripts and the socket.
        schedule: Schedules a callback after a delay, in a separate thread.
    """

    def __init__(self, provided: ScriptRegistry, directory: Path, schedule: Scheduler) -> None:
        self.socket = directory / "door"
        self._provided = provided
        self._schedule = schedule
        self._server: asyncio.AbstractServer | None = None
        self._requests: set[asyncio.Task[None]] = set()

    async def open(self) -> None:
        """Start listening. Must be called on the world's loop."""
        if self._server is None:
            self._server = await asyncio.start_unix_server(self._accept, self.socket)

    def close(self) -> None:
        """Stop listening. Must be called on the world's loop."""
        if self._server is not None:
            self._server.close()

    def write(self, path: Path) -> None:
        """Write a shell script that forwards its invocation to this server."""
        words = [sys.executable, "-I", "-S", "-c", _FORWARDER_SOURCE, str(self.socket)]
        path.write_bytes(os.fsencode(f'#!/bin/sh\nexec {shlex.join(words)} "$0" "$@"\n'))
        path.chmod(0o700)

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        request = asyncio.create_task(self._handle_request(reader, writer))
        self._requests.add(request)
        request.add_done_callback(self._requests.discard)
        # Not a `finally`, because a world that closes may cancel the task before it has started.
        request.add_done_callback(lambda _: writer.close())

    async def _handle_request(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        # A Sentinel kills a script that takes too long, and a closed world schedules nothing.
        with suppress(OSError, RuntimeError):
            arguments = (await reader.read()).decode("utf-8", "surrogateescape").split("\0")
            writer.write(str(await self._run(arguments)).encode())
            await writer.drain()

    async def _run(self, arguments: Sequence[str]) -> int:
        """Run a script's function outside the loop, and return its exit code."""
        code: Future[int] = Future()

        def run_unless_canceled() -> None:
            if code.set_running_or_notify_cancel():
                code.set_result(self._provided.run(arguments[0], arguments))

        self._schedule(0.0, run_unless_canceled)
        return await asyncio.wrap_future(code)
