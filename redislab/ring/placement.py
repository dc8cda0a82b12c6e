"""Key placement: find the server of a pool that nutcracker would send a key to.

The key, or its part between the two `hash_tag` characters, is hashed (`hashes.py`) and looked up
(`distributions.py`) among the live servers. The table is rebuilt when a server is ejected or
returns. Results for frequent keys are cached (`cache.py`), so the request path usually needs only a
cache lookup. Follows `server_pool_idx` and `server_pool_hash` in `src/nc_server.c` of twemproxy
0.5.0.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from random import Random

from redislab.ring.cache import KeyCache
from redislab.ring.distributions import (
    DEFAULT_DISTRIBUTION,
    DISTRIBUTIONS,
    Continuum,
    Slots,
    ketama_counts,
    points_of,
)
from redislab.ring.hashes import DEFAULT_HASH, Hash, get_hash_function
from redislab.ring.servers import Server, sort_servers
from redislab.ring.vectors import hashes_of

HASH_TAG_LENGTH = 2


@dataclass(frozen=True, slots=True)
class Explanation:
    """The steps by which a key was placed on a server.

    Attributes:
        key: The key.
        hashed: The part that is hashed: the whole key unless it contains a hash tag.
        value: The hash, below 2**32. None if nothing is hashed, because the pool has one server or
            the distribution is random.
        point: The position on the circle (ketama) or the slot (modula). None if nothing is hashed.
        index: The server's index in `Placement.servers`.
        server: The server.
    """

    key: bytes
    hashed: bytes
    value: int | None
    point: int | None
    index: int
    server: Server


class Placement:
    """The mapping from keys to the servers of a pool.

    Args:
        servers: The pool's servers, in any order.
        hash: The name of a hash function in `redislab.ring.HASHES`.
        distribution: "ketama", "modula" or "random".
        hash_tag: Two delimiter characters, or empty. If a key has a nonempty part between the first
            and the second, only that part is hashed.
        random: The random number generator for the "random" distribution.

    Attributes:
        servers: The servers in nutcracker's order.
        live: The sorted indexes of the servers that currently receive keys.
        index_of: A function from a key (bytes) to its server's index, which raises LookupError if
            no server is live. It remains the same object for the life of the placement.
        hash_name: The name of the hash function.
        distribution: "ketama", "modula" or "random".
        hash_tag: The two delimiters of the hashed part of a key; empty if whole keys are hashed.

    Raises:
        ValueError: The hash or distribution is unknown, the hash tag has the wrong length, there
            are no servers, or the "random" distribution was chosen without `random`.
    """

    __slots__ = (
        "_cache",
        "_hash",
        "_random",
        "_table",
        "_tag_close",
        "_tag_open",
        "distribution",
        "hash_name",
        "hash_tag",
        "index_of",
        "live",
        "servers",
    )
    index_of: Callable[[bytes], int]

    def __init__(
        self,
        servers: Sequence[Server],
        *,
        hash: str = DEFAULT_HASH,  # noqa: A002 - the name in nutcracker.yml
        distribution: str = DEFAULT_DISTRIBUTION,
        hash_tag: str = "",
        random: Random | None = None,
    ) -> None:
        if not servers:
            raise ValueError("a pool needs at least one server")
        if distribution not in DISTRIBUTIONS:
            known = ", ".join(DISTRIBUTIONS)
            raise ValueError(f"{distribution!r} is not a valid distribution; choose from {known}")
        tag = hash_tag.encode()
        if tag and len(tag) != HASH_TAG_LENGTH:
            raise ValueError("a hash tag must be two characters")
        if distribution == "random" and random is None:
            raise ValueError("the random distribution needs a random number generator")
        self.servers = sort_servers(servers)
        self.live: tuple[int, ...] = ()
        self.hash_name = hash
        self.distribution = distribution
        self.hash_tag = hash_tag
        self._hash: Hash = get_hash_function(hash)
        self._tag_open, self._tag_close = tag[:1], tag[1:]
        self._random = random
        self._table: Continuum | Slots | None = None
        self._cache = KeyCache(self.find)
        self.index_of = (
            self._cache.__getitem__ if self.is_deterministic else self._random_live_server_index
        )
        self.rebuild(range(len(self.servers)))

    def __repr__(self) -> str:
        count = f"{len(self.live)} of {len(self.servers)} servers"
        return f"<Placement of {count}, {self.distribution}, {self.hash_name}>"

    @property
    def is_deterministic(self) -> bool:
        """Whether a key always maps to the same server while the same servers are live."""
        return self.distribution != "random" or len(self.servers) == 1

    def owner(self, key: bytes) -> Server:
        """Return the server for a key; raise LookupError if no server is live."""
        return self.servers[self.index_of(key)]

    def find(self, key: bytes) -> int:
        """Return a key's server index, bypassing the cache. Requires `is_deterministic`."""
        if self._table is None:
            if not self.live:
                raise LookupError("the pool has no live servers")
            return 0
        if self._tag_open:
            key = self.hashed_part(key)
        # twemproxy gives an empty key the hash 0, whatever the hash function.
        return self._table.owner(self._hash(key) if key else 0)

    def indexes_of(self, keys: Sequence[bytes]) -> Sequence[int]:
        """Return the server indexes of many keys, as a numpy array or else a list.

        Raises:
            LookupError: No server is live.
        """
        if self._table is None:
            return [self.index_of(key) for key in keys]
        parts = [self.hashed_part(key) for key in keys] if self._tag_open else keys
        return self._table.owners_of(hashes_of(self.hash_name, parts))

    def rebuild(self, live: Collection[int]) -> None:
        """Rebuild the table for the servers with the given indexes, which may be none."""
        self.live = tuple(sorted(set(live)))
        self._cache.clear()
        weights = [self.servers[index].weight for index in self.live]
        if not self.live or len(self.servers) == 1 or self.distribution == "random":
            self._table = None
        elif self.distribution == "modula":
            self._table = Slots(zip(self.live, weights, strict=True))
        else:
            self._table = Continuum(
                (index, points_of(self.servers[index].label, count))
                for index, count in zip(self.live, ketama_counts(weights), strict=True)
            )

    def hashed_part(self, key: bytes) -> bytes:
        """Return the part of a key to hash: the content of its hash tag, or the whole key."""
        if self._tag_open:
            begin = key.find(self._tag_open)
            if begin >= 0:
                end = key.find(self._tag_close, begin + 1)
                if end > begin + 1:
                    return key[begin + 1 : end]
        return key

    def explain(self, key: bytes) -> Explanation:
        """Explain how a key is placed; raise LookupError if no server is live."""
        index = self.index_of(key)
        part = self.hashed_part(key)
        value = point = None
        if self._table is not None:
            value = self._hash(part) if part else 0
            point = self._table.point(value)
        return Explanation(key, part, value, point, index, self.servers[index])

    def _random_live_server_index(self, key: bytes) -> int:
        if not self.live:
            raise LookupError("the pool has no live servers")
        assert self._random is not None
        return self._random.choice(self.live)
