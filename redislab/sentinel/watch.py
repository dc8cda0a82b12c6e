"""`Watch`: the runtime of one Sentinel, which owns its state, connections, scripts and timer.

`SentinelNode` (`node.py`) starts and stops it. The monitoring logic is in other modules, such as
`timer.py`, `info.py` and `hello.py`, whose functions take the `Watch` as an argument.
"""

import asyncio
from collections.abc import Callable
from typing import Literal, NoReturn

from redislab.sentinel import events, timer
from redislab.sentinel.addresses import is_known, resolve
from redislab.sentinel.crash import CrashError
from redislab.sentinel.host import SentinelHost
from redislab.sentinel.links import Links
from redislab.sentinel.model import SentinelState
from redislab.sentinel.scripts import Scripts
from redislab.server.timers import call_later

_FIRST_TIMER_DELAY_S = 0.001
_CRASH_EXIT_CODE = 99
# The number of recent warnings to remember for rate limiting.
_MAX_RECENT_WARNINGS = 100
_WARNING_PERIOD_MS = 60_000


class Watch:
    """The runtime of one Sentinel: its state, connections, scripts and timer.

    Args:
        host: The server that it runs in.
        state: The initial state, from the configuration file.

    Attributes:
        links: Its connections.
        scripts: Its script queue.
        own_prefixes: The `ip,port,` prefixes of its own hellos, for recognizing their echoes.
        is_running: Whether it has been started and not stopped.
    """

    def __init__(self, host: SentinelHost, state: SentinelState) -> None:
        self.host = host
        self.state = state
        self.links = Links(self)
        self.scripts = Scripts(self)
        self.own_prefixes: dict[bytes, None] = {}
        self.is_running = False
        self._timer: asyncio.TimerHandle | None = None
        self._recent_warnings: dict[str, int] = {}
        self._lookups: dict[asyncio.Task[None], None] = {}

    def start(self) -> None:
        """Generate an ID if there is none, emit `+monitor` for each master, and start the timer."""
        state = self.state
        self.is_running = True
        if not state.my_id:
            state.my_id = f"{self.host.random.getrandbits(160):040x}"
            self.host.flush_config()
        self.host.log.warning(f"Sentinel ID is {state.my_id}")
        if self.ensure_resolved(
            tuple(each.address.host for each in state.masters.values()), self._start_monitoring
        ):
            self._start_monitoring()

    def _start_monitoring(self) -> None:
        for master in self.state.masters.values():
            events.emit_for(self, events.WARNING, "+monitor", master, f" quorum {master.quorum}")
        self.state.previous_time = self.host.now_ms()
        self._timer = call_later(self.host.loop, _FIRST_TIMER_DELAY_S, self._run)

    def stop(self) -> None:
        """Close all connections and cancel all timers immediately."""
        self.is_running = False
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        for task in self._lookups:
            task.cancel()
        self.links.stop()

    def _run(self) -> None:
        """Run one timer iteration, send the queued commands, and schedule the next."""
        try:
            seconds = timer.run(self)
        except CrashError:
            return
        self.links.flush()
        self._timer = call_later(self.host.loop, seconds, self._run)

    def ensure_resolved(self, hosts: tuple[str, ...], callback: Callable[[], None]) -> bool:
        """Return True if all hosts are resolved; otherwise look them up and then call `callback`.

        The callback runs whether or not the lookup succeeds.
        """
        unknown = [host for host in hosts if not is_known(self.state, host)]
        if unknown:
            work = self._look_up(unknown, callback)
            task = self.host.loop.create_task(work, name="look up names of hosts")
            self._lookups[task] = None
            task.add_done_callback(self._lookups.pop)
        return not unknown

    async def _look_up(self, hosts: list[str], callback: Callable[[], None]) -> None:
        """Resolve hostnames, logging failures, and then call `callback`."""
        for host in hosts:
            try:
                await resolve(self.host.loop, self.state, host)
            except OSError:
                self.host.log.warning(f"Failed to resolve hostname '{host}'")
        callback()

    # -- SENTINEL SIMULATE-FAILURE ---------------------------------------------------------------

    def crashes_after(self, point: Literal["election", "promotion"]) -> bool:
        """Return whether SENTINEL SIMULATE-FAILURE requested a crash at this point."""
        if point == "election":
            return self.state.crash_after_election
        return self.state.crash_after_promotion

    def crash(self) -> NoReturn:
        """Simulate a crash: stop and exit immediately.

        Raises:
            CrashError: Always, so that no further work is done.
        """
        self.host.log.warning("Sentinel CRASH because of SENTINEL simulate-failure")
        self.stop()
        self.host.die(_CRASH_EXIT_CODE)
        raise CrashError

    # -- warnings --------------------------------------------------------------------------------

    def warn_rate_limited(self, message: str) -> None:
        """Log a warning, but the same message at most once per minute."""
        now, recent = self.host.now_ms(), self._recent_warnings
        if not 0 <= now - recent.get(message, -_WARNING_PERIOD_MS) < _WARNING_PERIOD_MS:
            self.host.log.warning(message)
            recent.pop(message, None)
            recent[message] = now
            if len(recent) > _MAX_RECENT_WARNINGS:
                del recent[next(iter(recent))]
