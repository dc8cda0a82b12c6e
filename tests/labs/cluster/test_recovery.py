"""What keeps a cluster from recovering, as concluded from what its nodes report."""

import pytest

from redislab.labs.cluster.recovery import stale_imports, what_is_left
from redislab.labs.cluster.snapshot import ClusterSnapshot, Member, NodeView
from redislab.labs.core.snapshot import NodeSnapshot

OWNED = (0, 99)


def importing(slot, *, seen):
    """Return a cluster in which `target` imports a slot, and sees these ranges on its owner."""

    def view(name, slots, **fields):
        return NodeView(name, name, ("master",), "", 1, True, slots, **fields)

    def member(name, *views):
        node = NodeSnapshot(name, "127.0.0.1", 0, True, "running")
        return Member(node, True, {each.name: each for each in views})

    target = view("target", ((100, 16383),), importing=((slot, "owner"),))
    owner = member("owner", view("owner", (OWNED,)), target)
    return ClusterSnapshot(0.0, (owner, member("target", view("owner", seen), target)))


@pytest.mark.parametrize("slot", [0, 50, 99])
def test_an_import_needs_no_repair_while_the_target_knows_the_slots_owner(slot):
    assert stale_imports(importing(slot, seen=(OWNED,))) == []


@pytest.mark.parametrize(
    ("slot", "seen"), [(0, ((1, 99),)), (50, ((0, 49), (51, 99))), (99, ((0, 98),))]
)
def test_an_import_is_stale_if_the_target_has_missed_the_slots_new_owner(slot, seen):
    now = importing(slot, seen=seen)
    assert stale_imports(now) == [("target", slot, "owner")]
    assert what_is_left(now, removed=()) == (
        f"target is importing slot {slot}, and has missed that owner now owns it"
    )
