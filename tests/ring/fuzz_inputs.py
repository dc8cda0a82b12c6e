"""Generate and shrink random proxy input: requests of all kinds, garbage, arbitrary splits.

`fuzz_requests.py` sends this input to nutcracker and to our proxy, and uses the shrinking functions
here to minimize an input that shows a difference.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise
from random import Random

from redislab.ring.proxy.commands import COMMANDS, UNLIMITED_ARITY, Command
from redislab.server.command_specs import COMMANDS as FACTS
from tests.ring.proxy.proxies import request

# The pool variants by name, with their directives. md5 spreads short keys over all servers.
POOL_VARIANTS = {
    "plain": "hash: md5",
    "with tags": 'hash: md5\nhash_tag: "{}"',
    "with a password": "hash: md5\nredis_auth: secret",
}
SUPPORTED_COMMANDS = sorted(COMMANDS)
MULTI_KEY_COMMANDS = [name for name in SUPPORTED_COMMANDS if COMMANDS[name].step]
UNSUPPORTED_COMMANDS = sorted(name for name in FACTS if b"|" not in name and name not in COMMANDS)
# The data size of nutcracker's input buffers (mbufs). It rejects a key that fills one.
MBUF_DATA_SIZE = 16336
BOUNDARY_SIZES = (
    100,
    512,
    4096,
    MBUF_DATA_SIZE - 2,
    MBUF_DATA_SIZE - 1,
    MBUF_DATA_SIZE,
    MBUF_DATA_SIZE + 1,
    40000,
    70000,
)
# Arguments that look like protocol syntax or hash tag delimiters.
TRICKY_WORDS = (
    *(b"", b"*", b"*1", b"$", b"$3", b"=", b"\r\n", b"\r", b"\n", b"\0"),
    *(b"*1\r\n$4\r\nPING\r\n", b"{a}b", b"{}b", b"{b", b"}{a}"),
)
MALFORMED_INPUTS = (
    *(b"PING\r\n", b"GET a\r\n", b"\r\n", b"\n", b"\0", b"+OK\r\n", b"$4\r\nPING\r\n"),
    *(b"*0\r\n", b"*-1\r\n", b"*1\r\n", b"*1\r\n$-1\r\n", b"*1\r\n$0\r\n\r\n"),
    *(b"*2\r\n$3\r\nGET\r\n" + word for word in (b"$-1\r\n", b":1\r\n", b"*1\r\n$1\r\na\r\n")),
)
# If a request contains one of these words, the fake server sends the matching canned reply.
NULL_REPLY = b"$-1\r\n"
CANNED_REPLIES = {
    b"say null": NULL_REPLY,
    b"say nulls": b"*-1\r\n",
    b"say none": b"*0\r\n",
    b"say empty": b"$0\r\n\r\n",
    b"say status": b"+\r\n",
    b"say number": b":-12\r\n",
    b"say nested": b"*2\r\n$1\r\n0\r\n*3\r\n:1\r\n$-1\r\n+OK\r\n",
    b"say deep": b"*2\r\n*1\r\n*2\r\n:1\r\n-ERR a\r\n$2\r\n\r\n\r\n",
    b"say error": b"-WRONGTYPE of a kind\r\n",
    b"say short": b"-ERR\r\n",
    b"say loading": b"-LOADING it\r\n",
}
# This prefix plus a number makes the fake server pad its reply by that many bytes.
PADDING_PREFIX = b"long "


@dataclass(frozen=True)
class Part:
    """One part of a client's input: a request or raw bytes.

    Attributes:
        words: The request's arguments, or empty for raw bytes.
        raw: The raw bytes.
        cuts: The offsets within this part at which a write ends.
    """

    words: tuple[bytes, ...] = ()
    raw: bytes = b""
    cuts: tuple[int, ...] = ()

    @property
    def data(self) -> bytes:
        """The bytes on the wire."""
        return request(*self.words) if self.words else self.raw


@dataclass(frozen=True)
class Input:
    """The complete input of one client.

    Attributes:
        pool: The name of the pool variant to connect to.
        parts: The parts to send.
        sends_eof: Whether the client half-closes the connection at the end.
    """

    pool: str
    parts: tuple[Part, ...]
    sends_eof: bool = False

    @property
    def data(self) -> bytes:
        """All bytes that the client sends."""
        return b"".join(part.data for part in self.parts)

    @property
    def pieces(self) -> list[bytes]:
        """The bytes, split into separate writes."""
        data = self.data
        cuts = {0, len(data)}
        begin = 0
        for part in self.parts:
            cuts.update(begin + cut for cut in part.cuts if cut <= len(part.data))
            begin += len(part.data)
        return [data[begin:end] for begin, end in pairwise(sorted(cuts))]


# -- generating ------------------------------------------------------------------------------------


def random_input(seed: int) -> Input:
    """Generate the input for a seed."""
    random = Random(seed)
    pool = random.choice(list(POOL_VARIANTS))
    parts = [_random_part(random) for _ in range(random.choice((1, 2, 3, 5, 8, 13)))]
    if pool == "with a password" and random.random() < 0.8:
        parts.insert(0, Part((b"AUTH", b"secret")))
    match random.randrange(4):
        case 0:
            parts = [_add_split_points(random, part) for part in parts]
        case 1:
            at = random.randrange(len(parts))
            parts[at] = _add_split_points(random, parts[at])
    return Input(pool, tuple(parts), random.random() < 0.2)


def _random_part(random: Random) -> Part:
    chance = random.random()
    if chance < 0.03:
        return Part(raw=random.choice(MALFORMED_INPUTS))
    if chance < 0.06:
        name = random.choice(UNSUPPORTED_COMMANDS)
        return Part((name, *(random_word(random) for _ in range(random.randrange(4)))))
    words = _random_request(
        random, COMMANDS[random.choice(MULTI_KEY_COMMANDS if chance < 0.35 else SUPPORTED_COMMANDS)]
    )
    return Part(raw=corrupt(random, request(*words))) if chance > 0.95 else Part(words)


def _random_request(random: Random, command: Command) -> tuple[bytes, ...]:
    """Generate a call of a command, usually with a valid argument count."""
    min_arity, max_arity = command.min_arity, command.max_arity
    count = min_arity + random.choice((0, 0, 0, 1, 1, 2, 2, 5, 20, 200)) * (command.step or 1)
    if random.random() < 0.03:
        count = random.randrange(1, min_arity + 3)
    elif max_arity != UNLIMITED_ARITY:
        count = min(count, max_arity)
    name = random.choice((bytes.lower, bytes.upper, bytes.title))(command.name)
    word = random_word if count < 50 else _short_word
    words = [name, *(word(random) for _ in range(1, count))]
    if command.key == 3 and count > 2:
        if random.random() < 0.2:
            words[1] = b"x" * _random_size(random)
        words[2] = random.choice((b"1", b"1", b"1", b"2", b"17", b"0", b"01", b"-1", b"+1", b""))
    if command.name == b"auth" and count == 2:
        words[1] = random.choice((b"secret", b"secret", b"secret\0", words[1]))
    return tuple(words)


def random_word(random: Random) -> bytes:
    """Generate a key or other argument, usually from a small set."""
    match random.randrange(40):
        case 0:
            size = _random_size(random)
            return (_short_word(random) + random.choice((b"x", b"\r\n", b"$")) * size)[:size]
        case 1 | 2 | 3:
            return random.choice(TRICKY_WORDS)
        case 4 | 5:
            return random.randbytes(random.randrange(30))
        case 6:
            return random.choice(list(CANNED_REPLIES))
        case 7:
            return PADDING_PREFIX + b"%d" % _random_size(random)
        case 8 | 9:
            return b"%d{%d}" % (random.randrange(99), random.randrange(5))
        case _:
            return _short_word(random)


def _short_word(random: Random) -> bytes:
    return b"%d" % random.randrange(9)


def _random_size(random: Random) -> int:
    return random.choice((*BOUNDARY_SIZES, MBUF_DATA_SIZE - random.randrange(100)))


def corrupt(random: Random, data: bytes) -> bytes:
    """Return the data with one or two random changes, deletions or insertions."""
    changed = bytearray(data)
    for _ in range(random.choice((1, 1, 2))):
        if not changed:
            break
        at = random.randrange(min(len(changed), random.choice((20, 100, len(changed)))))
        match random.randrange(4):
            case 0:
                changed[at] = random.randrange(256)
            case 1:
                del changed[at]
            case 2:
                changed[at:at] = random.choice((b"\r\n", b"\r", b"\n", b"*", b"$", b"-1", b"9"))
            case _:
                del changed[max(at, 1) :]
    return bytes(changed)


def _add_split_points(random: Random, part: Part) -> Part:
    size = len(part.data)
    count = random.choice((1, 1, 2, 5, size if size < 60 else 3))
    return replace(part, cuts=tuple(sorted({random.randint(0, size) for _ in range(count)})))


# -- shrinking -------------------------------------------------------------------------------------


def shrink_candidates(whole: Input) -> Iterator[Input]:
    """Yield variants of an input with something removed, largest removals first."""
    if whole.sends_eof:
        yield replace(whole, sends_eof=False)
    parts = whole.parts
    for fewer in _without_slices(parts):
        if fewer:
            yield replace(whole, parts=fewer)
    for index, part in enumerate(parts):
        for less in _shrink_part(part):
            yield replace(whole, parts=(*parts[:index], less, *parts[index + 1 :]))


def _shrink_part(part: Part) -> Iterator[Part]:
    """Yield variants of a part with fewer split points, bytes or arguments."""
    for cuts in _without_slices(part.cuts):
        yield replace(part, cuts=cuts)
    for raw in _without_slices(part.raw):
        yield replace(part, raw=raw)
    for words in _without_slices(part.words[1:]):
        yield replace(part, words=(part.words[0], *words))
    for index, word in enumerate(part.words[1:], 1):
        for shorter in _shrink_word(word):
            yield replace(part, words=(*part.words[:index], shorter, *part.words[index + 1 :]))


def _without_slices[Shrinkable: (bytes, tuple[Part, ...], tuple[bytes, ...], tuple[int, ...])](
    whole: Shrinkable,
) -> Iterator[Shrinkable]:
    """Yield the sequence without each half, quarter and so on, down to single items if short."""
    size = len(whole)
    while size > len(whole) // 100:
        for at in range(0, len(whole), size):
            yield whole[:at] + whole[at + size :]
        size //= 2


def _shrink_word(word: bytes) -> Iterator[bytes]:
    """Yield prefixes of a word, and finally a run of "x" of the same length."""
    size = len(word)
    while size:
        yield word[:-size]
        size //= 2
    if word.strip(b"x"):
        yield b"x" * len(word)
