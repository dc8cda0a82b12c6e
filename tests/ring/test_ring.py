"""Tests of the consistent hashing `Ring`, other sharding schemes, and their quality measures."""

import math
from collections import Counter
from random import Random

import jump as compiled
import numpy as np
import pytest

from redislab.ring import (
    Jump,
    Modulo,
    Placement,
    Rendezvous,
    Ring,
    Server,
    balance,
    load,
    monotonicity,
    spread,
    vectors,
)
from redislab.ring.alternatives import jump
from redislab.ring.distributions import CIRCLE_SIZE
from redislab.ring.hashes import HASHES
from redislab.ring.sharding import Moved, cached_hashes

SHARDING_SCHEMES = [Ring, Modulo, Rendezvous, Jump]
WEIGHTED_SCHEMES = [Ring, Modulo, Rendezvous]
KEYS = [f"user:{number * 7919}" for number in range(6000)]


def drop_numpy(patch):
    """Disable numpy, and clear the hashes that were cached with it."""
    patch.setattr(vectors, "has_numpy", lambda: False)
    cached_hashes.clear()


@pytest.mark.parametrize("kind", SHARDING_SCHEMES)
def test_bulk_owners_match_single_key_owners(kind, monkeypatch):
    sharding = kind(["a", "b", "c", "d"])
    keys = [*KEYS[:800], "", b"", b"\xff\x80", "größer"]
    one_by_one = [sharding.owner(key) for key in keys]
    assert sharding.owners(keys) == one_by_one
    assert sharding.owner("größer") == sharding.owner("größer".encode())
    assert sum(sharding.counts(keys).values()) == len(keys)
    drop_numpy(monkeypatch)
    assert kind(["a", "b", "c", "d"]).owners(keys) == one_by_one


@pytest.mark.parametrize("kind", WEIGHTED_SCHEMES)
def test_key_counts_are_proportional_to_weights(kind, monkeypatch):
    sharding = kind({"a": 1, "b": 2, "c": 5}, hash="md5")
    counts = sharding.counts(KEYS)
    for node, weight in sharding.weights.items():
        assert counts[node] == pytest.approx(len(KEYS) * weight / 8, rel=0.25)
    drop_numpy(monkeypatch)
    assert kind({"a": 1, "b": 2, "c": 5}, hash="md5").counts(KEYS) == counts


@pytest.mark.parametrize("kind", SHARDING_SCHEMES)
def test_a_sharding_does_not_change_when_a_node_is_added(kind):
    sharding = kind(["a", "b"])
    before = sharding.owners(KEYS)
    larger = sharding.add("c")
    assert (sharding.nodes, larger.nodes) == (("a", "b"), ("a", "b", "c"))
    assert sharding.owners(KEYS) == before
    assert larger.remove("c").owners(KEYS) == before
    assert isinstance(larger, kind)
    assert "c" in larger.owners(KEYS)


@pytest.mark.parametrize("kind", [Ring, Rendezvous])
def test_removing_a_node_moves_only_its_keys(kind):
    sharding = kind(["a", "b", "c", "d", "e"], hash="md5")
    moved = sharding.moved(sharding.remove("b"), KEYS)
    assert {old for old, _ in moved.flows} == {"b"}
    assert moved.moved == sharding.counts(KEYS)["b"]
    assert {new for _, new in moved.flows} == {"a", "c", "d", "e"}


def test_with_modulo_nearly_all_keys_move():
    four = Modulo(["a", "b", "c", "d"], hash="md5")
    assert four.moved(four.add("e"), KEYS).share == pytest.approx(0.8, abs=0.03)


def test_jump_is_monotone_only_when_the_last_node_changes():
    five = Jump(["a", "b", "c", "d", "e"])
    assert monotonicity(five.remove("e"), five, KEYS).is_monotone
    assert five.moved(five.remove("e"), KEYS).share == pytest.approx(0.2, abs=0.03)
    assert not monotonicity(five.remove("a"), five, KEYS).is_monotone


def test_jump_matches_the_compiled_package():
    for value in (0, 1, 2**31, 2**32 - 1, *range(1000, 90_000, 991)):
        for count in (1, 2, 3, 10, 1000):
            assert jump(value, count) == compiled.hash(value, count)


def test_jump_has_no_weights():
    with pytest.raises(ValueError, match="jump hashing does not support weights"):
        Jump(["a"]).add("b", weight=2)


def test_a_ring_places_keys_where_ketama_does():
    servers = [Server("127.0.0.1", 7601 + number) for number in range(7)]
    placement = Placement(servers)
    ring = Ring([server.address for server in servers])
    assert [ring.owner(key) for key in KEYS] == [
        placement.owner(key.encode()).address for key in KEYS
    ]


def test_a_key_belongs_to_the_next_point():
    ring = Ring(["a", "b", "c"], points_per_weight=5)
    points = ring.points
    assert len(points) == 15
    assert points == sorted(points)
    for key in KEYS[:300]:
        place = ring.place(key)
        following = next((point for point in points if point.place >= place), points[0])
        assert ring.point(key) == following
        assert ring.owner(key) == following.node == ring.successors(key, 1)[0]
        assert sorted(ring.successors(key, 3)) == ["a", "b", "c"]


def test_adding_points_keeps_the_existing_ones():
    few, many = (Ring(["a"], points_per_weight=count).points for count in (3, 10))
    assert set(few) < set(many)


def test_circle_shares_approximate_key_counts():
    ring = Ring(["a", "b", "c"], hash="md5", points_per_weight=3)
    assert sum(ring.shares().values()) == pytest.approx(1)
    for node, count in ring.counts(KEYS).items():
        assert count / len(KEYS) == pytest.approx(ring.shares()[node], abs=0.03)
    assert Ring(["a"], points_per_weight=1).shares() == {"a": 1.0}


def test_removed_nodes_pass_their_shares_to_the_successor():
    four = Ring.placed({"A": 0.0, "B": 0.25, "C": 0.5, "D": 0.75})
    assert set(four.shares().values()) == {0.25}
    assert four.remove("B").remove("C").shares() == {"A": 0.25, "D": 0.75}
    assert four.add("E").shares()["A"] <= 0.25


def test_placed_ring_uses_the_given_positions():
    ring = Ring.placed({"A": [0.5, 0.9], "B": 0.25})
    assert [point.place for point in ring.points] == [
        CIRCLE_SIZE // 4,
        CIRCLE_SIZE // 2,
        int(CIRCLE_SIZE * 0.9),
    ]
    for invalid in ({"A": 1.0}, {"A": -0.1}, {"A": []}):
        with pytest.raises(ValueError, match="'A' needs positions in"):
            Ring.placed(invalid)


@pytest.mark.parametrize(
    ("nodes", "message"),
    [
        ([], "at least one node is required"),
        (["a", "b", "a"], "'a' is listed twice"),
        ({"a": 0}, "the weight of 'a' is 0; it must be from 1 to 2147483647"),
        ({"a": 2**31}, "the weight of 'a' is 2147483648"),
        ({"a": 1, "b": 2**16}, r"too many points \(10485920\); a ring has at most 10000000"),
    ],
)
def test_invalid_nodes_are_rejected(nodes, message):
    with pytest.raises(ValueError, match=message):
        Ring(nodes)


def test_invalid_operations_raise_descriptive_errors():
    ring = Ring(["a", "b"])
    with pytest.raises(ValueError, match="'a' already exists"):
        ring.add("a")
    with pytest.raises(KeyError, match="no node 'x'; available: a, b"):
        ring.remove("x")
    with pytest.raises(ValueError, match="at least one node is required"):
        ring.remove("a").remove("b")
    with pytest.raises(ValueError, match="points_per_weight is 0"):
        Ring(["a"], points_per_weight=0)
    with pytest.raises(ValueError, match="count is -1"):
        ring.successors("key", -1)


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        (lambda _: Ring("abc"), "nodes must be a list of names"),
        (lambda _: Ring(b"abc"), "nodes must be a list of names"),
        (lambda _: Ring([b"a"]), "a node name must be a string, not b'a'"),
        (lambda _: Ring({"a": 1.5}), "the weight of 'a' is 1.5; it must be an integer"),
        (lambda _: Ring(["a"], points_per_weight="x"), "points_per_weight is 'x'"),
        (lambda ring: ring.add(5), "a node name must be a string, not 5"),
        (lambda ring: ring.add("c", 0.5), "the weight of 'c' is 0.5"),
        (lambda ring: ring.owner(5), "a key must be str or bytes, not 5"),
        (lambda ring: ring.owners(["a", None]), "a key must be str or bytes, not None"),
        (lambda ring: ring.place(None), "a key must be str or bytes, not None"),
        (lambda ring: ring.owners("abc"), "keys must be a list, not the single key 'abc'"),
        (lambda ring: ring.moved(ring, b"abc"), "keys must be a list"),
        (lambda ring: balance(ring, "abc"), "keys must be a list"),
        (lambda ring: spread([ring], "abc"), "keys must be a list"),
        (lambda ring: spread(ring, ["abc"]), "views must be a list of shardings"),
        (lambda ring: load(ring, ["abc"]), "views must be a list of shardings"),
    ],
)
def test_wrong_argument_types_raise_descriptive_errors(wrong, message):
    with pytest.raises(TypeError, match=message):
        wrong(Ring(["a", "b"]))


def test_numpy_integers_are_accepted_as_weights():
    ring = Ring({"a": np.int64(2), "b": True}, points_per_weight=np.uint8(4))
    assert repr(ring) == "Ring({'a': 2, 'b': 1}, hash='fnv1a_64', points_per_weight=4)"


def random_nodes(random, kind):
    names = random.sample([f"node-{number}" for number in range(40)], random.randint(2, 12))
    heaviest = 1 if kind is Jump else random.choice((1, 3, 50))
    return {name: random.randint(1, heaviest) for name in names}


@pytest.mark.parametrize("kind", SHARDING_SCHEMES)
def test_sharding_invariants_hold_for_random_nodes_hashes_and_keys(kind, monkeypatch):
    random = Random(f"any {kind.__name__}")
    for _ in range(12):
        sharding = kind(random_nodes(random, kind), hash=random.choice(list(HASHES)))
        keys = [random.randbytes(random.randint(0, 30)) for _ in range(300)]
        owners = [sharding.owner(key) for key in keys]
        # The result does not depend on key order, on single or bulk lookup, or on numpy.
        assert sharding.owners(keys) == owners
        assert [sharding.owner(key) for key in reversed(keys)] == owners[::-1]
        from_repr = eval(repr(sharding)) if len(sharding.nodes) <= 8 else sharding
        with monkeypatch.context() as without:
            drop_numpy(without)
            assert from_repr.owners(keys) == owners
            assert sharding.counts(keys) == {node: owners.count(node) for node in sharding.nodes}
        larger = sharding.add("new", 1 if kind is Jump else 2)
        forward = sharding.moved(larger, keys)
        back = larger.moved(sharding, keys)
        assert {(to, of): count for (of, to), count in forward.flows.items()} == back.flows
        if kind is not Modulo:
            assert {to for _, to in forward.flows} <= {"new"}
            assert monotonicity(sharding, larger, keys).is_monotone
        assert larger.remove("new").owners(keys) == owners


def test_ring_invariants_hold_for_random_rings():
    random = Random("rings")
    for _ in range(12):
        weights = random_nodes(random, Ring)
        points_per_weight = random.choice((1, 7, 40))
        ring = Ring(weights, hash=random.choice(list(HASHES)), points_per_weight=points_per_weight)
        counts = Counter(point.node for point in ring.points)
        assert counts == {node: weight * points_per_weight for node, weight in weights.items()}
        assert ring.points == sorted(ring.points, key=lambda point: point.place)
        assert sum(ring.shares().values()) == pytest.approx(1)
        without = {node: ring.remove(node) for node in weights}
        for key in (random.randbytes(8) for _ in range(60)):
            owner, *others = ring.successors(key, len(weights))
            assert ring.owner(key) == ring.point(key).node == owner
            assert sorted([owner, *others]) == sorted(weights)
            # A removed node's keys go to its successor.
            assert without[owner].owner(key) == others[0]


@pytest.mark.parametrize(
    "sharding",
    [
        Ring(["a", "b"], hash="md5", points_per_weight=4),
        Ring({"a": 1, "b": 2}),
        Modulo(["a"]),
        Rendezvous({"a": 3, "b": 1}),
        Jump(["a", "b"], hash="murmur"),
        Ring.placed({"a": [0.5], "b": [0.0, 0.25]}),
    ],
)
def test_repr_round_trips_through_eval(sharding):
    from_repr = eval(repr(sharding))
    assert from_repr.owners(KEYS[:200]) == sharding.owners(KEYS[:200])
    assert from_repr.weights == sharding.weights
    assert repr(from_repr) == repr(sharding)


def test_repr_abbreviates_many_nodes():
    text = repr(Modulo([f"n{number}" for number in range(30)]))
    assert text.endswith("'n7', ...], hash='fnv1a_64') with 30 nodes>")


def test_html_repr_is_a_table_with_escaped_names():
    page = Ring({"<b>a": 2, "c": 1}, points_per_weight=2)._repr_html_()
    assert "<td>&lt;b&gt;a</td><td>2</td><td>4</td>" in page
    assert "points_per_weight 2" in page
    assert "share of the circle" in page
    assert "<th scope='col'>weight</th>" in Jump(["a"])._repr_html_()


def test_moved_reports_count_and_share():
    moved = Moved(200, {("a", "c"): 30, ("b", "c"): 20})
    assert (moved.moved, moved.share) == (50, 0.25)
    assert str(moved) == "50 of 200 keys moved, 25.0%"
    assert Moved(0, {}).share == 0


def test_balance_is_relative_to_weighted_fair_share():
    # Modula with weights 1 and 3 gives the nodes a quarter and three quarters of the hashes.
    found = balance(Modulo({"a": 1, "b": 3}, hash="md5"), KEYS)
    assert found.fair == {"a": 1500.0, "b": 4500.0}
    ratios = [found.counts["a"] / 1500, found.counts["b"] / 4500]
    assert (found.low, found.peak) == (min(ratios), max(ratios))
    assert found.deviation == pytest.approx(math.hypot(ratios[0] - 1, ratios[1] - 1) / 2**0.5)
    with pytest.raises(ValueError, match="balance needs at least one key"):
        balance(Ring(["a"]), [])


def test_more_points_make_a_ring_more_even():
    nodes = [f"n{number}" for number in range(10)]
    deviations = [
        balance(Ring(nodes, hash="md5", points_per_weight=count), KEYS).deviation
        for count in (1, 20, 400)
    ]
    assert deviations == sorted(deviations, reverse=True)
    assert deviations[0] > 0.5
    assert deviations[2] < 0.1


def test_monotonicity_counts_moves_between_old_nodes():
    ring = Ring(["a", "b", "c"])
    found = monotonicity(ring, ring.add("d"), KEYS)
    assert (found.is_monotone, found.between_old, found.keys) == (True, 0, len(KEYS))
    assert found.to_new == ring.add("d").counts(KEYS)["d"]
    modulo = Modulo(["a", "b", "c"])
    found = monotonicity(modulo, modulo.add("d"), KEYS)
    assert not found.is_monotone
    assert found.to_new + found.between_old == modulo.moved(modulo.add("d"), KEYS).moved
    with pytest.raises(ValueError, match="the larger view lacks c"):
        monotonicity(ring, ring.remove("c"), KEYS)


def views(kind):
    """Return six clients' views of six nodes, each missing a different one to three nodes."""
    nodes = [f"n{number}" for number in range(6)]
    lost = [nodes[number:] + nodes[:number] for number in range(6)]
    known = [set(nodes) - set(some[: 1 + number // 2]) for number, some in enumerate(lost)]
    return [kind([node for node in nodes if node in some], hash="md5") for some in known]


def test_spread_and_load_are_small_on_a_ring_and_large_with_modulo():
    ring, modulo = (spread(views(kind), KEYS) for kind in (Ring, Modulo))
    assert ring.mean < 0.75 * modulo.mean
    assert ring.largest < modulo.largest
    for found in (ring, modulo):
        assert sum(found.counts.values()) == len(KEYS)
        assert max(found.counts) == found.largest
        weighed = sum(owners * count for owners, count in found.counts.items())
        assert found.mean == weighed / len(KEYS)
    ring_load, modulo_load = (load(views(kind), KEYS) for kind in (Ring, Modulo))
    assert ring_load.ratio < 0.8 * modulo_load.ratio
    # Each (key, owner) pair counts once in both measures.
    assert sum(ring_load.counts.values()) == round(ring.mean * len(KEYS))
    assert ring_load.largest == max(ring_load.counts.values())
    assert ring_load.ratio == ring_load.largest / (len(KEYS) / 6)


def test_spread_and_load_of_one_view_are_its_owners_and_counts():
    ring = Ring(["a", "b", "c"])
    assert spread([ring], KEYS * 2).counts == {1: len(KEYS)}
    assert load([ring], KEYS * 2).counts == ring.counts(KEYS)
    for measure in (spread, load):
        with pytest.raises(ValueError, match="at least one view and one key are required"):
            measure([], KEYS)
        with pytest.raises(ValueError, match="at least one view and one key are required"):
            measure([ring], [])
