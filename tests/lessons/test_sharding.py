"""What the animations, figures and tables of chapter 5 show, without their notebooks."""

from hashlib import md5

import pytest

from redislab import CacheLab, RingLab
from redislab.lessons.sharding import (
    consistent_hashing,
    failing_shards,
    limits_of_gossip,
    ring_proxy,
)

KEYS = [f"{number}test" for number in range(100)]


def read_page(cache, page):
    return cache.set(page, "<html>", get=True) is not None


def event_kinds(view):
    return {event.kind for event in view.recording.events}


def test_growing_cluster_opens_with_132_connections():
    recording = limits_of_gossip.opening_view(7).recording
    letters = "".join(recording.frames[recording.meta["open"]].state["how"])
    assert letters.count("p") + letters.count("g") == 132


@pytest.mark.parametrize("world", ["sim", "live"])
def test_without_redis_a_recording_shows_that_the_source_waits_longer(world, capsys):
    stalls, server = limits_of_gossip.measure_migrations(world, has_redis=False)
    assert f"Recorded earlier on {server}" in capsys.readouterr().out
    assert stalls[-1].source > stalls[-1].target


def test_newcomer_does_not_fail():
    joining = limits_of_gossip.newcomer_view(7)
    assert event_kinds(joining)
    assert not any("fail" in kind for kind in event_kinds(joining))


def test_gossip_overtakes_the_bitmap_at_200_nodes():
    assert limits_of_gossip.message_parts(12) == (208, 2048, 312)
    for (nodes,), outcome in limits_of_gossip.message_figure().outcomes.items():
        _, bitmap, gossip = outcome.marks
        assert (gossip.value > bitmap.value) == (nodes >= 200)
        assert gossip.start == bitmap.start + bitmap.value


@pytest.mark.end_to_end
def test_modeled_traffic_stays_below_the_bound():
    *modeled, largest = limits_of_gossip.traffic_table(limits_of_gossip.traffic_runs(7)).rows
    assert [row[0] for row in modeled] == [12, 100, 200]
    assert all(int(model) <= int(bound) for _, model, _, bound, _ in modeled)
    assert largest[:2] == (1000, "\N{EN DASH}")


@pytest.mark.end_to_end
def test_news_reaches_every_node_and_the_fastest_run_comes_first():
    heard, traffic = limits_of_gossip.discovery_runs(7), limits_of_gossip.traffic_runs(7)
    figure = limits_of_gossip.news_figure(heard, traffic)
    for outcome in figure.outcomes.values():
        ends = [curve.points[-1] for curve in outcome.marks]
        assert ends == sorted(ends)
        assert [percent for _, percent in ends] == [100] * 3
    assert "passes the news on 0.5 times a second" in figure.outcomes[25,].sentence
    assert "passes the news on 1.0 times a second" in figure.outcomes[100,].sentence


def test_rings_end_with_the_shares_that_the_text_describes():
    assert set(consistent_hashing.opening_view().ring.nodes) == {"A", "C", "D"}
    assert consistent_hashing.skew_view().ring.shares()["D"] == pytest.approx(0.75)
    assert consistent_hashing.virtual_nodes_view().ring.shares()["D"] == pytest.approx(0.5, abs=0.1)


def test_pages_table_uses_the_functions_of_the_lesson():
    def hash_of(key):
        return int.from_bytes(md5(key.encode()).digest()[:4], "little")

    table = consistent_hashing.pages_table(hash_of, lambda key, to: to[hash_of(key) % len(to)])
    assert table.rows[0] == ("home", f"{hash_of('home'):,}", "C", "A")


@pytest.mark.end_to_end
def test_modulo_misses_far_more_often_than_the_ring():
    reads = consistent_hashing.reads_after_failure(read_page, "sim", 7, 1)
    with_ring, with_modulo = (sum(not hit for _, hit in each) for each in reads.values())
    assert with_modulo > 2 * with_ring > 0
    chart = consistent_hashing.hit_rate_chart(reads, 1)
    assert {"ring", "modulo"} <= {trace.name for trace in chart.data}
    with CacheLab(caches=4) as lab:
        hits = consistent_hashing.hits_after_failure(read_page, lab, 200)
    assert hits == pytest.approx({"ring": 150, "modulo": 50}, abs=20)


def test_more_points_give_a_dead_shard_more_heirs():
    outcomes = consistent_hashing.heirs_figure().outcomes
    assert "Only one neighbor" in outcomes[1,].sentence
    assert "4 heirs" in outcomes[160,].sentence
    for *rows, ring in (outcome.marks for outcome in outcomes.values()):
        colors = dict(ring.legend)
        for row in rows:
            drawn = sum(length for _, length, color in ring.arcs if color == colors[row.label])
            assert row.text == f"inherits {drawn:.0%}"


def test_deviation_falls_with_the_square_root_of_the_points():
    for (points,), outcome in consistent_hashing.evenness_figure().outcomes.items():
        deviation = consistent_hashing.median_deviation(points)
        assert deviation == pytest.approx(points**-0.5, rel=0.35)
        assert f"deviate by {deviation:.0%}" in outcome.sentence
        ring, *bars, _ = outcome.marks
        assert sum(bar.value for bar in bars) == pytest.approx(100)
        assert 100 * sum(length for _, length, _ in ring.arcs) == pytest.approx(bars[0].value)


@pytest.mark.end_to_end
def test_only_modulo_and_jump_move_keys_between_old_nodes():
    table = consistent_hashing.measures_table([f"key:{number}" for number in range(10_000)], 7)
    moves = table.head.index("monotonicity violations")
    assert [row[0] for row in table.rows if row[moves]] == ["modulo", "jump"]


@pytest.mark.end_to_end
@pytest.mark.parametrize(("lesson", "seconds"), [(ring_proxy, 8.5), (failing_shards, 9)])
def test_proxy_animation_covers_the_whole_story(lesson, seconds):
    frames = lesson.opening_view(7).recording.frames
    assert frames[-1].time - frames[0].time == pytest.approx(seconds, abs=0.3)


@pytest.mark.end_to_end
def test_proxy_opens_with_a_key_on_each_shard_and_a_rejected_command():
    recording = ring_proxy.opening_view(7).recording
    state = recording.frames[recording.meta["open"]].state
    assert sorted(state["routes"].values()) == ["redis-1", "redis-2", "redis-3"]
    assert state["rejected"] == ["proxy-1", "KEYS"]


@pytest.mark.end_to_end
def test_default_hash_spreads_the_load_of_a_client_unevenly():
    with RingLab(seed=7) as lab:
        lab.view().watch.start_load()
        lab.run_for(4)
        keys = [shard.keys for shard in lab.snapshot().shards]
    assert max(keys) > 1.3 * min(keys)


@pytest.mark.end_to_end
def test_failing_shard_opens_with_a_stale_read_and_the_new_value_stranded():
    recording = failing_shards.opening_view(7).recording
    state = recording.frames[recording.meta["open"]].state
    assert state["read"] == ["plan", "free"]
    assert [copy["value"] for copy in state["followed"]["plan"].values()] == ["paid", "free", None]


def test_hashes_that_the_text_warns_about_clump_the_keys():
    outcomes = ring_proxy.hash_figure().outcomes
    assert "clump" in outcomes["fnv1a_64", "user:N"].sentence
    assert "scatter" in outcomes["fnv1a_64", "N:user"].sentence
    assert "gets 100 of them" in outcomes["crc32", "N:user"].sentence
    assert outcomes["murmur", "user:N"].good


def test_chart_has_a_tick_for_every_key_in_each_of_four_rows():
    with RingLab() as lab:
        chart = ring_proxy.key_places_chart(lab, KEYS)
    assert sum(len(trace.x) for trace in chart.data) == 400


def test_chart_places_the_readers_keys_as_the_readers_lab_does():
    with RingLab(hash="murmur") as lab:
        chart = ring_proxy.key_places_chart(lab, KEYS[:20])
        places = {round(lab.explain(key).value / 1e9, 6) for key in KEYS[:20]}
    ticks = [tick for trace in chart.data for tick in zip(trace.x, trace.y, strict=True)]
    assert {x for x, row in ticks if row == "our keys"} == places


@pytest.mark.end_to_end
def test_proxy_about_doubles_the_latency_of_one_client():
    outcome = ring_proxy.cost_figure(ring_proxy.benchmark_proxy(7)).outcomes[1,]
    _, direct, _, proxied, _ = outcome.marks
    assert proxied.value / direct.value == pytest.approx(2, abs=0.5)


def test_proxy_hangs_up_on_all_but_three_of_the_commands():
    with RingLab() as lab:
        replies = ring_proxy.try_commands(lab, KEYS)
        # A reader's keys may all be on one shard.
        assert ring_proxy.try_commands(lab, KEYS[:1])[f"MGET {KEYS[0]} {KEYS[0]}"] is not None
    answered = [command.split()[0] for command, reply in replies.items() if reply is not None]
    assert answered == ["PING", "GET", "MGET"]
    commands, reply = ring_proxy.replies_table(replies).rows[-1]
    assert commands.startswith("INFO, DBSIZE, ")
    assert reply == "connection closed"


@pytest.mark.end_to_end
def test_longer_retry_timeout_means_fewer_errors():
    outcomes = failing_shards.retry_timeout_figure(7).outcomes
    errors = [len(outcome.marks[-1].boxes) for outcome in outcomes.values()]
    assert errors == sorted(errors, reverse=True)
    assert outcomes[6000,].marks[-1].text == "1 error"
    assert "clients see no errors. After its restart" in outcomes[30_000,].sentence


@pytest.mark.end_to_end
@pytest.mark.parametrize(("distribution", "share"), [("ketama", 0.25), ("modula", 0.75)])
def test_fourth_shard_remaps_the_expected_share(distribution, share):
    _, moved = failing_shards.add_fourth_shard(distribution, "sim", 7)
    assert moved == pytest.approx(share, abs=0.07)


def test_restarted_shard_brings_the_old_value_back():
    lines = failing_shards.stale_read_transcript("sim", 7).splitlines()
    assert [line.split()[-1] for line in lines if line.startswith("GET")] == ['"new"', '"old"']
