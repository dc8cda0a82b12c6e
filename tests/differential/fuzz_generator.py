"""Generate random command sequences from templates, deterministically from a seed.

A template (`fuzz_templates.txt`) is a call with placeholders: `{k}` is a key, `{v}` a value, `{n}`
a small or boundary number, and so on (`PLACEHOLDER_GENERATORS`). `[ A | B ]` is an optional choice
and `( A | B )` a required one. A `+` after a placeholder or closing bracket repeats it, `;`
separates calls that stay together, and `{@}` is the first key of the previous call. A template can
have a prefix:

| prefix | meaning |
| --- | --- |
| `~` | the order of the reply is unspecified: compared in sorted order |
| `?` | the reply is random or depends on time: only shape and types are compared |
| `t` | the reply contains times: integers may differ by the delay between two calls |
| `s` | a SCAN iteration: run to completion on both servers, and the results are compared |
| `!` | not compared at all |

To test malformed calls too, about one call in eight is mutated: an argument is dropped,
duplicated, swapped, or replaced with something that no template would produce.
"""

from dataclasses import dataclass, field
from pathlib import Path
from random import Random

from tests.differential.fuzz_values import (
    FLOATS,
    LEXICAL_KEYS,
    PLACEHOLDER_GENERATORS,
    ArgumentSource,
)

TEMPLATE_FILE = Path(__file__).with_name("fuzz_templates.txt")
MUTATION_RATE = 0.12
# The indexes of the clients that send ordinary commands, and of those that subscribe.
NORMAL_CLIENTS = (0, 1, 2)
SUBSCRIBERS = (3, 4)
PROTOCOLS = (0, 2, 3, 2, 3)  # RESP version of each client; 0 picks one at random
# Prefixes of a call that select how its replies are compared, such as `~` for any order.
COMPARISON_MARKS = frozenset("~?ts!")


@dataclass(frozen=True)
class Step:
    """One call by one client.

    Attributes:
        client: The index of the calling client.
        words: The command and its arguments.
        mark: The template's prefix, which selects how the reply is compared, or "".
        wait_ms: The delay before the next call, to let a key expire.
    """

    client: int
    words: tuple[bytes, ...]
    mark: str = ""
    wait_ms: int = 0


StepGroup = tuple[Step, ...]


@dataclass(frozen=True)
class Plan:
    """A fuzz sequence: settings for both servers, the protocol of each client, and the calls."""

    seed: int
    settings: dict[str, str]
    protocols: tuple[int, ...]
    atoms: tuple[StepGroup, ...] = field(repr=False)


# -- templates -----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Part:
    """A node of a parsed template: a literal word, a placeholder, or alternatives."""

    word: bytes | None = None
    slot: str = ""
    alternatives: tuple[tuple[Part, ...], ...] = ()
    optional: bool = False
    repeated: bool = False

    def draw(self, source: ArgumentSource, into: list[bytes]) -> None:
        """Generate the words of this part and append them to `into`."""
        if self.optional and source.random.random() < 0.55:
            return
        while True:
            if self.word is not None:
                into.append(self.word)
            elif self.slot == "@":
                into.append(source.first_key or b"")
            elif self.slot:
                drawn = PLACEHOLDER_GENERATORS[self.slot](source)
                into.extend(drawn if isinstance(drawn, list) else [drawn])
            else:
                for part in source.random.choice(self.alternatives):
                    part.draw(source, into)
            if not self.repeated or source.random.random() < 0.5:
                return


@dataclass(frozen=True)
class Template:
    """A group of calls that stay together, each with its comparison mark."""

    calls: tuple[tuple[str, tuple[Part, ...]], ...]

    def draw(self, source: ArgumentSource, client: int) -> StepGroup:
        """Generate the calls, filling in every placeholder."""
        steps = []
        source.first_key = None
        for mark, parts in self.calls:
            words: list[bytes] = []
            source.wait_ms = 0
            for part in parts:
                part.draw(source, words)
            if len(self.calls) == 1 and mark != "s" and source.random.random() < MUTATION_RATE:
                mutate(source, words)
            steps.append(Step(client, tuple(words), mark, source.wait_ms))
        return tuple(steps)


def mutate(source: ArgumentSource, words: list[bytes]) -> None:
    """Introduce one random mistake into a call."""
    random = source.random
    at = random.randrange(len(words))
    kind = random.randrange(7)
    if kind == 0 and len(words) > 1:
        del words[max(at, 1)]
    elif kind == 1:
        words.insert(at, words[max(at, 1) - 1])
    elif kind == 2:
        words.append(source.value())
    elif kind == 3 and at:
        words[at] = source.pick((source.integer(), source.value(), source.pick(source.floats)))
    elif kind == 4:
        words[at] = words[at].swapcase()
    elif kind == 5 and at:
        words[at] = source.key()
    elif len(words) > 2:
        other = random.randrange(1, len(words))
        at = max(at, 1)
        words[at], words[other] = words[other], words[at]


def read_templates() -> dict[str, list[Template]]:
    """Parse the template file into lists of templates by command family."""
    families: dict[str, list[Template]] = {}
    current: list[Template] = []
    for line in TEMPLATE_FILE.read_text(encoding="ascii").splitlines():
        if line.startswith("@"):
            current = families[line[1:]] = []
        elif line and not line.startswith("#"):
            current.append(Template(tuple(_read_call(call) for call in line.split(" ; "))))
    return families


def _read_call(text: str) -> tuple[str, tuple[Part, ...]]:
    """Parse one call of a template into its comparison mark and its parts."""
    tokens = text.split()
    mark = tokens.pop(0) if tokens[0] in COMPARISON_MARKS else ""
    ((parts,), rest) = _read_alternatives(tokens)
    assert not rest, f"unbalanced brackets in {text!r}"
    return mark, parts


def _read_alternatives(tokens: list[str]) -> tuple[tuple[tuple[Part, ...], ...], list[str]]:
    """Parse alternatives up to a closing bracket or the end; also return the remaining tokens."""
    found: list[list[Part]] = [[]]
    while tokens and tokens[0] not in {"]", ")", ")+", "]+"}:
        token = tokens[0]
        tokens = tokens[1:]
        if token in {"[", "("}:
            inner, tokens = _read_alternatives(tokens)
            repeated = tokens[0].endswith("+")
            tokens = tokens[1:]
            found[-1].append(Part(alternatives=inner, optional=token == "[", repeated=repeated))
        elif token == "|":
            found.append([])
        elif token.startswith("{"):
            slot, _, after = token[1:].partition("}")
            found[-1].append(Part(slot=slot, repeated=after == "+"))
        else:
            found[-1].append(Part(word=token.encode()))
    return tuple(tuple(parts) for parts in found), tokens


# The first value of each is the default.
SETTINGS = {
    "hash-max-listpack-entries": ("512", "2", "4", "128"),
    "hash-max-listpack-value": ("64", "1", "10"),
    "set-max-intset-entries": ("512", "1", "3"),
    "zset-max-listpack-entries": ("128", "0", "2", "4"),
    "zset-max-listpack-value": ("64", "1", "10"),
    "hll-sparse-max-bytes": ("3000", "0", "30", "100"),
    "stream-node-max-entries": ("100", "0", "1", "3"),
    "list-max-listpack-size": ("-2", "1", "3"),
    "maxmemory-policy": ("noeviction", "noeviction", "allkeys-lru", "allkeys-lfu"),
    "notify-keyspace-events": ("", "KEA", "KEAnm"),
}


# -- sequences -----------------------------------------------------------------------------------

TEMPLATES_BY_FAMILY = read_templates()
ID_OVERFLOW_FAMILIES = ("streams", "groups", "blocking")  # their ids may not fit into 64 bits
# The command families that are not about one data type.
EXTRA_FAMILIES = ("keys", "transactions", "connection")
DATA_FAMILIES = [
    name for name in TEMPLATES_BY_FAMILY if name not in {*EXTRA_FAMILIES, "subscriber"}
]


def plan(seed: int, families: tuple[str, ...] = ()) -> Plan:
    """Generate the sequence for a seed.

    Args:
        seed: The random seed.
        families: The command families to draw from. By default, the seed chooses a few.
    """
    random = Random(seed)
    source = ArgumentSource(random)
    chosen = list(families) or random.sample(DATA_FAMILIES, random.randint(1, 3))
    if not families:
        chosen += [name for name in EXTRA_FAMILIES if random.random() < 0.25]
    settings = {name: random.choice(values) for name, values in SETTINGS.items()}
    if "sort" in chosen:  # SORT mistakes an earlier command's overflow for its own
        source.floats = FLOATS
        chosen = [name for name in chosen if name not in ID_OVERFLOW_FAMILIES]
    keys = source.keys
    callers = NORMAL_CLIENTS[:1] if random.random() < 0.3 else NORMAL_CLIENTS
    listens = not families and random.random() < 0.3
    atoms = []
    for _ in range(random.randint(5, 60)):
        client, family = random.choice(callers), random.choice(chosen)
        if listens and random.random() < 0.3:
            client, family = random.choice(SUBSCRIBERS), "subscriber"
        source.keys = LEXICAL_KEYS if family == "lex" else keys
        atoms.append(random.choice(TEMPLATES_BY_FAMILY[family]).draw(source, client))
    protocols = tuple(protocol or random.choice([2, 3]) for protocol in PROTOCOLS)
    return Plan(seed, settings, protocols, tuple(atoms))
