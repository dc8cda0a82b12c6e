"""The engine's incrementally updated memory usage equals a full recount after every command."""

from contextlib import suppress
from random import Random

import pytest

from redislab.engine import COMMAND_MODULES, fake, footprint, load_commands
from redislab.engine.errors import CommandError
from redislab.engine.footprint import weigh
from redislab.engine.memory import MemoryMeter
from redislab.engine.sizes import string_bytes
from redislab.engine.table import HANDLERS
from redislab.engine.values import EncodingLimits
from redislab.server.command_specs import COMMANDS
from tests.differential.harness import read_cases
from tests.engine.callers import TestCaller
from tests.engine.recount import recount

load_commands()
DATA_COMMANDS = {
    name: handler
    for name, handler in HANDLERS.items()
    if handler.__module__.removeprefix("redislab.engine.") in COMMAND_MODULES
}
# The command sequences in `tests/differential/calls/*.txt`, reused here as a workload.
CALL_CASES = list(read_cases())
# Values change their encoding, and streams get new nodes, after a few elements.
TINY_ENCODING_LIMITS = EncodingLimits(
    3, 8, 3, 3, 8, stream_node_max_entries=2, hll_sparse_max_bytes=30
)


class RecountingCaller(TestCaller):
    """Compares the running count with a recount after every command."""

    def __init__(self, limits=None):
        super().__init__()
        self.engine.limits = limits or EncodingLimits()
        self.engine.proto_max_bulk_len = 1 << 20
        self.meter = MemoryMeter(self.engine)
        self.ran = set()
        self.volatile = limits is not None

    def check_call(self, words):
        """Run a call if it is a data command, then compare the count with a recount."""
        name = words[0].lower()
        if name == b"select" and words[1:] and words[1].isdigit():
            self.db = self.engine.databases[int(words[1]) % 16]
        if name not in DATA_COMMANDS:
            name = b"|".join(words[:2]).lower()
        if name not in DATA_COMMANDS or not fits_arity(name, words):
            return
        with suppress(CommandError):
            DATA_COMMANDS[name](self, list(words))
            self.ran.add(name)
        self.assert_counts_match(words)

    def assert_counts_match(self, words):
        assert self.meter.measure() == recount(self.engine), words
        db = self.db
        for value in db.values.values():
            # The allocator's rounding could hide a small error in the total.
            assert isinstance(value, bytes | bytearray) or value.weight == weigh(value), words
            for group in fake.groups(value).values() if type(value) is fake.Stream else ():
                names = sum(string_bytes(name) + len(name) for name in group.consumers)
                assert group.name_bytes == names, words
        assert db.accessed.keys() == db.values.keys(), words
        candidates = db.ledger.sampler(db, volatile=self.volatile).keys
        assert sorted(candidates) == sorted(db.expires if self.volatile else db.values), words


def fits_arity(name, words):
    arity = COMMANDS[name].arity
    return len(words) == arity if arity > 0 else len(words) >= -arity


@pytest.mark.parametrize(
    "limits", [None, TINY_ENCODING_LIMITS], ids=["default limits", "tiny limits"]
)
def test_memory_count_matches_a_recount_after_each_differential_test_command(limits):
    ran = set()
    for case in CALL_CASES:
        c = RecountingCaller(limits)
        for call in case.calls:
            c.check_call(call.words)
        ran |= c.ran
    writes = {name for name in DATA_COMMANDS if "write" in COMMANDS[name].flags}
    assert writes - ran <= {b"restore-asking"}  # the same handler as RESTORE


@pytest.mark.parametrize("family", ["lists", "hashes", "sets", "sorted_sets", "streams", "keys"])
def test_count_is_exact_after_calls_in_random_order(family):
    random = Random(family)
    calls = [call.words for case in CALL_CASES if case.family == family for call in case.calls]
    for limits in (None, TINY_ENCODING_LIMITS):
        c = RecountingCaller(limits)
        for words in random.choices(calls, k=800):
            c.now_ms += random.choice([0, 0, 50, 30_000])
            c.check_call(words)


def test_count_is_exact_for_elements_of_every_size():
    random = Random(1)
    templates = [
        "rpush l {v} {v}", "lpush l {v}", "lpop l", "rpop l 2", "lset l 0 {v}", "ltrim l 1 -1",
        "lmove l m left right", "hset h {n} {v}", "hset h {n} {v} {v} {n}", "hdel h {n}",
        "sadd s {v}", "sadd i {v}", "spop s", "zadd z {n}.5 {v}", "zpopmin z", "append a {v}",
        "xadd x * f {v}", "xadd x maxlen ~ {n} * f {v}", "xtrim x maxlen {n}", "set {v} {v}",
        "xadd y {n}-1 f {v}", "xdel y {n}-1", "xtrim y minid {n}",
    ]  # fmt: skip
    c = RecountingCaller()
    for template in random.choices(templates, k=600):
        size = random.choice([1, 20, 45, 64, 511, 512, 1024, 5000, 70_000])
        value = random.choice(["x" * size, random.getrandbits(random.choice([6, 20, 70])) - 30])
        c.check_call(template.format(v=value, n=random.randrange(1, 30)).encode().split())


@pytest.mark.parametrize(
    ("add", "remove"),
    [
        ("rpush k m{}", "lpop k"),
        ("hset k f{} v", "hdel k f{}"),
        ("sadd k m{}", "srem k m{}"),
        ("sadd k {}", "srem k {}"),
        ("zadd k 1 m{}", "zpopmin k"),
        ("xadd k * f {}", "xtrim k maxlen 599"),
    ],
)
def test_a_write_does_not_walk_through_its_collection(add, remove, monkeypatch):
    c = TestCaller()
    c.engine.limits.set_max_intset_entries = 1000
    meter = MemoryMeter(c.engine)
    for number in range(600):
        c(*add.format(number).split())
    meter.measure()
    with monkeypatch.context() as patch:
        patch.delattr(footprint, "weigh")
        for number in range(600, 700):
            for template in (add, remove):
                c(*template.format(number).split())
                running = meter.measure()
    assert running == recount(c.engine)


def test_memory_meter_catches_up_in_bounded_steps_and_forgets_deleted_keys():
    c = TestCaller()
    meter = MemoryMeter(c.engine)
    for number in range(3000):
        c("set", number, "x")
    assert meter.catch_up()
    assert 0 < meter.settled < recount(c.engine)
    c("del", *range(3000))
    assert meter.catch_up()
    assert (meter.is_exact, meter.settled) == (True, 0)
