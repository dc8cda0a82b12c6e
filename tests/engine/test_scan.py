"""The guarantees of SCAN and its variants, the index behind them, and random sampling."""

from collections import Counter
from random import Random

import pytest

from redislab.engine.expiry import active_expire
from redislab.wire.replies import Reply, ReplyParser
from tests.engine.callers import TestCaller


def scan_once(c: TestCaller, *words: object) -> tuple[int, list[bytes]]:
    (reply,) = ReplyParser().feed(c(*words))
    assert reply.items is not None
    cursor, found = reply.items
    return int(cursor.text or b""), [_item_text(item) for item in found.items or ()]


def _item_text(item: Reply) -> bytes:
    assert item.text is not None
    return item.text


def test_a_full_iteration_returns_every_key_once() -> None:
    c = TestCaller()
    for number in range(1000):
        c("SET", f"key:{number}", number)
    found: list[bytes] = []
    cursor, keys = scan_once(c, "SCAN", 0, "COUNT", 7)
    found += keys
    while cursor:
        cursor, keys = scan_once(c, "SCAN", cursor, "COUNT", 7)
        found += keys
    assert sorted(found) == sorted(c.db.values)


@pytest.mark.parametrize("seed", range(5))
def test_stable_keys_are_returned_despite_concurrent_changes(seed: int) -> None:
    random = Random(seed)
    c = TestCaller()
    stay = {b"stay:%d" % number for number in range(200)}
    for key in sorted(stay):
        c("SET", key, 1)
    found: set[bytes] = set()
    cursor = 0
    others: list[int] = []
    while True:
        cursor, keys = scan_once(c, "SCAN", cursor, "COUNT", 5)
        found.update(keys)
        if not cursor:
            break
        others.append(random.randrange(10**6))
        c("SET", f"other:{others[-1]}", 1)
        c("DEL", f"other:{others[random.randrange(len(others))]}")
        if random.random() < 0.3:
            scan_once(
                c, "SCAN", 0
            )  # another client begins, which brings the cached order up to date
        if random.random() < 0.1:
            c.engine.scan_indexes.clear()
    assert stay <= found


def test_a_key_set_before_an_iteration_begins_is_seen_by_it() -> None:
    c = TestCaller()
    c("SET", "a", 1)
    assert scan_once(c, "SCAN", 0) == (0, [b"a"])
    c("SET", "b", 1)
    assert sorted(scan_once(c, "SCAN", 0)[1]) == [b"a", b"b"]
    c.engine.saved(c.engine.dirty)
    for name in ("x", "y"):
        c("SET", name, 1)
    assert sorted(scan_once(c, "SCAN", 0)[1]) == [b"a", b"b", b"x", b"y"]


def test_a_large_hash_is_walked_in_steps() -> None:
    c = TestCaller()
    for number in range(600):
        c("HSET", "h", f"f{number}", number)
    c.db.values[b"h"].packed = False
    fields: list[bytes] = []
    cursor, pairs = scan_once(c, "HSCAN", "h", 0, "COUNT", 50)
    assert len(pairs) == 100
    fields += pairs[::2]
    while cursor:
        cursor, pairs = scan_once(c, "HSCAN", "h", cursor, "COUNT", 50)
        fields += pairs[::2]
    assert sorted(fields) == sorted(c.db.values[b"h"])


def test_keys_with_equal_checksums_are_returned_together() -> None:
    # plumless and buckeroo have the same CRC-32.
    c = TestCaller()
    c("MSET", "plumless", 1, "buckeroo", 2)
    assert scan_once(c, "SCAN", 0, "COUNT", 1) == (0, [b"buckeroo", b"plumless"])


def scan_all(c: TestCaller, *words: object) -> list[bytes]:
    found: list[bytes] = []
    cursor = 0
    while True:
        cursor, part = scan_once(c, "SCAN", cursor, *words)
        found += part
        if not cursor:
            return found


def test_an_index_grows_and_shrinks_with_the_keys() -> None:
    c = TestCaller()
    random = Random(5)
    for size in (10, 5000, 300, 20_000, 3):
        while len(c.db.values) < size:
            c("SET", f"key:{random.randrange(10**9)}", 1)
        for key in list(c.db.values)[size:]:
            c("DEL", key)
        assert sorted(scan_all(c, "COUNT", 50)) == sorted(c.db.values)


def test_index_shrinks_after_mass_expiry() -> None:
    c = TestCaller()
    for number in range(5000):
        c("SET", f"key:{number}", 1, "PX", 10)
    c("SET", "stays", 1)
    scan_once(c, "SCAN", 0)
    c.now_ms += 20
    active_expire(c.engine, 10_000)
    steps = 1
    cursor, _ = scan_once(c, "SCAN", 0)
    while cursor:
        cursor, _ = scan_once(c, "SCAN", cursor)
        steps += 1
    assert steps < 5


def test_keys_inserted_directly_into_the_database_are_scanned() -> None:
    c = TestCaller()
    for number in range(100):
        c("SET", f"key:{number}", 1)
    scan_once(c, "SCAN", 0)
    c.db.values.update({b"loaded:%d" % number: b"1" for number in range(50)})
    assert len(set(scan_all(c))) == 150


@pytest.mark.parametrize("command", ["HRANDFIELD", "RANDOMKEY"])
def test_random_draws_are_uniform(command: str) -> None:
    c = TestCaller(seed=3)
    names = [f"n{number}" for number in range(1500)]
    for name in names:
        if command == "RANDOMKEY":
            c("SET", name, 1)
        else:
            c("HSET", "h", name, 1)
    words = [command] if command == "RANDOMKEY" else [command, "h"]
    drawn = Counter(c(*words) for _ in range(60_000))
    assert len(drawn) == len(names)
    assert 12 < min(drawn.values()) < max(drawn.values()) < 80  # 40 on average


def test_hrandfield_with_a_positive_count_returns_no_duplicates() -> None:
    c = TestCaller()
    for number in range(3000):
        c("HSET", "h", f"f{number}", number)
    for count in (1, 10, 900, 2000, 3000, 5000):
        (reply,) = ReplyParser().feed(c("HRANDFIELD", "h", count))
        fields = [_item_text(item) for item in reply.items or ()]
        assert len(set(fields)) == len(fields) == min(count, 3000)
        assert set(fields) <= set(c.db.values[b"h"])
