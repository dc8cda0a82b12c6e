"""The base class of sharding schemes: key owners, key counts, and keys moved by a change.

A `Sharding` has named, weighted nodes and is immutable: `add` and `remove` return a new one, so the
two can be compared. A key is hashed (`hashes.py`) and the hash is mapped to an owner. `Ring`
(`ring.py`) and the schemes in `alternatives.py` differ only in that mapping.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from html import escape
from operator import index
from typing import Any, Self

from redislab.i18n import (
    tr,
    trc,
)
from redislab.i18n.names import unknown_name
from redislab.ring.cache import KeyCache, KeyListCache
from redislab.ring.distributions import OwnerTable
from redislab.ring.hashes import DEFAULT_HASH, get_hash_function
from redislab.ring.servers import WEIGHT_MAX
from redislab.ring.vectors import as_list, hashes_of

Key = str | bytes
# The maximum number of nodes listed in a sharding's repr.
REPR_NODES_MAX = 8


@dataclass(frozen=True)
class Moved:
    """Counts of the keys that change owner when one sharding replaces another.

    Attributes:
        keys: The number of keys examined.
        flows: The number of keys moved for each (from, to) pair of nodes, largest first.
    """

    keys: int
    flows: dict[tuple[str, str], int]

    @property
    def moved(self) -> int:
        """The number of keys that changed owner."""
        return sum(self.flows.values())

    @property
    def share(self) -> float:
        """The fraction of the keys that changed owner, from 0 to 1."""
        return self.moved / self.keys if self.keys else 0.0

    def __str__(self) -> str:
        return tr(
            "{moved} of {keys} keys moved, {share:.1%}",
            moved=self.moved,
            keys=self.keys,
            share=self.share,
        )


class Sharding:
    """An immutable assignment of keys to named nodes.

    Each subclass sets its own `_table`, whose owners are indexes into `nodes`.

    Args:
        nodes: Names, or a mapping of names to integer weights from 1 to 2**31 - 1.
        hash: The name of a hash function in `redislab.ring.HASHES`.

    Attributes:
        nodes: The names, in the order given.
        weights: The weights by name.
        hash: The name of the hash function.

    Raises:
        ValueError: There are no nodes, a name is repeated, a weight is out of range, or the hash is
            unknown.
        TypeError: A name is not a string, or a weight is not an integer.
    """

    _table: OwnerTable

    def __init__(
        self,
        nodes: Iterable[str] | Mapping[str, int],
        *,
        hash: str = DEFAULT_HASH,  # noqa: A002 - nutcracker's name for it
    ) -> None:
        self.weights: dict[str, int] = _weights_of(nodes)
        self.nodes: tuple[str, ...] = tuple(self.weights)
        self.hash = hash
        self._hash = get_hash_function(hash)
        self._owners: KeyCache[Key, str] = KeyCache(self._owner_uncached)

    def owner(self, key: Key) -> str:
        """Return the node that owns a key. Strings are hashed as UTF-8.

        Raises:
            TypeError: The key is neither str nor bytes.
        """
        return self._owners[key]

    def owners(self, keys: Iterable[Key]) -> list[str]:
        """Return the owner of each key, in order. Optimized for many keys.

        Raises:
            TypeError: A key has the wrong type, or a single key was passed instead of a list.
        """
        nodes = self.nodes
        return [nodes[index] for index in as_list(self.indexes(keys))]

    def indexes(self, keys: Iterable[Key]) -> Sequence[int]:
        """Return each key's owner as an index into `nodes`, in a numpy array or else a list."""
        return self._table.owners_of(cached_hashes(self.hash, list(reject_single_key(keys))))

    def counts(self, keys: Iterable[Key]) -> dict[str, int]:
        """Return the key count of every node, including zeros. A repeated key counts each time."""
        found = Counter(as_list(self.indexes(keys)))
        return {node: found[index] for index, node in enumerate(self.nodes)}

    def moved(self, other: Sharding, keys: Iterable[Key]) -> Moved:
        """Count the keys that have a different owner in `other`, by pair of nodes."""
        keys = list(reject_single_key(keys))
        pairs = Counter(zip(self.owners(keys), other.owners(keys), strict=True))
        return Moved(len(keys), {pair: n for pair, n in pairs.most_common() if pair[0] != pair[1]})

    def add(self, node: str, weight: int = 1) -> Self:
        """Return a copy with one more node.

        Raises:
            ValueError: The node already exists, or the weight is out of range.
            TypeError: The name is not a string, or the weight is not an integer.
        """
        if node in self.weights:
            raise ValueError(f"node {node!r} already exists")
        return self._with_nodes({**self.weights, node: weight})

    def remove(self, node: str) -> Self:
        """Return a copy without the given node.

        Raises:
            KeyError: The node does not exist.
            ValueError: It is the last node.
        """
        if node not in self.weights:
            raise KeyError(unknown_name("node", node, self.nodes))
        return self._with_nodes({name: w for name, w in self.weights.items() if name != node})

    def __repr__(self) -> str:
        shown: dict[str, int] = dict(list(self.weights.items())[:REPR_NODES_MAX])
        names: Any = shown if set(self.weights.values()) != {1} else list(shown)
        words = repr(names)
        if len(shown) < len(self.nodes):
            words = f"{words[:-1]}, ...{words[-1]}"
        more = "".join(f", {name}={value!r}" for name, value in self._settings().items())
        count = f" with {len(self.nodes)} nodes" if len(shown) < len(self.nodes) else ""
        text = f"{type(self).__name__}({words}{more})"
        return f"<{text}{count}>" if count else text

    def _repr_html_(self) -> str:
        """Render the nodes as an HTML table for a notebook."""
        headers, rows = self._html_cells()
        head = "".join(f"<th scope='col'>{escape(word)}</th>" for word in headers)
        body = "".join(
            "<tr>" + "".join(f"<td>{escape(word)}</td>" for word in row) + "</tr>" for row in rows
        )
        caption = ", ".join(f"{name} {value}" for name, value in self._settings().items())
        return (
            f"<table><caption>{type(self).__name__}, {escape(caption)}</caption>"
            f"<thead><tr>{head}</tr></thead><tbody>{body}</tbody></table>"
        )

    def _html_cells(self) -> tuple[list[str], list[list[str]]]:
        """Return the column headers and the rows of the notebook table."""
        rows = [[node, str(weight)] for node, weight in self.weights.items()]
        return [trc("ring table", "node"), trc("ring table", "weight")], rows

    def _settings(self) -> dict[str, Any]:
        """Return the constructor's keyword arguments, other than the nodes."""
        return {"hash": self.hash}

    def _with_nodes(self, weights: Mapping[str, int]) -> Self:
        """Return a sharding with the same settings and the given nodes."""
        return type(self)(weights, **self._settings())

    def _owner_uncached(self, key: Key) -> str:
        data = encode_key(key)
        return self.nodes[self._table.owner(self._hash(data) if data else 0)]


def encode_key(key: Key) -> bytes:
    """Return a key as bytes; raise TypeError if it is neither str nor bytes."""
    if isinstance(key, bytes):
        return key
    if isinstance(key, str):
        return key.encode()
    raise TypeError(f"a key must be str or bytes, not {key!r}")


cached_hashes = KeyListCache(lambda name, keys: hashes_of(name, [encode_key(key) for key in keys]))
"""Cached hashes of a list of str or bytes keys: call it with a hash name and the list."""


def reject_single_key(keys: Iterable[Key]) -> Iterable[Key]:
    """Return `keys` unchanged; raise TypeError for a single key, which would iterate by letter."""
    if isinstance(keys, str | bytes):
        raise TypeError(f"keys must be a list, not the single key {keys!r}")
    return keys


def check_range(number: int, maximum: int, name: str) -> int:
    """Return `number` as a plain int after checking that it is from 1 to `maximum`.

    Raises:
        ValueError: The number is out of range. The message refers to it as `name`.
        TypeError: The number is not an integer.
    """
    try:
        plain = index(number)
    except TypeError:
        raise TypeError(f"{name} is {number!r}; it must be an integer") from None
    if not 1 <= plain <= maximum:
        raise ValueError(f"{name} is {plain}; it must be from 1 to {maximum}")
    return plain


def _weights_of(nodes: Iterable[str] | Mapping[str, int]) -> dict[str, int]:
    """Validate the `nodes` argument and return the weights by name."""
    if isinstance(nodes, str | bytes):
        raise TypeError("nodes must be a list of names, or a mapping of names to weights")
    weights: dict[str, int] = {}
    pairs = nodes.items() if isinstance(nodes, Mapping) else ((name, 1) for name in nodes)
    for name, weight in pairs:
        if not isinstance(name, str):
            raise TypeError(f"a node name must be a string, not {name!r}")
        if name in weights:
            raise ValueError(f"{name!r} is listed twice")
        weights[name] = check_range(weight, WEIGHT_MAX, f"the weight of {name!r}")
    if not weights:
        raise ValueError("at least one node is required")
    return weights
