"""One life of a cluster as `redis-cli --cluster` lines, for our manager and for the real one.

In a line, `{a1}` is the address of redis-1 and `{i1}` its ID.
"""

from dataclasses import dataclass

from tests import waiting

NODES = 5
# A master that gives away its last slot becomes a replica, and a spare replica moves to a master
# that has none. Both happen at their own pace, which would make two runs differ.
LAB_OPTIONS = {
    "masters": NODES,
    "replicas": 0,
    "ready": False,
    "node_timeout_ms": 3000,
    "config": {"cluster-allow-replica-migration": "no"},
}


@dataclass(frozen=True)
class Case:
    """A line, a text that its output contains, and the (node number, command)s to send first."""

    line: str
    prints: str
    setup: tuple = ()


def half_moved(tag, slot, moved):
    """Return the commands that open a slot of redis-1, and move some of its three keys."""
    return (
        (1, f"MSET {{{{{tag}}}}}0 x {{{{{tag}}}}}1 x {{{{{tag}}}}}2 x"),
        (2, f"CLUSTER SETSLOT {slot} IMPORTING {{i1}}"),
        (1, f"CLUSTER SETSLOT {slot} MIGRATING {{i2}}"),
        *((1, f"MIGRATE 127.0.0.1 {{p2}} {{{{{tag}}}}}{n} 0 5000") for n in range(moved)),
    )


YES = "--cluster-yes"
CASES = [
    Case("create {a1} {a2}", "requires at least 3 master nodes"),
    Case(f"create {{a1}} {{a2}} {{a3}} {YES}", "[OK] All 16384 slots covered."),
    Case(f"create {{a1}} {{a4}} {{a5}} {YES}", "is not empty"),
    Case("info {a1}", "[OK] 2 keys in 3 masters.", ((1, "SET k596 x"), (2, "SET c y"))),
    Case("add-node {a4} {a1}", "[OK] New node added correctly."),
    Case("add-node {a5} {a1} --cluster-slave --cluster-master-id {i4}", "Configure node as"),
    Case("check {a2}", "[OK] All nodes agree about slots configuration."),
    Case(
        f"reshard {{a1}} --cluster-from all --cluster-to {{i4}} --cluster-slots 20 {YES}",
        "Ready to move 20 slots.",
    ),
    Case(
        f"reshard {{a1}} --cluster-from {{i1}} --cluster-to {{i5}} --cluster-slots 1 {YES}",
        "is not known or not a master",
    ),
    Case("del-node {a1} {i4}", "is not empty! Reshard data away and try again."),
    Case("rebalance {a1}", "slots are open: 741.", half_moved("age", 741, 0)),
    Case("fix {a1}", "Case 1"),
    Case("fix {a1}", "Case 2", half_moved("sale", 1974, 1)),
    # The target wins the slot. A key left on the source would be deleted if gossip came first.
    Case("fix {a1}", "Case 2", half_moved("b", 3300, 3)),
    Case("fix {a1}", "Case 2", ((3, "CLUSTER SETSLOT 100 IMPORTING {i1}"),)),
    Case("fix {a1}", "Case 4", ((1, "CLUSTER SETSLOT 100 MIGRATING {i3}"),)),
    Case(
        "fix {a1}",
        "Case 3",
        (
            (2, "CLUSTER SETSLOT 100 IMPORTING {i1}"),
            (3, "CLUSTER SETSLOT 100 IMPORTING {i1}"),
            (1, "CLUSTER SETSLOT 100 MIGRATING {i3}"),
        ),
    ),
    Case("rebalance {a1} --cluster-weight {i4}=0", "Rebalancing across 4 nodes"),
    Case("rebalance {a1}", "No rebalancing needed!"),
    Case(
        "rebalance {a1} --cluster-use-empty-masters --cluster-weight {i4}=0.002",
        "Total weight = 3.00",
    ),
    Case("del-node {a1} {i5}", "CLUSTER RESET SOFT"),
]


def fill(lab, text):
    """Replace the placeholders of a line."""
    values = {}
    for number, node in enumerate(lab.nodes.values(), 1):
        values[f"a{number}"] = f"{node.host}:{node.port}"
        values[f"p{number}"] = node.port
        values[f"i{number}"] = lab.id_of(node)
    return text.format(**values)


def run_case(lab, case, run):
    """Run a case with a function that takes a line, and return its output once the nodes agree."""
    for number, command in case.setup:
        assert lab.cli(fill(lab, command), f"redis-{number}") == "OK"
    output = run(fill(lab, f"--cluster {case.line}"))
    lab.wait_until(has_settled, 30 * waiting.TIMEOUT_SCALE, every=0.1)
    return output


def has_settled(now):
    """Return whether the members agree. Nodes outside the cluster don't count.

    Epochs count too. `fix` can raise one without moving a slot. A master that has not heard of it
    believes that its own is still the highest, and can lose the next slot it takes to a late ping.
    """
    members = [each for each in now.members if len(each.sights) > 1]
    views = [
        {name: (view.id, view.slots, view.master, view.epoch) for name, view in each.sights.items()}
        for each in members
    ]
    return all(each.ok for each in members) and all(each == views[0] for each in views)


def effects(lab):
    """Return each node's role, slots, open slots, peers and, for a master, keys."""
    found = {}
    for member in lab.topology().members:
        own = member.myself
        with lab.client(own.name) as client:
            keys = [] if own.master else sorted(client.keys())
        peers = sorted(member.sights)
        found[own.name] = (own.master, own.slots, own.migrating, own.importing, peers, keys)
    return found
