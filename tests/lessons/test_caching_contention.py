"""The figures, tables and opening views of lessons 7.2, 7.4, 7.5 and 7.7."""

from dataclasses import replace
from zlib import crc32

import pytest
import redis

from redislab.experiments.overload import Outcome
from redislab.lessons.caching import hot_keys, locks, sold_twice, stampede

RUN = Outcome(
    reads=1000,
    queries=60,
    missing_reads=400,
    missing_queries=50,
    bursts=(20, 20, 20),
    load=(),
    longest_queue=7,
    slow_reads=40,
    slowest=0.25,
    staleness=3.0,
    extra_keys=1,
    extra_bytes=1200,
    failures=2,
    problems=(),
    seconds=11,
    rate=100,
    missing_keys=5000,
)


async def buy_with_watch(cache, _order):
    async with cache.pipeline() as pipe:
        while True:
            try:
                await pipe.watch("stock")
                pipe.multi()
                return await pipe.decr("stock").execute()
            except redis.WatchError:
                continue


def sentence(figure, *position):
    return figure.outcomes[position].sentence


def test_sale_opens_with_two_buyers_of_one_item():
    caption = sold_twice.opening_view(1).recording.frames[-1].state["caption"]
    assert "the stock was 1, and alice and bob got a yes" in caption


@pytest.mark.end_to_end
def test_watch_conflicts_grow_with_the_customers():
    figure = sold_twice.conflicts_figure(buy_with_watch, 1)
    assert "no attempt fails" in sentence(figure, 1)
    few, many = (len(figure.outcomes[(count,)].marks[1].boxes) for count in (3, 12))
    assert 0 < 4 * few < many


@pytest.mark.end_to_end
def test_customer_who_is_turned_away_is_not_a_sale():
    async def keep_two(cache, order):
        return order not in {"order 0", "order 1"} and await buy_with_watch(cache, order)

    outcome = sold_twice.conflicts_figure(keep_two, 1).outcomes[6,]
    assert "to make 4 sales." in outcome.sentence
    assert "buy nothing: 2." in outcome.sentence
    assert len(outcome.marks[0].boxes) == 4


def test_fixed_window_lets_a_burst_of_three_through():
    async def allow(cache, user):
        _, count = await cache.pipeline().set(user, 0, ex=60, nx=True).incr(user).execute()
        return count <= 2

    assert sold_twice.count_burst(allow, 1) == 3


@pytest.mark.end_to_end
def test_searches_print_a_verdict_each_and_reject_a_run_that_differs(capsys):
    async def refuse(_cache, _order):
        return False

    with pytest.raises(AssertionError, match="differs from the lesson"):
        sold_twice.print_searches(refuse, refuse, refuse, "sim")
    assert capsys.readouterr().out.splitlines() == [
        *["refuse, no fault: 1 of 1 possible run went wrong."] * 2,
        *["refuse, lost reply: 1 of 1 possible run went wrong."] * 2,
        "buy_once, failover: Nothing went wrong.",
    ]


def state_during(view, words, share=0.9):
    """Return the state partway through a caption: by default, where the step buttons stop."""
    shown = {each.time: each.state for each in view.recording.frames}  # the last one at each time
    start = min(time for time in shown if words in shown[time]["caption"])
    end = min(time for time in shown if time > start and words not in shown[time]["caption"])
    return shown[max(time for time in shown if time <= start + share * (end - start))]


@pytest.mark.end_to_end
def test_stampede_opens_with_a_stampede_and_offers_a_scraper():
    view = stampede.opening_view(1)
    with view.app.lab:
        assert view.app.report().longest_queue > 6
        assert "start a scraper" in view.featured
        assert state_during(view, "key expires", share=0.4)["database"]["busy"]
        stampeding, recovered = (state_during(view, x) for x in ("queue builds up", "recovers"))
        assert stampeding["database"]["queued"] > 6
        assert stampeding["p99"] > 0.3
        assert recovered["p99"] < 0.01
        # The charts count a request when it ends, so they peak as the queue drains.
        draining = state_during(view, "recovers", share=0)
        assert draining["p99"] > 0.5
        assert draining["hit_rate"] < 0.9
        assert state_during(view, "Only one request")["database"]["busy"] == 1


def test_tables_put_each_run_into_its_own_row():
    other = replace(RUN, queries=3, missing_queries=4, longest_queue=99)
    table = stampede.stampede_table(RUN, other, RUN, RUN)
    assert table.rows[1] == ("single flight", 3, 3, 40, "0.25 s", "3.0 s")
    assert stampede.stampede_table(RUN, other, RUN).rows == table.rows[:3]
    table = stampede.penetration_table(RUN, RUN, RUN, other)
    assert table.rows[3] == ("Bloom filter", "scraper, 5,000 IDs", "1.0%", "1,200 bytes", "3.0 s")
    table = stampede.avalanche_table(RUN, RUN, other)
    assert table.rows[2] == ("TTL jitter", 99, "0.25 s", 2, "3.0 s")


def test_tables_take_their_labels_from_the_runs():
    other = replace(RUN, seconds=2, missing_keys=7, ttl_range=(2.7, 3.3), caveat="Too short.")
    table = stampede.stampede_table(RUN, other, RUN, RUN)
    assert table.caption == "One hot key, read 100 times a second for 11 / 2 seconds"
    table = stampede.penetration_table(RUN, other, RUN, RUN)
    assert table.rows[1][:2] == ("negative caching (run too short)", "7 dead links")
    table = stampede.avalanche_table(RUN, RUN, replace(other, caveat=""))
    assert table.rows[2][0] == "TTL jitter, 2.7 to 3.3 s"


def test_bloom_filter_passes_one_percent_at_its_planned_size():
    def positions(key, bits, hashes):
        return [crc32(f"{number}:{key}".encode()) % bits for number in range(hashes)]

    figure = stampede.bloom_figure(positions)
    planned, overfull = (figure.outcomes[9.6, keys].marks[-1].value for keys in (1000, 4000))
    assert planned == pytest.approx(1, abs=0.3)
    assert overfull > 50


def test_bloom_filter_with_one_byte_hashes_passes_every_key():
    def positions(key, _bits, hashes):
        return [crc32(f"{number}:{key}".encode()) % 256 for number in range(hashes)]

    assert stampede.bloom_figure(positions).outcomes[9.6, 1000].marks[-1].value == 100


@pytest.mark.end_to_end
def test_only_wide_jitter_fits_the_database():
    figure = stampede.jitter_figure(3, 1)
    assert "expire at once" in sentence(figure, 0)
    assert "1.8 s, or 56 a second on average" in sentence(figure, 30)
    assert "above the database's capacity" in sentence(figure, 0)
    assert "within the database's capacity, and no reads time out" in sentence(figure, 50)


def test_jitter_run_grows_with_the_ttl_and_gives_no_verdict_beyond_its_limit(monkeypatch):
    def run_avalanche(*_, seconds):
        return replace(RUN, load=(0,) * round(4 * seconds), failures=0)

    monkeypatch.setattr(stampede.overload, "run_avalanche", run_avalanche)
    outcome = stampede.jitter_figure(6, 1).outcomes[50,]
    assert outcome.marks[1].points[-1][0] > 9
    outcomes = stampede.jitter_figure(12, 1).outcomes
    assert [each.good for each in outcomes.values()] == [True, True, True, None, None]
    assert "this run of 15 s is too short" in outcomes[50,].sentence


def test_locks_open_with_an_overwritten_counter():
    view = locks.opening_view(1)
    watch, recording = view.watch, view.recording
    assert recording.frames[recording.meta["open"]].state["writes"] == [
        ["worker-1", 0],
        ["worker-2", 0],
    ]
    assert recording.frames[-1].state["writes"] == [["worker-1", 0], ["worker-2", 0]]
    with watch.lab:
        kinds = [event.kind for event in watch.workers.events]
        assert kinds[: kinds.index("overwrite")].count("acquire") == 2  # one turn each


@pytest.mark.end_to_end
def test_slow_job_is_safe_only_with_a_longer_ttl():
    async def release(cache, _db, owner):
        if await cache.get("lock") == owner:
            await cache.delete("lock")

    for (ttl,), outcome in locks.ttl_figure(release, 1).outcomes.items():
        assert outcome.good == (ttl > 3)


@pytest.mark.end_to_end
def test_hot_keys_open_with_a_stall_and_its_buttons():
    view = hot_keys.opening_view(1)
    with view.app.lab:
        assert view.app.report().percentile(100) > 0.5
        early, late = (state_during(view, "has to wait", x)["totals"] for x in (0.1, 0.99))
        assert early["arrived"] - early["served"] > 5
        assert late["arrived"] - late["served"] > 20
        replied = state_during(view, "get their replies", share=0)["totals"]
        assert replied["arrived"] - replied["served"] <= 1
        assert state_during(view, "get their replies")["p99"] > 0.5
        assert view.featured == ("KEYS", "SCAN", "DEL carts", "UNLINK wishlists")


def test_get_waits_only_behind_a_slow_command(capsys):
    with hot_keys.start_lab("sim", 1) as lab:
        lab.client().hset("carts", mapping=dict.fromkeys(range(20_000), "socks"))
        slow, quick = (hot_keys.wait_behind(lab, f"{name} carts") for name in ("HGETALL", "HLEN"))
    assert slow > 2 > quick
    assert f"behind HGETALL carts took {slow:.1f} ms" in capsys.readouterr().out


def test_summary_drops_the_progress_lines(capsys):
    hot_keys.summary("[00.00%] a\n-------- summary -------\n\none\ntwo\nthree", lines=2)
    assert capsys.readouterr().out == "one\ntwo\n"


def test_scan_figure_has_one_call_for_the_largest_count():
    figure = hot_keys.scan_figure(1)
    assert "a single call" in sentence(figure, 50_000)
    assert " calls" in sentence(figure, 500)
