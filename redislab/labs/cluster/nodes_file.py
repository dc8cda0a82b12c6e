"""Keep a replaced master from taking its slots back, by correcting its `nodes.conf`.

Such a master still claims its slots when it returns, and normally loses to its successor's higher
epoch. But it raises its own epoch without a vote if another master has the same one, and on Valkey
also if it finds that an import has ended. Its successor then copies its empty or stale data set.
"""

from collections.abc import Mapping

from redislab.cluster.slots import iter_slots
from redislab.labs.cluster.snapshot import NodeView, parse_cluster_nodes

_FLAGS, _MASTER, _EPOCH, _SLOTS = 2, 3, 6, 8  # the columns of a line


def step_down(name: str, files: Mapping[str, str], *, imports_count: bool) -> str | None:
    """Return a file without the claims that a node has lost, or None if its own is harmless.

    Args:
        name: The node that is about to return.
        files: The `nodes.conf` of each node, by name.
        imports_count: Whether an open import can raise its epoch.
    """
    lines = {node: _lines(text) for node, text in files.items()}
    selves = {node: own for node in files if (own := _own_view(lines[node])) and own.slots}
    if (old := selves.pop(name, None)) is None:
        return None

    def follows(node: NodeView, master: NodeView, according_to: str) -> bool:
        return any((x[0], x[_MASTER]) == (node.id, master.id) for x in lines[according_to])

    heirs = [
        own
        for node, own in selves.items()
        if own.bits & old.bits and follows(own, old, name) and not follows(old, own, node)
    ]
    if not heirs:
        return None
    heir = max(heirs, key=lambda each: each.epoch)
    can_outrank = old.epoch > heir.epoch or any(x.epoch == old.epoch for x in selves.values())
    if not (can_outrank or (imports_count and old.importing)):
        return None
    kept = old.bits  # such as a slot that it got while it was cut off from its replicas
    for each in selves.values():
        kept &= ~each.bits
    for line in lines[name]:
        if line[0] == old.id:
            line[_SLOTS:] = map(str, iter_slots(kept))
            if not kept:
                line[_FLAGS], line[_MASTER] = "myself,slave", heir.id
        elif line[0] == heir.id:
            line[_FLAGS], line[_MASTER], line[_EPOCH] = "master", "-", str(heir.epoch)
            line[_SLOTS:] = map(str, iter_slots(old.bits & heir.bits))
        elif line[_MASTER] == old.id:
            line[_MASTER] = heir.id
    return "".join(" ".join(line) + "\n" for line in lines[name])


def _lines(text: str) -> list[list[str]]:
    return [words for line in text.splitlines() if len(words := line.split()) > _MASTER]


def _own_view(lines: list[list[str]]) -> NodeView | None:
    own = (" ".join(line) for line in lines if "myself" in line[_FLAGS])
    return next(iter(parse_cluster_nodes("\n".join(own), {}).values()), None)
