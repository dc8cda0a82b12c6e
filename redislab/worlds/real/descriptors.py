"""Report that this process is out of file descriptors, which would otherwise look like a fault.

A connection takes two descriptors for each hop that runs in this process: the URL's endpoint, a
relay and a node. An event loop that can't accept a connection stalls or resets it, just as the lab
does on purpose. So each hop first checks that the remaining ones have room.
"""

import asyncio
import errno
import logging
import os
from contextlib import ExitStack, suppress
from typing import Any

from redislab.wire import resp
from redislab.wire.requests import ProtocolError, RequestParser

resource: Any
try:
    import resource
except ImportError:  # Windows has no such limit
    resource = None

PER_HOP = 2
"""The descriptors for both ends of one TCP connection."""
RECOMMENDED_LIMIT = 10_240

# redis-py ignores an error in reply to these, and would only report that the connection was closed.
_HANDSHAKE = frozenset({b"CLIENT", b"HELLO"})


def has_room(count: int) -> bool:
    """Return whether this process can open so many more descriptors."""
    if not _limit():
        return True
    # Counting the open ones would miss the number that a thread holds while it blocks in `accept`.
    with ExitStack() as opened:
        try:
            for _ in range(count):
                opened.callback(os.close, os.open(os.devnull, os.O_RDONLY))
        except OSError as failure:
            return failure.errno != errno.EMFILE
    return True


def require(count: int) -> None:
    """Raise OSError with the remedy, unless this process can open so many more descriptors."""
    if not has_room(count):
        raise OSError(errno.EMFILE, _message())


def log_shortage() -> None:
    """Log the error of `require`, where there is no caller to raise it to."""
    logging.getLogger("redislab").error(_message())


def raise_limit() -> None:
    """Raise the soft limit, as Redis does. Only redislab's own programs may call this."""
    if 0 < _limit() < RECOMMENDED_LIMIT:
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        soft = RECOMMENDED_LIMIT if hard < 0 else min(RECOMMENDED_LIMIT, hard)
        with suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


class Refusal(asyncio.Protocol):
    """Answers a connection for which there is no room with an error."""

    def connection_made(self, transport: Any) -> None:
        """Log the error, because the client may be a node, or may hide it."""
        self._transport = transport
        self._parser = RequestParser()
        log_shortage()

    def data_received(self, data: bytes) -> None:
        """Reply to each command, and hang up after the first that isn't part of a handshake."""
        try:
            names = [words[0].upper() for words in self._parser.feed(data)]
        except ProtocolError:
            names = [b""]
        self._transport.write(resp.error(f"ERR {_message()}") * len(names))
        if not _HANDSHAKE.issuperset(names):
            self._transport.close()


def _message() -> str:
    return (
        f"Too many open files: the process that runs redislab is at its limit of {_limit()} file"
        " descriptors. This is not an injected fault. Close some connections, or run"
        f" `ulimit -n {max(RECOMMENDED_LIMIT, 2 * _limit())}` in the shell that starts it"
    )


def _limit() -> int:
    """Return the soft limit, or 0 if there is none."""
    soft: int = resource.getrlimit(resource.RLIMIT_NOFILE)[0] if resource else 0
    return max(soft, 0)
