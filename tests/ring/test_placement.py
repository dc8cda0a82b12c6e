"""Tests of the proxy's key placement: server order, labels, ejection, hash tags and caches."""

from collections import Counter
from random import Random

import pytest

from redislab.ring import vectors
from redislab.ring.cache import CACHED_KEYS_MAX, KEY_LENGTH_MAX, KeyCache, KeyListCache
from redislab.ring.distributions import Continuum, Slots, ketama_counts, points_of
from redislab.ring.hashes import HASHES
from redislab.ring.placement import Placement
from redislab.ring.servers import Server, sort_servers

THREE_SERVERS = [Server("127.0.0.1", port) for port in (7601, 7602, 7603)]
KEYS = [b"key:%d" % number for number in range(3000)]
UNEVEN_WEIGHTS = (4, 6, 10, 4, 11, 17, 14, 17, 7, 10)


@pytest.mark.parametrize(
    ("text", "label"),
    [
        ("10.0.0.1:7601:1", b"10.0.0.1:7601"),
        ("10.0.0.1:7601:1 shard-a", b"shard-a"),
        ("10.0.0.1:11211:1", b"10.0.0.1"),
        ("10.0.0.1:11211:1 shard-a", b"shard-a"),
        ("10.0.0.1:07601:1", b"10.0.0.1:07601"),
        ("10.0.0.1:011211:1", b"10.0.0.1"),
        ("/run/redis.sock:1", b"/run/redis.sock:"),
        ("/run/redis.sock:1 größer", "größer".encode()),
    ],
)
def test_server_label(text, label):
    assert Server.parse(text).label == label


@pytest.mark.parametrize("text", ["127.0.0.1:7601:3", "::1:7601:1 six", "/run/redis.sock:2 a"])
def test_server_text_round_trips(text):
    assert str(Server.parse(text)) == text


def test_weight_overflowing_c_int_is_rejected():
    with pytest.raises(ValueError, match="has an invalid weight"):
        Server.parse("127.0.0.1:7601:99999999999")


def test_servers_are_sorted_by_label_length_then_bytes():
    names = ["b", "aa", "Z", "ä", "a"]
    servers = sort_servers([Server("h", 1, 1, name) for name in names])
    assert [server.name for server in servers] == ["Z", "a", "b", "aa", "ä"]


def test_ketama_point_counts_use_float32_rounding():
    exact = [weight * 400 // sum(UNEVEN_WEIGHTS) * 4 for weight in UNEVEN_WEIGHTS]
    counted = ketama_counts(UNEVEN_WEIGHTS)
    assert exact == [64, 96, 160, 64, 176, 272, 224, 272, 112, 160]
    assert counted == [60, 92, 160, 60, 176, 272, 224, 272, 112, 160]
    assert ketama_counts([1] * 24) == [160] * 24
    assert ketama_counts([1] * 25) == [156] * 25


def test_hash_belongs_to_first_point_at_or_after_it():
    continuum = Continuum([(7, [10, 30]), (3, [20])])
    owners = {0: 7, 10: 7, 11: 3, 20: 3, 21: 7, 30: 7, 31: 7, 2**32 - 1: 7}
    assert {value: continuum.owner(value) for value in owners} == owners
    assert [continuum.point(value) for value in (0, 11, 30, 31)] == [10, 20, 30, 10]
    assert list(continuum.owners_of(list(owners))) == list(owners.values())


def test_first_owner_wins_when_points_collide():
    continuum = Continuum([(1, [5]), (0, [9]), (2, [5])])
    assert [continuum.owner(value) for value in (0, 5, 6, 10)] == [1, 1, 0, 1]


def test_bulk_lookup_handles_densely_clustered_points():
    random = Random(3)
    places = random.sample(range(5000), 1000)
    continuum = Continuum([(0, places[:500]), (1, places[500:])])
    values = [random.randrange(6000) for _ in range(2000)] + [2**32 - 1]
    assert list(continuum.owners_of(values)) == [continuum.owner(value) for value in values]


def test_modula_has_one_slot_per_unit_of_weight():
    slots = Slots([(4, 1), (9, 3)])
    assert [slots.owner(value) for value in range(8)] == [4, 9, 9, 9] * 2
    assert list(slots.owners_of(list(range(8)))) == [4, 9, 9, 9] * 2
    assert slots.point(2**32 - 1) == 3


@pytest.mark.parametrize("table", [Continuum([]), Slots([])])
def test_a_table_without_points_has_no_owner(table):
    with pytest.raises((IndexError, ZeroDivisionError)):
        table.owner(1)
    with pytest.raises((IndexError, ZeroDivisionError)):
        table.owners_of([1])


@pytest.mark.parametrize("hash_name", HASHES)
@pytest.mark.parametrize("distribution", ["ketama", "modula"])
def test_bulk_placement_matches_single_key_placement(hash_name, distribution, monkeypatch):
    servers = [Server("10.0.0.1", 7000 + n, weight) for n, weight in enumerate(UNEVEN_WEIGHTS)]
    placement = Placement(servers, hash=hash_name, distribution=distribution, hash_tag="{}")
    placement.rebuild([0, 2, 3, 7])
    keys = [*KEYS[:400], b"", b"{}", b"a{b}c", b"\xff{\x80}" * 40]
    one_by_one = [placement.index_of(key) for key in keys]
    assert list(placement.indexes_of(keys)) == one_by_one
    monkeypatch.setattr(vectors, "has_numpy", lambda: False)
    assert list(placement.indexes_of(keys)) == one_by_one


@pytest.mark.parametrize(
    ("key", "part"),
    [
        (b"plain", b"plain"),
        (b"a{tag}b", b"tag"),
        (b"{x}{y}", b"x"),
        (b"a{}b{c}", b"a{}b{c}"),
        (b"{{}}", b"{"),
        (b"}{", b"}{"),
        (b"a{b", b"a{b"),
    ],
)
def test_hash_tag_selects_the_hashed_part(key, part):
    placement = Placement(THREE_SERVERS, hash_tag="{}")
    assert placement.hashed_part(key) == part
    assert placement.owner(key) == Placement(THREE_SERVERS).owner(part)
    assert placement.explain(key).hashed == part


@pytest.mark.parametrize("distribution", ["ketama", "modula"])
def test_ejection_moves_keys_and_return_restores_them(distribution):
    placement = Placement(THREE_SERVERS, distribution=distribution)
    index_of = placement.index_of
    before = [index_of(key) for key in KEYS]
    placement.rebuild([0, 2])
    during = [index_of(key) for key in KEYS]
    assert set(during) == {0, 2}
    assert placement.live == (0, 2)
    stayed = [old for old, new in zip(before, during, strict=True) if old == new]
    others = len(KEYS) - before.count(1)
    assert len(stayed) == others if distribution == "ketama" else len(stayed) < others * 0.8
    placement.rebuild(range(3))
    assert [index_of(key) for key in KEYS] == before


@pytest.mark.parametrize("distribution", ["ketama", "modula", "random"])
@pytest.mark.parametrize("count", [1, 3])
def test_lookup_fails_without_a_live_server(distribution, count):
    placement = Placement(THREE_SERVERS[:count], distribution=distribution, random=Random(1))
    placement.index_of(b"remembered")
    placement.rebuild([])
    for lookup in (placement.index_of, placement.owner, placement.explain):
        with pytest.raises(LookupError, match="the pool has no live servers"):
            lookup(b"remembered")
    with pytest.raises(LookupError, match="the pool has no live servers"):
        placement.indexes_of([b"remembered"])


def test_single_server_owns_all_keys_without_hashing():
    placement = Placement(THREE_SERVERS[:1])
    explanation = placement.explain(b"key")
    assert (explanation.index, explanation.value, explanation.point, explanation.server) == (
        0,
        None,
        None,
        THREE_SERVERS[0],
    )
    assert list(placement.indexes_of([b"a", b""])) == [0, 0]


def test_random_distribution_ignores_weights_and_ejected_servers():
    servers = [Server("10.0.0.1", 7000 + number, 1 + 9 * number) for number in range(4)]
    placement = Placement(servers, distribution="random", random=Random(7))
    placement.rebuild([0, 1, 3])
    counts = Counter(placement.index_of(b"key") for _ in range(3000))
    assert sorted(counts) == [0, 1, 3]
    assert all(850 < count < 1150 for count in counts.values())
    assert set(placement.indexes_of([b"key"] * 50)) == {0, 1, 3}
    same_seed = Placement(servers, distribution="random", random=Random(7))
    placement = Placement(servers, distribution="random", random=Random(7))
    assert list(same_seed.indexes_of(KEYS)) == list(placement.indexes_of(KEYS))


def test_placement_repr_shows_live_server_count():
    placement = Placement(THREE_SERVERS, hash="md5", distribution="modula")
    placement.rebuild([0, 2])
    assert repr(placement) == "<Placement of 2 of 3 servers, modula, md5>"


def test_explanation_has_hash_point_and_server():
    placement = Placement(THREE_SERVERS)
    for key in KEYS[:200]:
        explanation = placement.explain(key)
        assert explanation.value == HASHES["fnv1a_64"](key)
        assert explanation.point in [
            place for server in THREE_SERVERS for place in points_of(server.label, 160)
        ]
        assert explanation.point in points_of(explanation.server.label, 160)
        assert explanation.server == placement.servers[explanation.index] == placement.owner(key)
    slot = Placement(THREE_SERVERS, distribution="modula").explain(b"key")
    assert slot.point == HASHES["fnv1a_64"](b"key") % 3 == slot.index


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"servers": []}, "a pool needs at least one server"),
        ({"hash": "sha1"}, "'sha1' is not a valid hash"),
        ({"distribution": "ring"}, "'ring' is not a valid distribution"),
        ({"hash_tag": "{"}, "a hash tag must be two characters"),
        ({"hash_tag": "{}}"}, "a hash tag must be two characters"),
        ({"distribution": "random"}, "needs a random number generator"),
    ],
)
def test_invalid_pool_settings_are_rejected(settings, message):
    with pytest.raises(ValueError, match=message):
        Placement(**{"servers": THREE_SERVERS, **settings})


def test_key_cache_memoizes_within_its_limits():
    calls = []

    def recording_lookup(key):
        calls.append(key)
        return len(key)

    cache = KeyCache(recording_lookup)
    assert [cache[b"ab"], cache[b"ab"]] == [2, 2]
    assert calls == [b"ab"]
    for number in range(CACHED_KEYS_MAX * 2):
        assert cache[b"%d" % number] == len(str(number))
        assert len(cache) <= CACHED_KEYS_MAX
    long = b"x" * (KEY_LENGTH_MAX + 1)
    assert cache[long] == cache[long] == len(long)
    assert calls.count(long) == 2


def test_key_list_cache_keeps_recent_lists_but_not_long_ones():
    calls = []

    def recording_lookup(name, keys):
        calls.append(name + "".join(keys[:3]))
        return [len(key) for key in keys]

    cache = KeyListCache(recording_lookup)
    assert cache("x", ["a", "bc"]) == cache("x", ["a", "bc"]) == [1, 2]
    assert cache("y", ["a", "bc"]) == [1, 2]
    assert cache("x", ["a", "bcd"]) == [1, 3]
    assert calls == ["xabc", "yabc", "xabcd"]
    for number in range(3):
        cache("z", [str(number)])
    assert cache("x", ["a", "bcd"]) == [1, 3]
    assert cache("x", ["a", "bc"]) == [1, 2]
    assert calls == ["xabc", "yabc", "xabcd", "z0", "z1", "z2", "xabc"]
    long = ["k"] * (CACHED_KEYS_MAX + 1)
    assert cache("x", long) == cache("x", long)
    assert calls[-2:] == ["xkkk", "xkkk"]
