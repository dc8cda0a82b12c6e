"""Python interfaces between a server and the components built on it: Sentinel and Cluster.

The Sentinel and Cluster logic does not depend on `Node`. Each sees its node through its own
protocol, which extends `Host`. In the other direction, a node sees the cluster as a `Router`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING, Protocol

from redislab.server.log import Log

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.commands import Command
    from redislab.server.scripting.scripts import ScriptRun


class Host(Protocol):
    """The node services that Sentinel and Cluster both need."""

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        """The node's event loop."""
        ...

    @property
    def random(self) -> Random:
        """The node's random source."""
        ...

    @property
    def log(self) -> Log:
        """The node's log."""
        ...

    def now_ms(self) -> int:
        """Return the node's Unix time in milliseconds."""
        ...

    def call_later(self, seconds: float, call: Callable[[], None]) -> asyncio.TimerHandle:
        """Schedule a callback like `loop.call_later`, canceled when the node stops."""
        ...


class Router(Protocol):
    """The cluster's routing check, which redirects requests that belong to other nodes."""

    def check(self, client: Client, entry: Command, args: list[bytes]) -> None:
        """Raise CommandError with a redirect if another node must serve the request."""
        ...

    def check_call(self, running: ScriptRun, entry: Command, args: list[bytes]) -> None:
        """Like `check`, for a command called from a script."""
        ...

    def note_refused(self, client: Client, entry: Command | None) -> None:
        """Handle a request rejected before or after `check`; `entry` is None if it is unknown."""
        ...

    def reads_replicas(self, client: Client) -> bool:
        """Return whether the client has sent READONLY."""
        ...
