"""The base class of the benchmark's closed and open loops: clients, errors and statistics.

A broken connection ends the run, as in redis-benchmark. With `stop_on_error=False` it counts as an
error and is reopened, which lets a lesson keep a load running through a failover.
"""

import heapq
import socket
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Iterator
from time import perf_counter_ns

from redislab.benchmark.connection import (
    NOT_READY_ERRORS,
    connect,
    connect_error_message,
    receiver,
)
from redislab.benchmark.histogram import Histogram
from redislab.benchmark.poller import IN, OUT, Poller
from redislab.benchmark.replies import ReplyMatcher
from redislab.benchmark.results import Result, Window
from redislab.benchmark.settings import ConnectError, Node, ReplyError, Settings, error_kind
from redislab.benchmark.workload import RequestMaker, new_random

NS_PER_SECOND = 1_000_000_000  # in the clock's unit, nanoseconds
# An integer that stands for infinity in times and deadlines.
NEVER = 1 << 62
RECONNECT_DELAY = NS_PER_SECOND // 20
RECONNECT_TIMEOUT_S = 0.5
# The minimum time between two fetches of a cluster's masters.
REFRESH_INTERVAL = NS_PER_SECOND // 2
WINDOW_HISTOGRAM_DIGITS = 2
TOPOLOGY_ERRORS = ("MOVED", "ASK", "CLUSTERDOWN")

# Cluster mode: called with the error from a node that has lost a slot; returns the current masters.
Refresh = Callable[[str], tuple[Node, ...]]


class Client:
    """A benchmark connection and the state of its current batch."""

    __slots__ = (
        "connecting",
        "due",
        "index",
        "maker",
        "matcher",
        "node",
        "receive",
        "send",
        "sock",
        "start",
        "unsent",
    )

    def __init__(
        self,
        index: int,
        node: Node,
        sock: socket.socket,
        maker: RequestMaker,
        matcher: ReplyMatcher,
    ) -> None:
        self.index = index
        self.node = node
        self.maker = maker
        self.matcher = matcher
        self.start = 0  # when the batch was sent; 0 if none is in flight
        self.due: list[int] = []  # open loop: the due time of each request in the batch
        self.unsent = b""
        self.connecting = False
        self.set_socket(sock)

    def set_socket(self, sock: socket.socket) -> None:
        """Switch to a new socket."""
        self.sock = sock
        self.send = sock.send
        self.receive = receiver(sock)


class LoadLoop(ABC):
    """The base class of the closed and open loops: clients, errors, windows and the result."""

    def __init__(
        self,
        settings: Settings,
        on_window: Callable[[Window], None] | None,
        refresh: Refresh | None,
        control: int | None,
    ) -> None:
        self.settings = settings
        self._on_window = on_window
        self._refresh = refresh
        self._control = control
        self._poller = Poller()
        self._random = new_random(settings.seed)
        self._clients: dict[int, Client] = {}  # by descriptor
        self._lost_clients: list[tuple[int, int, Client]] = []  # a heap by reconnect time
        self._matchers: dict[int, ReplyMatcher] = {}
        self._stopping = False
        self._topology_error: str | None = None
        self._refreshed = -NEVER
        self._errors: dict[str, int] = {}
        self._window_errors: dict[str, int] = {}
        self._windows: list[Window] = []
        self._counts: defaultdict[int, int] = defaultdict(int)  # latencies of this window
        self._total: dict[int, int] = {}  # latencies of the windows before it
        self._finished = 0
        self._window_finished = 0
        self._waiting = 0
        self._unanswered = 0
        self._begin = self._window_begin = self._window_end = 0

    def run(self) -> Result:
        """Connect, send, measure, disconnect."""
        try:
            for index in range(self.settings.clients):
                self._register(self._new_client(index))
            if self._control is not None:
                self._poller.register(self._control, IN)
            self._begin = self._window_begin = perf_counter_ns()
            self._window_end = self._begin + int(self.settings.window_s * NS_PER_SECOND)
            self._loop()
            return self._result()
        finally:
            for client in self._clients.values():
                client.sock.close()
            self._poller.close()

    @abstractmethod
    def _loop(self) -> None:
        """Send and receive until the run ends."""

    # -- clients ----------------------------------------------------------------------------------

    def _new_client(self, index: int) -> Client:
        node = self.settings.targets[index % len(self.settings.targets)]
        sock = connect(self.settings, node)
        return Client(index, node, sock, self._request_maker(node), self._matcher_for(1))

    def _request_maker(self, node: Node) -> RequestMaker:
        tag = None if node.tag is None else node.tag.encode()
        request = self.settings.workload.request
        return RequestMaker(request, self.settings.keyspace, self._random, tag)

    def _matcher_for(self, replies: int) -> ReplyMatcher:
        """Return the shared matcher for batches with this many replies."""
        matcher = self._matchers.get(replies)
        if matcher is None:
            matcher = self._matchers[replies] = ReplyMatcher(replies, self._on_error_reply)
        return matcher

    def _register(self, client: Client, events: int = IN) -> None:
        """Start polling a client's socket."""
        descriptor = client.sock.fileno()
        self._clients[descriptor] = client
        self._poller.register(descriptor, events)

    def _drop(self, client: Client) -> None:
        """Stop polling a client's socket, discard its partial replies, and close it."""
        descriptor = client.sock.fileno()
        client.matcher.forget(descriptor)
        self._poller.unregister(descriptor)
        del self._clients[descriptor]
        client.sock.close()

    def _send(self, client: Client, request: bytes) -> None:
        """Send as much as possible, and the rest when the socket becomes writable."""
        try:
            sent = client.send(request)
        except NOT_READY_ERRORS:
            sent = 0
        except OSError:
            return  # the next read reports the connection's error
        if sent != len(request):
            client.unsent = request[sent:]
            self._poller.modify(client.sock.fileno(), IN | OUT)

    def _handle_failed_read(self, client: Client, error: OSError | None) -> None:
        """Handle a read without data: the socket is writable, or lost (None means EOF)."""
        if not isinstance(error, NOT_READY_ERRORS):
            self._handle_disconnect(client, error)
            return
        rest, client.unsent = client.unsent, b""
        if client.connecting:
            client.connecting = False
            client.start = perf_counter_ns()
        if rest:
            self._poller.modify(client.sock.fileno(), IN)
            self._send(client, rest)

    def _handle_disconnect(self, client: Client, error: OSError | None) -> None:
        """End the run on a broken connection, or count an error and schedule a reconnect."""
        refused = isinstance(error, ConnectionRefusedError | TimeoutError)
        if self.settings.stop_on_error or not self.settings.reconnect:
            if refused and error is not None:
                raise ConnectError(connect_error_message(self.settings, client.node, error))
            reason = "Server closed the connection" if error is None else error.strerror
            raise ConnectError(f"Error: {reason}")
        self._count_error("connection refused" if refused else "connection lost")
        self._close_and_retry(client)

    def _close_and_retry(self, client: Client) -> None:
        """Close a connection, and schedule it for `_reconnect_due`."""
        self._abandon_requests(client)
        self._drop(client)
        self._retry_later(client)

    @abstractmethod
    def _abandon_requests(self, client: Client) -> None:
        """Account for a client's requests that will never be answered."""

    def _retry_later(self, client: Client) -> None:
        client.unsent = b""
        client.start = 0
        client.connecting = False
        retry_at = perf_counter_ns() + RECONNECT_DELAY
        heapq.heappush(self._lost_clients, (retry_at, client.index, client))

    def _reconnect_due(self, now: int) -> Iterator[Client]:
        """Reconnect the lost clients that are due, and yield those that succeed."""
        while self._lost_clients and self._lost_clients[0][0] <= now:
            client = heapq.heappop(self._lost_clients)[2]
            try:
                client.set_socket(connect(self.settings, client.node, RECONNECT_TIMEOUT_S))
            except ConnectError:
                self._count_error("connection refused")
                self._retry_later(client)
            except ReplyError as error:
                self._count_error(error_kind(str(error).removeprefix("Error from server: ")))
                self._retry_later(client)
            else:
                self._register(client)
                yield client

    # -- errors -----------------------------------------------------------------------------------

    def _on_error_reply(self, text: str) -> None:
        if self._refresh is not None and text.startswith(TOPOLOGY_ERRORS):
            self._topology_error = text
        elif self.settings.stop_on_error:
            raise ReplyError(f"Error from server: {text}")
        self._count_error(error_kind(text))

    def _count_error(self, kind: str) -> None:
        self._window_errors[kind] = self._window_errors.get(kind, 0) + 1

    def _follow_topology(self, now: int) -> None:
        """Cluster mode: after a slot has moved, fetch the masters and reassign the clients."""
        error, self._topology_error = self._topology_error, None
        if error is None or self._refresh is None or now - self._refreshed < REFRESH_INTERVAL:
            return
        self._refreshed = now
        nodes = self._refresh(error)
        if not nodes:
            return
        by_address = {(node.host, node.port): node for node in nodes}
        for client in list(self._clients.values()):
            node = by_address.get((client.node.host, client.node.port))
            if node is None:  # it is no longer a master, or has no slots
                node = nodes[client.index % len(nodes)]
                self._close_and_retry(client)
            client.node, client.maker = node, self._request_maker(node)

    # -- windows and the result -------------------------------------------------------------------

    def _deadline(self) -> int:
        """Return the end of the run in nanoseconds, or `NEVER` if it has no time limit."""
        seconds = self.settings.duration_s
        return NEVER if seconds is None else self._begin + int(seconds * NS_PER_SECOND)

    def _end_window(self, now: int) -> None:
        """Close the current window, report it, and start the next."""
        counts, total = self._counts, self._total
        window = Window(
            start_s=(self._window_begin - self._begin) / NS_PER_SECOND,
            duration_s=(now - self._window_begin) / NS_PER_SECOND,
            requests=self._finished - self._window_finished,
            histogram=Histogram.from_counts(counts, WINDOW_HISTOGRAM_DIGITS),
            errors=self._window_errors,
            waiting=self._waiting,
        )
        for latency, number in counts.items():
            total[latency] = total.get(latency, 0) + number
        for kind, number in self._window_errors.items():
            self._errors[kind] = self._errors.get(kind, 0) + number
        counts.clear()
        self._window_errors = {}
        self._window_finished = self._finished
        self._window_begin = now
        length = int(self.settings.window_s * NS_PER_SECOND)
        self._window_end += max(1, (now - self._window_end) // length + 1) * length
        self._windows.append(window)
        if self._on_window is not None:
            self._on_window(window)

    def _result(self) -> Result:
        """Close the last window, and build the result of the run."""
        now = perf_counter_ns()
        if self._finished > self._window_finished or self._window_errors or not self._windows:
            self._end_window(now)
        return Result(
            settings=self.settings,
            requests=self._finished,
            duration_s=(now - self._begin) / NS_PER_SECOND,
            histogram=Histogram.from_counts(self._total, self.settings.digits),
            windows=tuple(self._windows),
            errors=self._errors,
            unanswered=self._unanswered,
        )
