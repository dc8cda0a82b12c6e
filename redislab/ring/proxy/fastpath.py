"""The proxy's routing fast path: map the raw bytes of a plain request to a server index.

A plain request, as nearly all are, has its key as the first argument and is forwarded unchanged.
Routing it needs no full parse: the command name and the key are looked up with their RESP length
prefixes still attached. The lookup tables only match strings with a correct prefix, so a hit also
validates the length. Most unpipelined requests consist of a name, a key and at most one value.
Their routes are cached by the bytes before the value, which leaves only the value's length to
check.
"""

from typing import Final

from redislab.ring.cache import CACHED_KEYS_MAX, KEY_LENGTH_MAX, KeyCache
from redislab.ring.placement import Placement
from redislab.ring.proxy.commands import COMMANDS_BY_SPELLING
from redislab.ring.proxy.requests import parse_piece
from redislab.ring.proxy.strings import (
    BULK_SEPARATOR,
    CRLF,
    LENGTH_PREFIXES,
    with_length,
    without_length,
)

# The server index for a plain request, or the arguments of a request that needs a closer look.
Route = int | list[bytes]

# Larger chunks take the slow path, because most of them are pipelines.
_CHUNK_MAX: Final = 4096
# Requests with more arguments than this take the slow path.
_ARGUMENTS_MAX: Final = 16


def _plain_names(count: int) -> frozenset[bytes]:
    """Return the length-prefixed names of the plain commands that allow `count` arguments."""
    return frozenset(
        with_length(name)
        for name, command in COMMANDS_BY_SPELLING.items()
        if command.plain and command.min_arity <= count <= command.max_arity
    )


# By a request's declared argument count: the number of parts after splitting, and the valid names.
_LAYOUT_BY_ARG_COUNT: Final = {
    b"%d" % count: (count + 1, _plain_names(count)) for count in range(2, _ARGUMENTS_MAX + 1)
}
# The fallback for `_LAYOUT_BY_ARG_COUNT`, which matches no request.
_NO_LAYOUT: Final = (0, frozenset[bytes]())


class PlainRoutes:
    """A cache of the server indexes for plain requests.

    Lookups return None for other requests, when no server is live, and with the random
    distribution. Those requests take the slow path.

    Args:
        placement: The mapping from keys to servers.
        key_max: The maximum key length in bytes.
    """

    __slots__ = ("_heads", "_key_cache", "_key_max", "_placement", "_requests")

    def __init__(self, placement: Placement, key_max: int) -> None:
        self._placement = placement
        self._key_max = key_max
        self._key_cache = KeyCache(self._server_index)
        # Whole name-and-key requests, and the heads (bytes before the value) of requests with a
        # value. They are kept apart so that a head cannot be mistaken for a complete request, or
        # vice versa.
        self._requests: dict[bytes, int] = {}
        self._heads: dict[bytes, int] = {}

    def clear(self) -> None:
        """Clear all cached routes, because the placement has changed."""
        self._key_cache.clear()
        self._requests.clear()
        self._heads.clear()

    def route_chunk(self, data: bytes) -> int | None:
        """Return the server index if a chunk of client input is one plain request, else None."""
        index = self._requests.get(data)
        if index is not None:
            return index
        head, _, value = data.rpartition(BULK_SEPARATOR)
        index = self._heads.get(head)
        if index is None:
            return self._route_uncached(data, head)
        is_whole = value.startswith(LENGTH_PREFIXES.get(len(value) - 2, ())) and value[-2:] == CRLF
        return index if is_whole else None

    def _route_uncached(self, data: bytes, head: bytes) -> int | None:
        """Route a chunk that is not in the cache, and cache the result if possible."""
        if len(data) > _CHUNK_MAX or data[-2:] != CRLF or data[:1] != b"*":
            return None
        index = self.route_piece(data[1:-2])
        if index is not None:
            if data.startswith(b"*2\r"):
                _cache_route(self._requests, data, index)
            elif data.startswith(b"*3\r"):
                _cache_route(self._heads, head, index)
        return index

    def route_piece(self, piece: bytes) -> int | None:
        """Return the server index for one piece from `split_requests`, or None if not plain."""
        parts = piece.split(BULK_SEPARATOR)
        count, names = _LAYOUT_BY_ARG_COUNT.get(parts[0], _NO_LAYOUT)
        if len(parts) != count or parts[1] not in names:
            return None
        at = 3  # a loop over a slice would take twice as long for the one value of a SET
        while at < count:
            if not parts[at].startswith(LENGTH_PREFIXES.get(len(parts[at]), ())):
                return None
            at += 1
        return self._key_cache[parts[2]]

    def route_pieces(self, pieces: list[bytes]) -> list[Route]:
        """Return the route of each piece, stopping at the first that is not a valid request."""
        routes: list[Route] = []
        for piece in pieces:
            route: Route | None = self.route_piece(piece)
            if route is None:
                route = parse_piece(piece)
                if route is None:
                    break
            routes.append(route)
        return routes

    def _server_index(self, string: bytes) -> int | None:
        """Return a length-prefixed key's server index, or None if it needs the slow path."""
        key = without_length(string)
        if key is None or len(key) > self._key_max or not self._placement.is_deterministic:
            return None
        try:
            return self._placement.find(key)
        except LookupError:
            return None


def _cache_route(cache: dict[bytes, int], request: bytes, index: int) -> None:
    """Store a route with the limits of `KeyCache`, which cannot choose what to cache."""
    if len(request) <= KEY_LENGTH_MAX:
        if len(cache) >= CACHED_KEYS_MAX:
            cache.clear()
        cache[request] = index
