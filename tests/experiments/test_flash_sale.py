"""The search of lesson 7.2: which runs it tries, how it judges them, and where it gives up."""

import asyncio
from dataclasses import replace
from itertools import permutations
from math import comb

import pytest
import redis

from redislab.experiments import flash_sale
from redislab.experiments.flash_sale import Scenario, explore, run_failover, sale, search
from redislab.views import SaleOrdersView, SaleView
from redislab.views.resume import resume_recording

ALONE = sale(stock=5, customers=("alice",))


def recording(*names):
    return Scenario({name: (name,) for name in names}, (), lambda _: "")


def logs(result):
    return sorted("".join(run.data.get("log", [])) for run in result.runs)


def pushes(count, *, transaction):
    async def push(cache, name):
        pipeline = cache.pipeline(transaction=transaction)
        for _ in range(count):
            pipeline.rpush("log", name)
        await pipeline.execute()

    return push


def test_every_interleaving_of_two_pipelines_is_tried_once():
    result = explore(pushes(3, transaction=False), recording("a", "b"))
    assert result.is_complete
    assert len(result.runs) == len(set(logs(result))) == comb(6, 3)


def test_nothing_gets_into_a_transaction():
    result = explore(pushes(2, transaction=True), recording("a", "b"), fault="crash")
    assert logs(result) == ["aabb", "bbaa"]


async def push_with_gather(cache, _name):
    await asyncio.gather(*(cache.rpush("log", each) for each in "123"), return_exceptions=True)
    await cache.rpush("log", ".")


async def push_with_task_group(cache, _name):
    async with asyncio.TaskGroup() as group:
        for each in "123":
            group.create_task(cache.rpush("log", each))
    await cache.rpush("log", ".")


@pytest.mark.parametrize("function", [push_with_gather, push_with_task_group])
def test_concurrent_commands_of_one_request_run_in_every_order_and_crash_anywhere(function):
    finished = ["".join(each) + "." for each in permutations("123")]
    crashed = ["".join(each) for count in (1, 2, 3) for each in permutations("123", count)]
    assert logs(explore(function, recording("a"), fault="crash")) == sorted(finished + crashed)


def test_concurrent_task_can_take_two_steps_before_its_sibling_takes_one():
    async def push_twice(cache):
        await asyncio.gather(cache.rpush("log", "1"))
        await asyncio.gather(cache.rpush("log", "2"))

    async def push(cache, _name):
        await asyncio.gather(push_twice(cache), cache.rpush("log", "x"))

    assert logs(explore(push, recording("a"))) == ["12x", "1x2", "x12"]


def test_rivals_arrive_in_order_at_every_point_and_are_not_interrupted():
    scenario = replace(recording("a", "b", "c"), rivals=("b", "c"))
    result = explore(pushes(2, transaction=False), scenario)
    assert logs(result) == ["aabbcc", "abbacc", "abbcca", "bbaacc", "bbacca", "bbccaa"]


def test_lockstep_is_one_run_in_which_the_actors_take_turns():
    scenario = replace(recording("a", "b", "c"), lockstep=True)
    assert logs(explore(pushes(2, transaction=False), scenario)) == ["abcabc"]


def test_transaction_prints_a_line_for_each_command():
    (run,) = explore(pushes(2, transaction=True), recording("a")).runs
    assert str(run).splitlines()[:5] == [
        "  a  MULTI",
        "     RPUSH log a",
        "     RPUSH log a",
        "     EXEC -> [1, 2]",
        "  a  returns None",
    ]


def test_run_has_the_strings_lists_and_hashes():
    async def store(cache, name):
        await cache.pipeline().set("s", name).rpush("l", name).hset("h", "f", name).execute()

    (run,) = explore(store, recording("a")).runs
    assert run.data == {"s": "a", "l": ["a"], "h": {"f": "a"}}


def test_type_of_a_step_is_public_so_that_the_reference_can_link_to_it():
    (run,) = explore(pushes(1, transaction=True), recording("a")).runs
    assert type(run.steps[0]).__name__ in flash_sale.__all__


def test_crash_comes_between_each_two_commands_and_allows_no_cleanup():
    async def push(cache, _name):
        try:
            await cache.rpush("log", "1")
            await cache.rpush("log", "2")
        finally:
            await cache.rpush("log", "3")

    assert logs(explore(push, recording("a"), fault="crash")) == ["1", "12", "123"]


@pytest.mark.parametrize(("retries", "log", "answers"), [(1, "aa", {"a": True}), (0, "a", {})])
def test_lost_reply_is_retried_by_redis_py_or_raised(retries, log, answers):
    async def push(cache, name):
        return await cache.rpush("log", name)

    _, lost = explore(push, recording("a"), fault="lost reply", retries=retries).runs
    assert ("".join(lost.data["log"]), lost.answers) == (log, answers)


def test_loading_a_script_is_not_a_step():
    async def push(cache, name):
        await cache.register_script("redis.call('RPUSH', KEYS[1], ARGV[1])")(["log"], [name])

    assert logs(explore(push, recording("a", "b"))) == ["ab", "ba"]


@pytest.mark.parametrize("rivals", [(), ("b",)])
def test_request_that_polls_for_a_lock_lets_the_holder_finish(rivals):
    async def push(cache, name):
        while not await cache.set("lock", name, nx=True):
            continue
        await cache.pipeline().rpush("log", name).delete("lock").execute()

    result = explore(push, replace(recording("a", "b"), rivals=rivals))
    assert result.is_complete
    assert set(logs(result)) == {"ab", "ba"}


async def poll_forever(cache, _name):
    while True:
        await cache.get("stock")


async def sleep_forever(_cache, _name):
    await asyncio.Event().wait()


@pytest.mark.parametrize("function", [poll_forever, sleep_forever])
def test_request_that_never_ends_is_a_failure(function):
    result = explore(function, recording("a"))
    assert not result.is_complete
    assert "didn't finish" in result.failure.problem


def test_search_that_is_cut_short_says_so(monkeypatch):
    monkeypatch.setattr(search, "RUNS_MAX", 3)
    result = explore(pushes(2, transaction=False), recording("a", "b"))
    assert str(result) == "None of the first 3 runs went wrong."


def test_caller_can_limit_the_runs():
    result = explore(pushes(2, transaction=False), recording("a", "b"), runs_max=2)
    assert (len(result.runs), result.is_complete) == (2, False)


async def forgets_await(cache, _name):
    return cache.get("stock")


async def uses_the_wrong_type(cache, name):
    await cache.rpush("stock", name)


async def times_out(cache, _name):
    await asyncio.wait_for(cache.blpop("nothing"), 0)


@pytest.mark.parametrize(
    ("function", "error"),
    [
        (forgets_await, TypeError),
        (uses_the_wrong_type, redis.ResponseError),
        (times_out, TimeoutError),
    ],
)
def test_error_in_the_function_reaches_the_caller(function, error):
    with pytest.raises(error):
        explore(function, sale())


def test_invalid_arguments_are_rejected():
    with pytest.raises(ValueError, match="no fault 'fire'"):
        explore(poll_forever, sale(), fault="fire")
    with pytest.raises(ValueError, match="at least one replica"):
        run_failover(poll_forever, replicas=0)
    with pytest.raises(ValueError, match="no run to draw"):
        SaleView(None, "Nothing")


@pytest.mark.parametrize(
    ("taken", "orders", "answer", "verdict"),
    [
        (1, 1, True, "Nothing went wrong"),
        (2, 2, True, "alice asked for one item, and has 2 orders"),
        (1, 0, True, "alice got a yes, but has no order"),
        (1, 1, False, "alice got a no, but has an order"),
        (0, 1, True, "from 5 to 5, but the order count is 1"),
        (0, 0, False, "refused, although the stock is still 5"),
    ],
)
def test_verdict_and_diagram_follow_from_the_data(taken, orders, answer, verdict):
    async def buy(cache, order):
        await cache.decr("stock", taken)
        for _ in range(orders):
            await cache.rpush("orders", order)
        return answer

    (run,) = explore(buy, ALONE).runs
    last = SaleView(run, "A sale").recording.frames[-1].state
    assert verdict in last["caption"]
    assert (last["verdict"] == "bad") == (verdict != "Nothing went wrong")
    assert last["holds"]["Redis"][0] == f"stock: {5 - taken}"


def test_the_opening_offers_other_orders_and_some_are_harmless():
    view = resume_recording(SaleOrdersView(seed=1).recording.to_json())
    verdicts = []
    for _ in range(5):
        view.take({"type": "press", "control": "try another order"})
        verdicts.append(view.recorder.last.state["verdict"])
    assert verdicts == ["", "", "", "", "bad"]
    assert resume_recording(view.recording.to_json()).recording.frames == view.recording.frames
