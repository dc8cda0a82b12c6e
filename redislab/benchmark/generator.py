"""The load generator: many connections on one epoll, in one thread.

There are two loops. The **closed** loop is redis-benchmark's: each of N clients sends a batch,
waits for its replies, and sends the next. When the server stalls, the clients stall too, so the
requests that *would* have arrived are never sent or measured; this is called coordinated omission.
The **open** loop sends requests at a fixed rate regardless of the server, and measures each latency
from the request's due time, so a stall shows in every request that it delayed.

Per-reply work runs some hundred thousand times a second, so an iteration of the closed loop is only
a recv, a comparison, a count and a send. A latency runs from just before the send to just before
the recv that completes the batch, in whole microseconds; all replies of a batch share it.

Follows `src/redis-benchmark.c` of Redis 7.0 (`readHandler`, `writeHandler`, `clientDone`).
"""

from collections import deque
from collections.abc import Callable
from time import perf_counter_ns

from redislab.benchmark.arrivals import arrivals
from redislab.benchmark.clients import Client, LoadLoop, Refresh
from redislab.benchmark.connection import RECEIVE_BYTES, begin_connect
from redislab.benchmark.poller import IN, OUT
from redislab.benchmark.replies import DIGITS
from redislab.benchmark.results import Result, Window
from redislab.benchmark.settings import ConnectError, Settings, build_handshake

NS_PER_SECOND = 1_000_000_000  # in the clock's unit, nanoseconds
# An integer that stands for infinity, such as an unlimited number of requests.
NEVER = 1 << 62
# How long the open loop waits for in-flight replies after its deadline.
DRAIN_TIMEOUT_NS = 5 * NS_PER_SECOND
# A placeholder for the expected bytes before the first reply; no server sends it.
_NO_EXPECTED_REPLY = b"\0nothing yet"


def generate(
    settings: Settings,
    on_window: Callable[[Window], None] | None = None,
    *,
    refresh: Refresh | None = None,
    control: int | None = None,
) -> Result:
    """Run the load in the current thread until it finishes.

    Args:
        settings: The settings of the run.
        on_window: Called with each window as it ends.
        refresh: For cluster mode; see `Refresh`.
        control: A file descriptor that becomes readable when the run should stop.

    Raises:
        ConnectError: If the server is unreachable, or disconnects under `stop_on_error`.
        ReplyError: On an error reply under `stop_on_error`.
        BenchmarkError: If a reply is not valid RESP.
    """
    loop: type[LoadLoop] = _ClosedLoop if settings.rate is None else _OpenLoop
    return loop(settings, on_window, refresh, control).run()


class _ClosedLoop(LoadLoop):
    """The closed loop: each client sends its next batch after the replies to the previous one."""

    _left = 0  # requests that are still to be sent

    def _loop(self) -> None:
        """Read replies and send each client's next batch until the run ends."""
        settings, clients, counts = self.settings, self._clients, self._counts
        batch, clock, poll = settings.pipeline, perf_counter_ns, self._poller.poll
        target = self._left = settings.requests or NEVER
        deadline = self._deadline()
        # Without keepalive, every batch includes the handshake.
        hello = 0 if settings.keepalive else build_handshake(settings).replies
        matcher = self._matcher_for(batch + hello)
        # EOF reads as b"", which must not match the expected reply.
        expected, skeleton, partial = (
            matcher.expected or _NO_EXPECTED_REPLY,
            matcher.skeleton,
            matcher.partial,
        )
        for client in list(clients.values()):
            client.matcher = matcher
            self._send_next_batch(client)
        while self._finished < target and not self._stopping:
            now = clock()
            for descriptor, _ in poll((min(self._window_end, deadline) - now) / NS_PER_SECOND):
                now = clock()
                if descriptor not in clients:  # it was just closed, or is the control descriptor
                    self._stopping = self._stopping or descriptor == self._control
                    continue
                client = clients[descriptor]
                try:
                    data = client.receive(RECEIVE_BYTES)
                except OSError as error:
                    self._handle_failed_read(client, error)
                    continue
                if (
                    data == expected or (skeleton and data.translate(None, DIGITS) == skeleton)
                ) and descriptor not in partial:
                    pass  # the same as the last batch, which is the common case
                elif not data:
                    self._handle_failed_read(client, None)
                    continue
                elif matcher.feed(descriptor, data):
                    expected, skeleton = matcher.expected or _NO_EXPECTED_REPLY, matcher.skeleton
                else:
                    continue
                counts[(now - client.start) // 1000] += batch
                self._finished += batch
                self._send_next_batch(client)
            if now >= self._window_end:
                self._end_window(now)
            if now >= deadline:
                break
            if self._topology_error or self._lost_clients:
                self._follow_topology(now)
                for client in self._reconnect_due(now):
                    self._send_next_batch(client)

    def _send_next_batch(self, client: Client) -> None:
        """Send the next batch, if there is one left."""
        if self._left <= 0:
            client.start = 0
            return
        batch = self.settings.pipeline
        self._left -= batch
        request = client.maker.batch(batch)
        if self.settings.keepalive:
            client.start = perf_counter_ns()
            self._send(client, request)
        else:
            self._send_on_new_connection(client, request)

    def _send_on_new_connection(self, client: Client, request: bytes) -> None:
        """Send on a new connection; the latency is measured from when it is connected."""
        self._drop(client)
        client.start = perf_counter_ns()
        try:
            client.set_socket(begin_connect(self.settings, client.node))
        except ConnectError:
            if self.settings.stop_on_error or not self.settings.reconnect:
                raise
            self._count_error("connection refused")
            self._abandon_requests(client)
            self._retry_later(client)
            return
        client.connecting = True
        client.unsent = build_handshake(self.settings).data + request
        self._register(client, IN | OUT)

    def _abandon_requests(self, client: Client) -> None:
        if client.start:
            self._left += self.settings.pipeline


class _OpenLoop(LoadLoop):
    """The open loop: requests come due on a schedule, and an idle client sends up to a batch."""

    def __init__(
        self,
        settings: Settings,
        on_window: Callable[[Window], None] | None,
        refresh: Refresh | None,
        control: int | None,
    ) -> None:
        super().__init__(settings, on_window, refresh, control)
        self._due: deque[int] = deque()  # the due times of the requests not yet sent
        self._idle: deque[Client] = deque()
        self._arrivals = arrivals(settings)
        self._left = settings.requests or NEVER  # requests that are not yet due
        self._next_due = NEVER
        self._in_flight = 0

    def _loop(self) -> None:
        """Send requests as they come due and read replies until the run ends."""
        clock, wait = perf_counter_ns, self._poller.wait
        deadline = self._deadline()
        self._idle.extend(self._clients.values())
        self._next_due = self._begin + next(self._arrivals)
        while True:
            now = clock()
            if now >= deadline or self._stopping:
                self._stop_arrivals()
            while self._next_due <= now:
                self._due.append(self._next_due)
                self._left -= 1
                self._next_due = self._begin + next(self._arrivals) if self._left else NEVER
            while self._due and self._idle:
                self._send_due(self._idle.popleft())
            if self._next_due == NEVER and not self._due and not self._in_flight:
                break
            if now >= deadline + DRAIN_TIMEOUT_NS or self._stopping:
                self._unanswered += self._in_flight
                break
            self._waiting = len(self._due)
            if now >= self._window_end:
                self._end_window(now)
            until = min(self._next_due, self._window_end)
            if now < deadline:
                until = min(until, deadline)
            for descriptor, _ in wait((until - now) / NS_PER_SECOND):
                self._on_ready(descriptor)
            if self._topology_error or self._lost_clients:
                self._follow_topology(now)
                self._idle.extend(self._reconnect_due(now))

    def _send_due(self, client: Client) -> None:
        """Send the due requests, up to one batch."""
        size = min(self.settings.pipeline, len(self._due))
        client.due = [self._due.popleft() for _ in range(size)]
        client.matcher = self._matcher_for(size)
        client.start = perf_counter_ns()
        self._in_flight += size
        self._send(client, client.maker.batch(size))

    def _on_ready(self, descriptor: int) -> None:
        """Read available data; on a complete batch, record its latencies and free the client."""
        now = perf_counter_ns()
        client = self._clients.get(descriptor)
        if client is None:
            self._stopping = self._stopping or descriptor == self._control
            return
        try:
            data = client.receive(RECEIVE_BYTES)
        except OSError as error:
            self._handle_failed_read(client, error)
            return
        if not data:
            self._handle_failed_read(client, None)
        elif client.matcher.feed(descriptor, data):
            for due in client.due:
                self._counts[(now - due) // 1000] += 1
            self._finished += len(client.due)
            self._in_flight -= len(client.due)
            client.due = []
            client.start = 0
            self._idle.append(client)

    def _stop_arrivals(self) -> None:
        """Stop new arrivals at the deadline, and count unsent requests as unanswered."""
        self._next_due = NEVER
        self._unanswered += len(self._due)
        self._due.clear()

    def _abandon_requests(self, client: Client) -> None:
        self._unanswered += len(client.due)
        self._in_flight -= len(client.due)
        client.due = []
        if not client.start:
            self._idle.remove(client)
