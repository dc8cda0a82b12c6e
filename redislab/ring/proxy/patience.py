"""The request timeout of a server connection, designed not to blame a healthy server.

The timeout starts when the proxy hands a request to the connection, not when the client sent it,
because parsing a large request can take longer than the timeout. When the timer fires, pending
input is read before the server is blamed. If the proxy checks late because it was busy or
suspended, it extends the deadline once, by the length of that delay. `core_timeout` in
`src/nc_core.c` of twemproxy 0.5.0 also reads first, and waits again after a suspension.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Final

from redislab.server.reading import after_reading

_CLOCK_S: Final = 1e-6  # the precision of time differences


class Patience:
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
        give_up: Callable[[], None],
    ) -> None:
        self.answered = 0
        self._loop = loop
        self._clock = clock
        self._give_up = give_up
        self._seconds = 0.0
        # Pairs of (number of the last request, time handed over). Answered entries are dropped when
        # new requests arrive, so there are never more entries than requests in flight.
        self._asked: deque[tuple[int, float]] = deque()
        self._prolonged = -1  # the entry whose deadline was extended
        self._timer: asyncio.TimerHandle | None = None

    def ask(self, waiting: int, seconds: float) -> None:
        """Record that requests were handed to the connection, and start the timer if needed.

        Args:
            waiting: The number of requests now awaiting a reply.
            seconds: The timeout.
        """
        self._seconds = seconds
        self._drop_answered()
        self._asked.append((self.answered + waiting, self._clock()))
        if self._timer is None:
            self._look_in(seconds)

    def forget(self) -> None:
        """Drop all pending requests and cancel the timer."""
        self._asked.clear()
        self._prolonged = -1
        self._stop()

    def _drop_answered(self) -> None:
        asked = self._asked
        while asked and asked[0][0] <= self.answered:
            asked.popleft()

    def _look_in(self, seconds: float) -> None:
        self._timer = self._loop.call_later(seconds, after_reading, self._loop, self._look)

    def _stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _look(self) -> None:
        """Time out if the oldest request is overdue; otherwise schedule the next check."""
        self._stop()
        self._drop_answered()
        if not self._asked:
            return
        last, since = self._asked[0]
        late = self._clock() - since - self._seconds
        if late < -_CLOCK_S:
            self._look_in(-late)
        elif self._prolonged != last:
            self._prolonged = last
            self._look_in(min(max(late, 0.0), self._seconds))
        else:
            self._give_up()
