"""The proxy's request timeout, which fails a server connection whose reply is overdue.

The timeout starts when the proxy hands a request to the connection, not when the client sent it,
because parsing a large request can take longer than the timeout. When the timer fires, pending
input is read first, in case the reply has already arrived. If the proxy checks late because it was
busy or suspended, it extends the deadline once, by the length of that delay. `core_timeout` in
`src/nc_core.c` of twemproxy 0.5.0 also reads first, and waits again after a suspension.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Final

from redislab.server.timers import after_reading

_CLOCK_RESOLUTION_S: Final = 1e-6  # the precision of time differences


class RequestTimeout:
    """The timer for the outstanding requests of one server connection.

    Args:
        loop: The proxy's event loop.
        clock: Returns the time in seconds. Unlike loop time, it advances during a loop iteration.
        on_timeout: Called when a reply is overdue.

    Attributes:
        answered: The number of replies received, which the connection increments.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        clock: Callable[[], float],
        on_timeout: Callable[[], None],
    ) -> None:
        self.answered = 0
        self._loop = loop
        self._clock = clock
        self._on_timeout = on_timeout
        self._seconds = 0.0
        # Pairs of (number of the last request, time handed over). Answered entries are dropped when
        # new requests arrive, so there are never more entries than requests in flight.
        self._pending: deque[tuple[int, float]] = deque()
        self._extended = -1  # the entry whose deadline was extended
        self._timer: asyncio.TimerHandle | None = None

    def track(self, waiting: int, seconds: float) -> None:
        """Record that requests were handed to the connection, and start the timer if needed.

        Args:
            waiting: The number of requests now awaiting a reply.
            seconds: The timeout.
        """
        self._seconds = seconds
        self._drop_answered()
        self._pending.append((self.answered + waiting, self._clock()))
        if self._timer is None:
            self._schedule_check(seconds)

    def reset(self) -> None:
        """Drop all pending requests and cancel the timer."""
        self._pending.clear()
        self._extended = -1
        self._cancel_timer()

    def _drop_answered(self) -> None:
        pending = self._pending
        while pending and pending[0][0] <= self.answered:
            pending.popleft()

    def _schedule_check(self, seconds: float) -> None:
        self._timer = self._loop.call_later(seconds, after_reading, self._loop, self._check)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _check(self) -> None:
        """Time out if the oldest request is overdue; otherwise schedule the next check."""
        self._cancel_timer()
        self._drop_answered()
        if not self._pending:
            return
        last, since = self._pending[0]
        late = self._clock() - since - self._seconds
        if late < -_CLOCK_RESOLUTION_S:
            self._schedule_check(-late)
        elif self._extended != last:
            self._extended = last
            self._schedule_check(min(max(late, 0.0), self._seconds))
        else:
            self._on_timeout()
