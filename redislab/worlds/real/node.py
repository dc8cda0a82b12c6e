"""The base class of nodes in the `live` and `redis` worlds: config, directory and life cycle."""

from __future__ import annotations

from abc import ABC, abstractmethod
from pathlib import Path
from typing import TYPE_CHECKING

from redislab.worlds.base import (
    LogLine,
    NodeHandle,
    NodeSpec,
    State,
)
from redislab.worlds.nodes import (
    Directives,
    check_reload,
    config_name,
    directives,
    merge_directives,
    render_config,
)
from redislab.worlds.programs import Server
from redislab.worlds.real.disk_limit import used_bytes
from redislab.worlds.real.routes import NodeSite

if TYPE_CHECKING:
    from redislab.worlds.real.world import RealWorld


class RealNode(ABC):
    """A node of a real world.

    Attributes:
        state: Its last known state.
        runs: The number of times that it was started.
        process_id: Its process ID, or None if it has no process of its own.
        support_files: The names of the files in its directory that are not data, such as its
            configuration.
        server: The real server or Sentinel that it runs, if any.
        disk_bytes: The size of its disk, or None if it has no limit.
        is_process: Whether it runs in a process of its own.
    """

    is_process = False

    def __init__(
        self, world: RealWorld, spec: NodeSpec, handle: NodeHandle, site: NodeSite
    ) -> None:
        self.world = world
        self.spec = spec
        self.handle = handle
        self.site = site
        self.state: State = "stopped"
        self.runs = 0
        self.process_id: int | None = None
        self.support_files: tuple[str, ...] = (config_name(spec),)
        self.server: Server | None = None
        self.disk_bytes: int | None = None

    @abstractmethod
    def launch(self, *, until_loaded: bool = True) -> None:
        """Start the node and wait until it listens; raise OSError or WorldError on failure."""

    @abstractmethod
    def kill(self) -> None:
        """Kill the node like `kill -9`, unless it has already exited."""

    @abstractmethod
    def pause(self) -> None:
        """Suspend the node like `SIGSTOP`."""

    @abstractmethod
    def resume(self) -> None:
        """Resume the node like `SIGCONT`."""

    def poll(self) -> State:
        """Return the node's state, after checking whether it has exited."""
        return self.state

    def check_reload(self, spec: NodeSpec) -> None:
        """Raise WorldError if the node would reject the configuration in a new spec."""
        check_reload(spec, self.handle, self.site.private_address)

    @abstractmethod
    def reload(self) -> bool:
        """Make the node reload its configuration; return False if that needs a restart."""

    @abstractmethod
    def log(self) -> str:
        """Return the node's log text."""

    @abstractmethod
    def log_lines(self) -> list[LogLine]:
        """Return the node's log lines."""

    def cache_log(self) -> None:  # noqa: B027 - some nodes log to memory
        """Copy the log into memory, so that it is available after the files are deleted."""

    def limit_disk(self, size: int) -> None:
        """Set the size of the node's disk, in bytes."""
        self.disk_bytes = size

    def update_disk_limit(self) -> None:  # noqa: B027 - some nodes check before each write
        """Take note that the free space has changed."""

    def free_bytes(self) -> int | None:
        """Return the free space, or None without a limit. As in "sim", the log takes none."""
        if self.disk_bytes is None:
            return None
        logs = set(self.support_files) - {config_name(self.spec)}
        return max(0, self.disk_bytes - used_bytes(self.directory, logs))

    def directives(self) -> Directives:
        """Return the node's directives: those of its spec, plus its actual listen address."""
        config = directives(self.spec)
        host, port = self.site.private_address
        config["port"] = str(port)
        if self.site.private_address == self.site.public_address:
            config.setdefault("bind", host)
        else:
            config["bind"] = host
        return merge_directives(self.site.directives, config)

    def configure(self) -> Path:
        """Write the configuration file before the first run only, and return its path."""
        path = self.world.workspace.ensure_directory(self.handle.name) / config_name(self.spec)
        if self.runs == 1:
            config = render_config(self.spec, self.site.private_address, self.directives())
            path.write_bytes(config)
        return path

    @property
    def directory(self) -> Path:
        """The node's data directory (its `dir`), which may not exist yet."""
        return self.home / str(self.spec.config.get("dir", ""))

    @property
    def home(self) -> Path:
        """The directory of the node's configuration file."""
        return self.world.workspace.path / self.handle.name

    def mark_stopped(self) -> None:
        """Record that the node has exited on its own."""
        self.state = "stopped"
        self.world.mark_down(self)
        self.world.journal.event(self.handle.name, "stop")
