"""The interface through which the Sentinel logic uses the server that it runs in.

The decisions, links and timer depend only on `SentinelHost`, which `node.py` implements. They open
their own connections, on the host's event loop.
"""

from collections.abc import Callable, Sequence
from typing import Protocol

from redislab.server.host import Host


class SentinelHost(Host, Protocol):
    """The server that hosts a Sentinel."""

    @property
    def port(self) -> int:
        """The listening port, which is announced unless `announce-port` is set."""
        ...

    @property
    def password(self) -> str:
        """The `requirepass` setting; empty if unset.

        It is also the password for other Sentinels, unless `sentinel-pass` is set.
        """
        ...

    @property
    def source_address(self) -> str:
        """The source address for outgoing connections (`bind-source-addr`); empty for any."""
        ...

    def announce(self, channel: bytes, message: bytes) -> None:
        """Publish a message to this Sentinel's own subscribers."""
        ...

    def flush_config(self) -> bool:
        """Rewrite the configuration file with the current state, and log the result.

        Returns:
            Whether the write succeeded.
        """
        ...

    def run_script(
        self, arguments: Sequence[str], ended: Callable[[int, int, int], None]
    ) -> int | None:
        """Start a script without waiting for it to finish.

        A script that cannot be executed ends with exit code 2.

        Args:
            arguments: The script's path and arguments.
            ended: Called once when it exits, with the process ID, the exit code and the terminating
                signal (0 for none).

        Returns:
            The process ID, or None (with a log message) if this host cannot run programs.

        Raises:
            OSError: The process could not be created.
        """
        ...

    def kill_script(self, process_id: int) -> None:
        """Kill a script that `run_script` started; its `ended` callback is still called."""
        ...

    def die(self, code: int) -> None:
        """Exit immediately with this exit code."""
        ...
