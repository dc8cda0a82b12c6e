"""A complete Sentinel: a node of `redislab.server` with Sentinel commands and no data.

It has a node's clients, ACLs, INFO and log; its monitoring and failover logic is in `Watch`
(`watch.py`). It takes no part in replication, and it stores its state in its configuration file.
Follows the `sentinel_mode` parts of `src/server.c` of Redis 7.0, and `sentinelIsRunning` and
`sentinelFlushConfig` in `src/sentinel.c`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, ClassVar

from redislab.engine.table import Handler
from redislab.sentinel.configrewrite import rewritten
from redislab.sentinel.programs import Programs
from redislab.sentinel.watch import Watch
from redislab.server.command_specs import SENTINEL_COMMANDS
from redislab.server.node import Node
from redislab.server.persistence.disk import error_text

if TYPE_CHECKING:
    from redislab.sentinel.configfile import SentinelConfig
    from redislab.server.environment import Environment


class SentinelNode(Node):
    """A Sentinel server.

    Args:
        config: The parsed sentinel.conf; the file is rewritten whenever the state changes.
        environment: Its clocks, random source, log and disk.

    Attributes:
        state: The monitoring state.
        watch: The monitoring and failover logic.
    """

    title: ClassVar[str] = "Sentinel"
    holds_data: ClassVar[bool] = False
    config: SentinelConfig

    def __init__(self, config: SentinelConfig, environment: Environment) -> None:
        super().__init__(config, environment)
        self.mode = "sentinel"
        self.log.role = "X"
        self.state = config.initial_state(self.now_ms(), environment.canonical_host)
        self.programs = Programs(self)
        self.watch = Watch(self, self.state)

    @classmethod
    def handlers(cls) -> Mapping[bytes, Handler]:
        """Return the server command handlers that a Sentinel supports, plus its own."""
        from redislab.sentinel.commands import HANDLERS

        all_handlers = {**super().handlers(), **HANDLERS}
        return {
            name: handler for name, handler in all_handlers.items() if name in SENTINEL_COMMANDS
        }

    # -- lifecycle -----------------------------------------------------------------------------

    async def start_up(self) -> None:
        """Load the ACL users; a Sentinel has no data to load."""
        self.acl.start_up()

    def on_ready(self) -> None:
        """Start monitoring."""
        self.watch.start()

    def _stop_components(self) -> None:
        self.watch.stop()
        super()._stop_components()

    # -- `SentinelHost` implementation -----------------------------------------------------------

    @property
    def port(self) -> int:
        """The listening port."""
        return self.config.port

    @property
    def password(self) -> str:
        """The `requirepass` setting."""
        return self.config.requirepass

    @property
    def source_address(self) -> str:
        """The source address for outgoing connections; empty for any."""
        return self.config.bind_source_addr

    def announce(self, channel: bytes, message: bytes) -> None:
        """Publish a message to this Sentinel's own subscribers."""
        self.pubsub.publish(channel, message)

    def flush_config(self) -> bool:
        """Write the state to the configuration file, and return whether that succeeded."""
        disk, path = self.environment.disk, self.config.file
        try:
            old = disk.read(path) if disk.size(path) is not None else b""
            disk.overwrite(path, rewritten(self.config, self.user_lines(), self.state, old))
        except OSError as failure:
            self.log.warning(
                "WARNING: Sentinel was not able to save the new configuration on disk!!!: "
                f"{error_text(failure)}"
            )
            return False
        self.log.notice("Sentinel new configuration saved on disk")
        return True

    def run_script(
        self, arguments: Sequence[str], ended: Callable[[int, int, int], None]
    ) -> int | None:
        """Start a script; `ended` is called with its process ID, exit code and signal."""
        return self.programs.run(arguments, ended)

    def kill_script(self, process_id: int) -> None:
        """Kill a running script."""
        self.programs.kill(process_id)
