"""A lab's node that runs as a subprocess: a real program, or a `redislab` command.

Each node has its own directory under one temporary directory, with its configuration file and log.
The processes and the directory are removed when the world is closed, or by a watchdog
(`watchdog.py`) if this process is killed. The processes run in their own sessions, so interrupting
a notebook cell does not affect them.
"""

from __future__ import annotations

import errno
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from threading import Lock
from typing import TYPE_CHECKING, Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab import redis_adapter, unmocked
from redislab.worlds import proxies
from redislab.worlds.base import (
    OBSERVER,
    LogLine,
    NodeHandle,
    NodeSpec,
    State,
    WorldError,
)
from redislab.worlds.common import stock_client
from redislab.worlds.nodes import Directives, config_name, directives
from redislab.worlds.programs import Server
from redislab.worlds.real import disk_limit
from redislab.worlds.real.logs import parse_log_time
from redislab.worlds.real.node import RealNode
from redislab.worlds.real.ports import LOCALHOST
from redislab.worlds.real.world import RealWorld

if TYPE_CHECKING:
    from redislab.worlds.real.routes import NodeSite

# Generous, because a process that cannot start exits immediately, while on a busy machine a healthy
# one can be slow.
READY_SECONDS_MAX = 60.0
# The polling interval while waiting for a process to become ready.
READY_STEP_SECONDS = 0.005
# The longest wait for a killed process to exit.
END_SECONDS_MAX = 5.0
LOG_NAME = "redis.log"
# The name of the file that captures the process's console output.
OUTPUT_NAME = "output"


class ProcessNode(RealNode):
    """A node that runs as a subprocess.

    Args:
        world: The world that owns it.
        spec: Its specification.
        handle: Its name and public address.
        site: Its public and private addresses.
        command: The program and the arguments that precede the configuration file.
        server: The program's description, if it is a real server or Sentinel.
    """

    is_process = True

    def __init__(
        self,
        world: RealWorld,
        spec: NodeSpec,
        handle: NodeHandle,
        site: NodeSite,
        command: Sequence[str],
        server: Server | None = None,
    ) -> None:
        super().__init__(world, spec, handle, site)
        self.server = server
        is_proxy = proxies.is_proxy(spec)
        own_log = str(spec.config.get("logfile", LOG_NAME))
        self._log_name = proxies.LOG_NAME if is_proxy else own_log
        files = (proxies.LOG_NAME, proxies.PID_NAME) if is_proxy else (LOG_NAME,)
        self.support_files += (*files, OUTPUT_NAME)
        words = proxies.arguments(spec, handle.port) if is_proxy else [config_name(spec)]
        if server is not None and spec.program == "sentinel":
            words.append("--sentinel")
        self._command = [*command, *words]
        self._is_redislab = command[0] == sys.executable
        self._process: subprocess.Popen[bytes] | None = None
        self._last_log: str | None = None
        self._limit_lock = Lock()  # so that a timer can't set a limit that is out of date

    def launch(self, *, until_loaded: bool = True) -> None:
        """Start the process; the first run gets a new configuration file, which it may rewrite."""
        self.configure()
        self._wait_for_address()
        with (self.home / OUTPUT_NAME).open("wb") as output:
            self._process = subprocess.Popen(
                self._command,
                cwd=self.home,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
                # Python ignores SIGXFSZ. If the process does too, a write beyond `limit_disk` fails
                # instead of killing it.
                restore_signals=False,
            )
        self.process_id = self._process.pid
        self.world.workspace.register_process(self._process.pid)
        try:
            self.update_disk_limit()
            self._wait_until_ready(self._process, until_loaded)
        except BaseException:
            self.kill()
            raise

    def kill(self) -> None:
        """Kill the process with SIGKILL."""
        process, self._process = self._process, None
        if process is not None:
            process.kill()
            unmocked.wait(process, END_SECONDS_MAX)
            self.world.workspace.unregister_process(process.pid)

    def pause(self) -> None:
        """Send SIGSTOP to the process."""
        if self._process is not None:
            self._process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Send SIGCONT to the process."""
        if self._process is not None:
            self._process.send_signal(signal.SIGCONT)

    def check_reload(self, spec: NodeSpec) -> None:
        """Raise WorldError if the proxy would reject the configuration in a new spec.

        nutcracker validates the file itself but gives no reason, so redislab's parser supplies one.
        """
        if self._is_redislab:
            super().check_reload(spec)
            return
        path = self.home / f"new-{proxies.CONFIG_NAME}"
        path.write_bytes(proxies.pool_file(spec, self.site.private_address))
        try:
            command = [self._command[0], "-t", "-c", str(path)]
            code, output = unmocked.run(command, READY_SECONDS_MAX, self.home)
        finally:
            path.unlink()
        if code:
            super().check_reload(spec)
            raise WorldError(f"{self.handle.name} rejected the new configuration: {output}")

    def reload(self) -> bool:
        """Send SIGHUP to a redislab proxy; return False for nutcracker, which cannot reload."""
        if not self._is_redislab or self._process is None:
            return False
        before = len(self.log())
        self._process.send_signal(signal.SIGHUP)
        if self.state == "running":
            self._wait_for_log("(SIGHUP) received", before)
            # The signal is logged before the file is read. A reply on the stats port after that
            # shows that the reload is complete.
            with socket.create_connection(
                (LOCALHOST, proxies.stats_port(self.handle.port)), READY_SECONDS_MAX
            ) as stats:
                while stats.recv(65536):
                    pass
        return True

    def poll(self) -> State:
        """Return the node's state, after checking whether it has exited, as on SHUTDOWN."""
        if self._process is not None and self._process.poll() is not None:
            self.world.workspace.unregister_process(self._process.pid)
            self._process = None
            self.mark_stopped()
        return self.state

    def log(self) -> str:
        """Return the process's output, followed by its log file."""
        if self._last_log is not None:
            return self._last_log
        output = (self.home / OUTPUT_NAME).read_text(errors="replace")
        log = self.home / self._log_name
        return output + (log.read_text(errors="replace") if log.is_file() else "")

    def cache_log(self) -> None:
        """Copy the log into memory before the files are deleted."""
        self._last_log = self.log()

    def log_lines(self) -> list[LogLine]:
        """Return the log lines that have a timestamp."""
        found: list[LogLine] = []
        for text in self.log().splitlines():
            time = parse_log_time(text)
            if time is not None:
                found.append(LogLine(time - self.world.began_at, text))
        return found

    def limit_disk(self, size: int) -> None:
        """Set the size of the node's disk in bytes; raise WorldError if this is not Linux."""
        is_first = self.disk_bytes is None
        super().limit_disk(size)
        if is_first:
            self._follow_free_space()
        else:
            self.update_disk_limit()

    def update_disk_limit(self) -> None:
        """Limit the size of the process's files to the free space."""
        with self._limit_lock:
            process, free = self._process, self.free_bytes()
            if process is not None and free is not None:
                log_bytes = disk_limit.size_of(self.home / self._log_name)
                size = max(free, log_bytes + disk_limit.LOG_GROWTH_BYTES)
                # Only on a disk without any space can't the log grow, and even a tiny file fails.
                disk_limit.limit_file_size(process.pid, size if self.disk_bytes else 0)

    def directives(self) -> Directives:
        """Return the directives, adding `daemonize`, `logfile` and `dir` for a process."""
        config = super().directives()
        config["daemonize"] = "no"
        config.setdefault("logfile", LOG_NAME)
        config.setdefault("dir", str(self.home))
        if self.server is None:
            return config
        # A relayed node binds to loopback, but its relay listens where the spec says.
        waiver = self.server.bus_waiver(config | directives(self.spec))
        return self.server.supported_directives(config) | waiver

    def _follow_free_space(self) -> None:
        self.update_disk_limit()
        with suppress(RuntimeError):  # the world is closed
            self.world.schedule(disk_limit.UPDATE_SECONDS, self._follow_free_space)

    def _wait_for_log(self, text: str, since: int) -> None:
        """Wait for `text` to appear in the log after offset `since`, or raise WorldError."""
        deadline = time.monotonic() + READY_SECONDS_MAX
        while text not in self.log()[since:]:
            if time.monotonic() > deadline or self.poll() != "running":
                raise WorldError(f"{self.handle.name} has not logged {text!r}:\n{self.log()}")
            unmocked.time_sleep(READY_STEP_SECONDS)

    def _wait_for_address(self) -> None:
        """Wait until the node's address can be bound.

        A process that is killed while it forks (BGSAVE) leaves a child that holds the listening
        socket until it closes it. If another program keeps the address, the node itself reports the
        error.
        """
        deadline = time.monotonic() + READY_SECONDS_MAX
        while time.monotonic() < deadline:
            with socket.socket() as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                try:
                    probe.bind(self.site.private_address)
                except OSError as failure:
                    if failure.errno != errno.EADDRINUSE:
                        return
                else:
                    return
            unmocked.time_sleep(READY_STEP_SECONDS)

    def _wait_until_ready(self, process: subprocess.Popen[bytes], until_loaded: bool) -> None:
        """Wait for a reply to PING; raise WorldError with the end of the log on exit or timeout.

        The deadline is extended for as long as the server replies that it is loading its data.
        """
        deadline = time.monotonic() + READY_SECONDS_MAX
        host, port = self.site.private_address
        # Authenticate, because a client without the password gets the same error during loading.
        options: dict[str, Any] = {"password": self.spec.config.get("requirepass") or None}
        if proxies.is_proxy(self.spec):
            options = dict(proxies.CLIENT_OPTIONS)
        retry = Retry(NoBackoff(), 0)
        # A simulated node may have the same address, which a stock connection would be refused.
        options = {"socket_timeout": 1, "retry": retry, **options}
        with stock_client(redis_adapter.Connection, host, port, options, OBSERVER) as probe:
            while time.monotonic() < deadline:
                if process.poll() is not None:
                    break
                try:
                    probe.ping()
                except redis.AuthenticationError, redis.ResponseError:
                    return  # It rejects the password, so it is up.
                except redis.BusyLoadingError:
                    if not until_loaded:
                        return
                    deadline = time.monotonic() + READY_SECONDS_MAX
                    unmocked.time_sleep(READY_STEP_SECONDS)
                except redis.ConnectionError, redis.TimeoutError:
                    unmocked.time_sleep(READY_STEP_SECONDS)
                else:
                    return
        exit_code = process.returncode
        problem = f"ended with {exit_code}" if exit_code is not None else "does not answer"
        log_tail = "".join(self.log().splitlines(keepends=True)[-8:])
        raise WorldError(
            f"{self.server or Path(self._command[0]).name} on port {self.handle.port} {problem}:"
            f"\n{log_tail}"
        )
