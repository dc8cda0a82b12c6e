"""Socket polling for the load generator: epoll on Linux, select on Windows, poll elsewhere.

Python rounds epoll's timeout up to whole milliseconds, which is too coarse for a request that is
due in 80 µs. But an epoll descriptor can itself be waited for, so `wait` blocks in select, which
has microsecond timeouts, and uses epoll only to list the ready sockets. Where poll is used (macOS,
for example), timeouts are rounded up to whole milliseconds.
"""

import select
import sys

IN, OUT = 1, 4  # EPOLLIN and POLLIN, EPOLLOUT and POLLOUT: the same numbers


class Poller:
    """A level-triggered poller of file descriptors."""

    def __init__(self) -> None:
        if sys.platform == "linux":
            self._epoll = select.epoll()
            self.register, self.modify = self._epoll.register, self._epoll.modify
            self.unregister = self._epoll.unregister
        else:
            self._poll = select.poll() if hasattr(select, "poll") else _Select()
            self.register, self.modify = self._poll.register, self._poll.modify
            self.unregister = self._poll.unregister

    def wait(self, seconds: float) -> list[tuple[int, int]]:
        """Wait up to `seconds`, and return the ready (descriptor, events) pairs."""
        if sys.platform != "linux":
            return self._poll.poll(max(0.0, seconds * 1000.0))
        if seconds > 0:
            select.select([self._epoll], (), (), seconds)
        return self._epoll.poll(0)

    def poll(self, seconds: float) -> list[tuple[int, int]]:
        """Like `wait`, in one system call, with the timeout rounded up to milliseconds."""
        if sys.platform != "linux":
            return self._poll.poll(max(0.0, seconds * 1000.0))
        return self._epoll.poll(max(0.0, seconds))

    def close(self) -> None:
        """Close the epoll descriptor."""
        if sys.platform == "linux":
            self._epoll.close()


class _Select:
    """The `select.poll` interface on top of select, for Windows."""

    def __init__(self) -> None:
        self._events: dict[int, int] = {}

    def register(self, descriptor: int, events: int) -> None:
        """Register a socket, or change the events to wait for."""
        self._events[descriptor] = events

    modify = register

    def unregister(self, descriptor: int) -> None:
        """Unregister a socket."""
        del self._events[descriptor]

    def poll(self, milliseconds: float) -> list[tuple[int, int]]:
        """Return the ready (descriptor, events) pairs."""
        readers = [each for each, events in self._events.items() if events & IN]
        writers = [each for each, events in self._events.items() if events & OUT]
        # Windows reports a refused connection in the exception set, not as writable.
        found = select.select(readers, writers, writers, milliseconds / 1000.0)
        ready = dict.fromkeys(found[0], IN)
        for descriptor in (*found[1], *found[2]):
            ready[descriptor] = ready.get(descriptor, 0) | OUT
        return list(ready.items())
