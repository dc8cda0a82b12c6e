"""The bounds of lesson 7.10 hold in its failures and in random ones, and end where it says."""

import random
from functools import cache

import pytest

from redislab.experiments.two_level import (
    FAILURES,
    Design,
    ExpiringCopies,
    HeartbeatCopies,
    InvalidatedCopies,
    Shop,
    compare,
    run_trial,
)
from redislab.experiments.two_level.shop import PRICE_KEY, start_lab
from redislab.experiments.two_level.trials import SCRIPTS, disconnect
from tests.notebooks.definitions import lesson_code, load_definitions
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

VIAS = ("pubsub", "tracking")


@cache
def lesson_classes():
    return load_definitions(lesson_code("07-caching/two-level-caches"))


def bounded_designs():
    """Return both bounds, as the package has them and as the solutions do."""
    classes = lesson_classes()
    return [
        Design(ExpiringCopies),
        Design(classes["Bounded"]),
        *(Design(each, via) for each in (HeartbeatCopies, classes["Trusting"]) for via in VIAS),
    ]


def random_faults(seed):
    """Return a script of brief and overlapping faults. It loses the master at most once."""

    def script(shop):
        rng, lab = random.Random(seed), shop.lab
        lab.configure(down_after_ms=3000)  # so that a brief freeze causes no failover
        loss_step, master = rng.randrange(40), "redis-1"

        def freeze_briefly():
            with lab.faults.freeze():
                lab.run_for(rng.uniform(0.05, 1.3))
            lab.run_for(1.1)

        for step in range(25):
            for process in rng.sample(shop.processes, 4):
                match rng.randrange(8):
                    case 0:
                        lab.drop(process.name, master)
                    case 1:
                        lab.cut(process.name, master, rng.choice(["both", "a->b", "b->a"]))
                    case 2:
                        lab.delay(process.name, master, rng.uniform(0, 0.4))
                    case 3:
                        process.hold_next_reply(rng.uniform(0, 2))
                    case 4:
                        process.handling_seconds = rng.choice([0, 0.1, 0.6])
                    case 5:
                        process.reply_seconds = rng.choice([0, 0.05, 0.4])
                    case _:
                        lab.heal(process.name, master)
            if step == loss_step:
                lab.run_for(0.05)  # a lost write is outside the bound
                rng.choice([lab.faults.freeze, lab.faults.crash])()
                master = "redis-2"
            elif rng.random() < 0.1:
                freeze_briefly()
            shop.change(*rng.sample(shop.keys[:4], 2))
            lab.run_for(rng.expovariate(3))

    return script


@pytest.mark.parametrize("seed", sweep(range(8), [2]))
@pytest.mark.parametrize("failure", SCRIPTS)
def test_bound_holds_in_every_failure_and_reads_recover(failure, seed):
    for result in compare(bounded_designs(), failure, seed=seed):
        assert result.longest <= 1
        assert result.samples[-1].staleness == 0


@pytest.mark.parametrize("seed", sweep(range(40), [0, 1]))
def test_bound_holds_in_brief_and_overlapping_faults(seed):
    naive = [Design(InvalidatedCopies, via) for via in VIAS]
    *bounded, pubsub, tracking = compare(
        [*bounded_designs(), *naive], random_faults(seed), seed=seed
    )
    assert max(each.longest for each in bounded) <= 1
    assert all(each.failed < len(each.samples) for each in bounded)
    assert max(pubsub.longest, tracking.longest) > 1


@pytest.mark.parametrize("seed", sweep(range(10), [1]))
def test_each_class_of_the_lesson_fails_exactly_where_the_text_says(seed):
    silent = {"hung master", "slow subscriber"}
    expected = {
        ("Expiring", "nothing"): {"overtaken fill"},
        ("Invalidated", "pubsub"): set(FAILURES) - {"failover"},
        ("Invalidated", "tracking"): set(FAILURES),
        **{("Clearing", via): {"overtaken fill", *silent} for via in VIAS},
        **{("Guarded", via): silent for via in VIAS},
    }
    designs = [Design(lesson_classes()[name], via) for name, via in expected]
    found = {case: set() for case in expected}
    for failure in FAILURES:
        for case, result in zip(expected, compare(designs, failure, seed=seed), strict=True):
            if result.longest > 1:
                found[case].add(failure)
    assert found == expected


@pytest.mark.parametrize("failure", ["expiry", "expiry during a fill"])
def test_no_heartbeat_copy_outlives_its_key(failure):
    heartbeats = [each for each in bounded_designs() if each.via != "nothing"]
    *results, plain = compare([*heartbeats, Design(InvalidatedCopies, "pubsub")], failure)
    assert [each.longest for each in results] == [0] * 4
    assert plain.is_still_stale


def lose_a_write(shop):
    shop.lab.cut("redis-1", "redis-2")
    shop.change(PRICE_KEY)
    shop.lab.faults.failover()


def keep_the_replaced_master(shop):
    shop.lab.faults.partition("master")
    shop.lab.run_for(5)
    shop.lab.cut("client", "redis-1")
    shop.change(PRICE_KEY)


@pytest.mark.parametrize("script", [lose_a_write, keep_the_replaced_master])
def test_bound_does_not_cover_a_server_that_lacks_the_change(script):
    for result in compare(bounded_designs(), script):
        assert result.is_still_stale
        assert result.longest > 3


def test_heartbeat_notices_the_end_of_tracking_while_the_listener_is_fine():
    def kill_data_connections(shop):
        shop.lab.cli("CLIENT KILL TYPE normal", "redis-1")
        shop.change(PRICE_KEY)

    designs = [Design(each, "tracking") for each in (HeartbeatCopies, lesson_classes()["Guarded"])]
    heartbeat, guarded = compare(designs, kill_data_connections)
    assert heartbeat.longest <= 1
    assert guarded.is_still_stale


def test_counted_commands_are_those_that_the_server_ran():
    with start_lab() as lab, Shop(lab, bounded_designs()) as shop:
        lab.run_for(1)
        disconnect(shop)
        lab.run_for(2)
        sent = [name for process in shop.processes for _, name, _ in process.commands]
        stats = lab.client().info("commandstats")
        assert stats["cmdstat_get"]["calls"] == sent.count("GET") > 100
        assert stats["cmdstat_pttl"]["calls"] == sent.count("PTTL") > 10


@pytest.mark.parametrize(("name", "value"), [("failure", "flood"), ("via", "pigeon")])
def test_unknown_argument_is_rejected(name, value):
    with pytest.raises(ValueError, match=value):
        run_trial(InvalidatedCopies, **{name: value})
