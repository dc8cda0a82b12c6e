"""Benchmark workloads: redis-benchmark's default tests, and custom commands.

The requests are byte for byte those of redis-benchmark 7.0: the same keys (`key:__rand_int__`,
`mylist`, `myset`, `myhash`, `myzset`), the same payload from the same generator, and the inline
`PING`. With a key space (`-r`), every `__rand_int__` becomes a random twelve-digit number in each
request; without one it is sent literally, so all requests use one key. In cluster mode, a `{tag}`
after the key's first word is replaced by a tag that hashes to a slot of the target node.

Follows `src/redis-benchmark.c` of Redis 7.0 (`main`, `genBenchmarkRandomData`,
`randomizeClientKey`).
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

RANDOM_INT_PLACEHOLDER = b"__rand_int__"
HASH_TAG_PLACEHOLDER = b"{tag}"


@dataclass(frozen=True)
class Workload:
    """The request that a benchmark sends repeatedly.

    Attributes:
        title: Its name in the report.
        request: The bytes of one request, including placeholders.
        payload_bytes: The payload size in the report: that of a value, or of a whole custom
            command.
    """

    title: str
    request: bytes
    payload_bytes: int

    @classmethod
    def command(cls, words: Sequence[str | bytes], last: bytes | None = None) -> Workload:
        """Create a workload for a custom command; `last` is an extra argument not in the title.

        Raises:
            ValueError: If `words` is empty.
        """
        raw = [w if isinstance(w, bytes) else w.encode("utf-8", "surrogateescape") for w in words]
        if not raw:
            raise ValueError("a command must not be empty")
        title = b" ".join(raw).decode("utf-8", "replace")
        request = encode(raw if last is None else [*raw, last])
        return cls(title, request, len(request))

    def to_dict(self) -> dict[str, Any]:
        """Return JSON-compatible data that `from_dict` accepts."""
        return {
            "title": self.title,
            "request": self.request.decode("latin-1"),
            "payload_bytes": self.payload_bytes,
        }

    @classmethod
    def from_dict(cls, data: dict[str, Any]) -> Workload:
        """Build a workload from the output of `to_dict`."""
        return cls(data["title"], data["request"].encode("latin-1"), data["payload_bytes"])


@dataclass(frozen=True)
class _DefaultTest:
    """A default test: the names that select it with -t, its title, its command."""

    names: tuple[str, ...]
    title: str
    words: Callable[[bytes, bytes, bytes], list[bytes] | bytes]


def _lrange_test(length: int) -> _DefaultTest:
    return _DefaultTest(
        ("lrange", f"lrange_{length}"),
        f"LRANGE_{length} (first {length} elements)",
        lambda tag, _data, _score: [b"LRANGE", b"mylist" + tag, b"0", b"%d" % (length - 1)],
    )


# tag: ":{tag}" or nothing; data: the payload; score: a placeholder with -r, else 0.
_DEFAULTS: tuple[_DefaultTest, ...] = (
    _DefaultTest(("ping_inline", "ping"), "PING_INLINE", lambda _t, _d, _s: b"PING\r\n"),
    _DefaultTest(("ping_mbulk", "ping"), "PING_MBULK", lambda _t, _d, _s: [b"PING"]),
    _DefaultTest(
        ("set",),
        "SET",
        lambda tag, data, _s: [b"SET", b"key%b:%b" % (tag, RANDOM_INT_PLACEHOLDER), data],
    ),
    _DefaultTest(
        ("get",), "GET", lambda tag, _d, _s: [b"GET", b"key%b:%b" % (tag, RANDOM_INT_PLACEHOLDER)]
    ),
    _DefaultTest(
        ("incr",),
        "INCR",
        lambda tag, _d, _s: [b"INCR", b"counter%b:%b" % (tag, RANDOM_INT_PLACEHOLDER)],
    ),
    _DefaultTest(("lpush",), "LPUSH", lambda tag, data, _s: [b"LPUSH", b"mylist" + tag, data]),
    _DefaultTest(("rpush",), "RPUSH", lambda tag, data, _s: [b"RPUSH", b"mylist" + tag, data]),
    _DefaultTest(("lpop",), "LPOP", lambda tag, _d, _s: [b"LPOP", b"mylist" + tag]),
    _DefaultTest(("rpop",), "RPOP", lambda tag, _d, _s: [b"RPOP", b"mylist" + tag]),
    _DefaultTest(
        ("sadd",),
        "SADD",
        lambda tag, _d, _s: [b"SADD", b"myset" + tag, b"element:" + RANDOM_INT_PLACEHOLDER],
    ),
    _DefaultTest(
        ("hset",),
        "HSET",
        lambda tag, data, _s: [
            b"HSET",
            b"myhash" + tag,
            b"element:" + RANDOM_INT_PLACEHOLDER,
            data,
        ],
    ),
    _DefaultTest(("spop",), "SPOP", lambda tag, _d, _s: [b"SPOP", b"myset" + tag]),
    _DefaultTest(
        ("zadd",),
        "ZADD",
        lambda tag, _d, score: [
            b"ZADD",
            b"myzset" + tag,
            score,
            b"element:" + RANDOM_INT_PLACEHOLDER,
        ],
    ),
    _DefaultTest(("zpopmin",), "ZPOPMIN", lambda tag, _d, _s: [b"ZPOPMIN", b"myzset" + tag]),
    _DefaultTest(
        ("lrange", "lrange_100", "lrange_300", "lrange_500", "lrange_600"),
        "LPUSH (needed to benchmark LRANGE)",
        lambda tag, data, _s: [b"LPUSH", b"mylist" + tag, data],
    ),
    _lrange_test(100),
    _lrange_test(300),
    _lrange_test(500),
    _lrange_test(600),
    _DefaultTest(
        ("mset",),
        "MSET (10 keys)",
        lambda tag, data, _s: [
            b"MSET",
            *([b"key%b:%b" % (tag, RANDOM_INT_PLACEHOLDER), data] * 10),
        ],
    ),
)

# All names that -t accepts, in the order of the tests.
TESTS: tuple[str, ...] = tuple(dict.fromkeys(name for test in _DEFAULTS for name in test.names))


class Payloads:
    """redis-benchmark's deterministic payload generator, with characters from `0` to `o`."""

    def __init__(self) -> None:
        self._state = 1234

    def take(self, size: int) -> bytes:
        """Return the next `size` bytes of the sequence."""
        out = bytearray(size)
        state = self._state
        for index in range(size):
            state = (state * 1103515245 + 12345) & 0xFFFFFFFF
            out[index] = 48 + ((state >> 16) & 63)
        self._state = state
        return bytes(out)


def default_tests(
    names: Iterable[str] | None,
    payload: bytes,
    *,
    random_keys: bool = False,
    cluster: bool = False,
) -> Iterator[Workload]:
    """Yield the selected default tests, in redis-benchmark's order.

    Args:
        names: The names from -t, case-insensitive; None selects all. Unknown names are ignored.
        payload: The value for the tests that write.
        random_keys: Whether a key space is set, which also randomizes ZADD's scores.
        cluster: Whether keys include a `{tag}`.
    """
    chosen = None if names is None else {name.lower() for name in names}
    tag = b":" + HASH_TAG_PLACEHOLDER if cluster else b""
    score = RANDOM_INT_PLACEHOLDER if random_keys else b"0"
    for test in _DEFAULTS:
        if chosen is not None and chosen.isdisjoint(test.names):
            continue
        words = test.words(tag, payload, score)
        request = words if isinstance(words, bytes) else encode(words)
        yield Workload(test.title, request, len(payload))


def encode(words: Sequence[bytes]) -> bytes:
    """Encode a command as a RESP array of bulk strings."""
    parts = [b"*%d\r\n" % len(words)]
    parts += [b"$%d\r\n%b\r\n" % (len(word), word) for word in words]
    return b"".join(parts)


def new_random(seed: int) -> Random:
    """Return the random number generator for one run's keys."""
    return Random(f"keys {seed}")


class RequestMaker:
    """Builds the bytes of request batches.

    Args:
        request: One request, including placeholders.
        keyspace: The number of distinct random numbers; None sends placeholders literally.
        random: The random number generator.
        tag: The five-byte replacement for `{tag}`; None sends it literally.
    """

    def __init__(
        self, request: bytes, keyspace: int | None, random: Random, tag: bytes | None = None
    ) -> None:
        self._request = request if tag is None else request.replace(HASH_TAG_PLACEHOLDER, tag)
        self._placeholders = 0 if keyspace is None else self._request.count(RANDOM_INT_PLACEHOLDER)
        self._keyspace = keyspace or 0
        self._random = random.random
        self._batches: dict[int, bytes] = {}

    @property
    def constant(self) -> bool:
        """Whether every batch of one size has the same bytes."""
        return not self._placeholders

    def batch(self, size: int) -> bytes:
        """Return the bytes of `size` requests, with new random numbers."""
        template = self._batches.get(size)
        if template is None:
            template = self._batches[size] = self._template(size)
        if not self._placeholders:
            return template
        random, keyspace = self._random, self._keyspace
        numbers = [int(random() * keyspace) for _ in range(self._placeholders * size)]
        return template % tuple(numbers)

    def _template(self, size: int) -> bytes:
        """Return `size` requests, with a %-format field for each random number."""
        if not self._placeholders:
            return self._request * size
        return self._request.replace(b"%", b"%%").replace(RANDOM_INT_PLACEHOLDER, b"%012d") * size
