"""The `redislab server` entry point: runs one node as a process, like redis-server.

A Sentinel starts the same way with different classes (`redislab.sentinel.main`). Follows `main` in
`src/server.c` of Redis 7.0. Uses uvloop if it is installed.
"""

import asyncio
import os
import random
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TextIO

from redislab.server import gc_tuning
from redislab.server.configuration.config import Config, StartupExit
from redislab.server.environment import Environment
from redislab.server.exits import ExitError
from redislab.server.files import FileSystem, open_text
from redislab.server.log import Log
from redislab.server.names import VERSION
from redislab.server.node import Node
from redislab.server.shutdown import Signals
from redislab.server.system import adjust_open_files_limit, cpu_time, describe, rss, run
from redislab.server.tls import make_contexts
from redislab.wire.rdb import lzf


@dataclass(frozen=True)
class NodeKind:
    """A kind of node that can run as a process.

    Attributes:
        name: The redislab subcommand that runs it.
        role_letter: The role shown in log lines before the node starts.
        read_config: Parses the configuration from the command line and standard input.
        create_node: Creates the node.
    """

    name: str
    role_letter: str
    read_config: Callable[[list[str], Callable[[], bytes]], Config]
    create_node: Callable[[Any, Environment], Node]


# The default node kind: an ordinary Redis server, as opposed to a Sentinel.
SERVER = NodeKind("server", "C", lambda argv, stdin: Config.from_args(argv, stdin=stdin), Node)


def main(argv: list[str], kind: NodeKind = SERVER) -> int:
    """Run a node until it shuts down.

    Args:
        argv: The arguments of redis-server: `[redis.conf] [--directive value ...]`.
        kind: The kind of node to run.

    Returns:
        The exit code: 0 after a clean stop, 1 for a bad configuration or an address in use.
    """
    sink = LogSink()
    log = _startup_log(kind, sink)
    try:
        config = kind.read_config(argv, sys.stdin.buffer.read)
    except StartupExit as end:
        sys.stdout.write(end.stdout)
        sys.stderr.buffer.write(end.stderr.encode("utf-8", "surrogateescape"))
        for line in end.log.splitlines():
            log.warning(line)
        return end.code
    try:
        sink.open(config.logfile and config.absolute(config.logfile))
    except OSError as failure:
        sys.stderr.write(f"Can't open the log file: {os.strerror(failure.errno or 0)}\n")
        return 1
    if config.daemonize and hasattr(os, "fork"):
        daemonize()
        log = _startup_log(kind, sink)  # the PID has changed
    elif config.daemonize:
        log.warning("WARNING: this system has no daemons, so it goes on in the foreground")
    for line in config.notes:
        log.warning(line)
    _log_startup(log, kind, argv)
    for line in config.warnings():
        log.warning(line)
    return run(_serve(config, kind, sink))


async def _serve(config: Config, kind: NodeKind, sink: LogSink) -> int:
    """Create and start a node, wait until it stops, and return its exit code."""
    env = environment(sink, f"redis-{config.port}")
    node = kind.create_node(config, env)
    node.cron.tasks.append(gc_tuning.use_manual_gc(config.hz))
    config.maxclients = adjust_open_files_limit(config.maxclients, node.log)
    node.log.notice("monotonic clock: POSIX clock_gettime")
    try:
        if config.pidfile:
            pid_path = config.absolute(config.pidfile)
            _write_pid(pid_path, node)
            node.shutdown.exit_hooks.append(lambda: _remove_pid(pid_path, node))
        Signals(node, asyncio.get_running_loop()).listen()
        await node.start()
    except OSError:
        return 1
    except ExitError as end:
        return end.code
    await node.stopped.wait()
    return node.exit_code or 0


def _startup_log(kind: NodeKind, sink: LogSink) -> Log:
    """Return the log to use before the node exists."""
    log = Log(environment(sink, f"redis-{os.getpid()}"))
    log.role = kind.role_letter
    return log


def _log_startup(log: Log, kind: NodeKind, argv: list[str]) -> None:
    log.warning("oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo")
    log.warning(
        f"Redis version={VERSION}, bits={64 if sys.maxsize > 2**32 else 32}, commit=00000000, "
        f"modified=0, pid={os.getpid()}, just started"
    )
    if argv:
        log.warning("Configuration loaded")
    else:
        log.warning(
            "Warning: no config file specified, using the default config. In order to specify a "
            f"config file use redislab {kind.name} /path/to/redis.conf"
        )


def daemonize() -> None:
    """Fork into a new session and redirect the standard streams to /dev/null."""
    if os.fork():
        os._exit(0)
    os.setsid()
    if os.fork():
        os._exit(0)
    devnull = os.open(os.devnull, os.O_RDWR)
    for stream in (0, 1, 2):
        os.dup2(devnull, stream)


def _write_pid(path: str, node: Node) -> None:
    try:
        with open_text(path, "w") as file:
            file.write(f"{os.getpid()}\n")
    except OSError as failure:
        node.log.warning(f"Failed to write PID file: {failure.strerror}")


def _remove_pid(path: str, node: Node) -> None:
    node.log.notice("Removing the pid file.")
    Path(path).unlink(missing_ok=True)


class LogSink:
    """The destination of log lines: a stream, or a file that is reopened for every line.

    Args:
        stream: Used while no file is set; defaults to standard output.
    """

    def __init__(self, stream: TextIO | None = None) -> None:
        self._stream = stream
        self._path = ""

    def open(self, path: str) -> None:
        """Switch to a log file, or to the stream if `path` is empty.

        Raises:
            OSError: The file cannot be opened.
        """
        if path:
            open_text(path, "a").close()
        self._path = path

    def __call__(self, line: str) -> None:
        """Write one line."""
        if not self._path:
            _write_line(self._stream or sys.stdout, line)
            return
        with open_text(self._path, "a") as file:
            _write_line(file, line)


def _write_line(stream: TextIO, line: str) -> None:
    try:
        stream.write(line + "\n")
        stream.flush()
    except OSError, ValueError:
        # The log's reader is gone. Keep serving, as Redis does.
        return


def environment(log: Callable[[str], None], name: str) -> Environment:
    """Build the `Environment` for a node that runs as its own process."""
    return Environment(
        name=name,
        random=random.Random(random.SystemRandom().getrandbits(128)),
        unix_time=time.time,
        clock=time.perf_counter,
        log=log,
        process_id=os.getpid(),
        cpu_time=cpu_time,
        rss=rss,
        disk=file_system(),
        directory=str(Path.cwd()),
        utc_offset=float(time.localtime().tm_gmtoff),
        machine=describe(),
        start_program=start_program,
        compress=lzf.compress,
        make_tls=make_contexts,
    )


def file_system(prepare: Callable[[], object] | None = None) -> FileSystem:
    """Return the file system implementation for this platform.

    Args:
        prepare: Called before the first write, to create the node's directory.
    """
    if os.name == "nt":
        from redislab.server.windows_files import WindowsFileSystem

        return WindowsFileSystem(prepare)
    return FileSystem(prepare)


def start_program(path: str, arguments: Sequence[str], directory: str) -> subprocess.Popen[bytes]:
    """Start a child process that inherits the standard streams, without waiting for it."""
    return subprocess.Popen(list(arguments), executable=path, cwd=directory)
