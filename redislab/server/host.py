"""What parts that are built on a node need of it, whichever they are.

A Sentinel and a member of a cluster decide without knowing a node. Each is handed one as a protocol
of its own, which begins with `Host`. The other way round, a node knows a cluster as a `Router`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING, Protocol

from redislab.server.log import Log

if TYPE_CHECKING:
    from redislab.server.clients.client import Client
    from redislab.server.commands import Entry
    from redislab.server.scripting.scripts import Running


class Host(Protocol):
    """A node that others run on."""

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        """The loop that it runs on."""
        ...

    @property
    def random(self) -> Random:
        """Its own random source."""
        ...

    @property
    def log(self) -> Log:
        """Its log."""
        ...

    def now_ms(self) -> int:
        """Milliseconds since the epoch, on its clock."""
        ...

    def call_later(self, seconds: float, call: Callable[[], None]) -> asyncio.TimerHandle:
        """`loop.call_later`, cancelled when the node ends."""
        ...


class Router(Protocol):
    """Says which requests belong to other nodes."""

    def check(self, client: Client, entry: Entry, args: list[bytes]) -> None:
        """Raises CommandError, with the words that send the client there."""
        ...

    def check_call(self, running: Running, entry: Entry, args: list[bytes]) -> None:
        """The same for a command that a script calls."""
        ...

    def note_refused(self, client: Client, entry: Entry | None) -> None:
        """A request was not run, be it before `check` or after; None is an unknown command."""
        ...

    def reads_replicas(self, client: Client) -> bool:
        """Whether a client has said READONLY."""
        ...
