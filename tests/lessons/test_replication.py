"""What the figures and tables of chapter 2 show."""

import re

import pytest

from book.tools.solutions import read_notebook
from redislab import ReplicationLab, SingleLab
from redislab.lessons.replication import how_replicas_sync, persistence, read_write_split
from tests.conventions.source_files import ROOT
from tests.lessons.openings import taken_over

SEED = 2
RESYNC_NAMES = {"not noticed": "no resync", "partial": "a partial one", "full": "a full one"}


@pytest.mark.end_to_end
def test_replica_that_was_cut_off_has_caught_up_when_the_animation_ends():
    view = read_write_split.opening_view(SEED)
    with view.watch.lab as lab:
        assert {"cut", "heal"} <= {event.kind for event in lab.events}
        assert lab.snapshot().in_sync
    frames = view.recording.frames
    still = frames[view.recording.meta["open"]].state
    assert [each["value"] for each in still["followed"]["price"].values()] == ["11", "10"]
    assert still["reads"] == {"redis-6380": {"value": "10"}}
    assert frames[-1].state["reads"]["redis-6380"] == {"value": "11"}


def requests_between(before, after):
    """Return the GETs and SETs that each running server counted between two frames."""
    earlier, later = (each.state["requests"]["counts"] for each in (before, after))
    return [[b - a for a, b in zip(earlier[x], later[x], strict=True)] for x in later]


@pytest.mark.end_to_end
def test_replicas_answer_nine_requests_in_ten_until_none_is_left():
    view = read_write_split.shares_view(SEED)
    view.watch.lab.close()
    recording = view.recording
    still = recording.frames[recording.meta["open"]]
    alone = next(x for x in recording.frames if x.state["requests"]["at"] > x.time - 0.5 > 1.5)
    (reads, writes), *replicas = requests_between(recording.frames[0], alone)
    assert reads / writes == pytest.approx(9, abs=0.5)
    assert [each[0] for each in replicas] == [0, 0]

    with taken_over(recording, still) as live:
        lab = live.lab
        for _ in range(3):
            live.pass_time(1.0)
        shared = live.recorder.last
        (on_master, writes), (first, _), (second, _) = requests_between(still, shared)
        assert (on_master, first) == (0, second)
        assert (first + second) / writes == pytest.approx(9, abs=1)

        live.watch.kill("redis-6380")
        live.watch.cut("client", "redis-6381")
        live.panel["run 10 s"].do()
        last = live.recorder.last
        assert [each[0] > 0 for each in requests_between(shared, last)] == [True, False]
        for name, counts in last.state["requests"]["counts"].items():
            stats = lab.client(name, at="observer").info("commandstats")
            assert counts == [stats[f"cmdstat_{x}"]["calls"] for x in ("get", "set")]


@pytest.mark.end_to_end
def test_backlog_reaches_back_for_the_shorter_of_two_outages():
    view = how_replicas_sync.opening_view(SEED)
    with view.watch.lab as lab:
        frames, meta = view.recording.frames, view.recording.meta
        away, _, still = frames[meta["open"] - 2 : meta["open"] + 1]
        downtimes = {"redis-6380": 240, "redis-6381": 120}
        assert away.state["link_down"] == pytest.approx(downtimes, abs=1)
        assert [each["room"] > 0 for each in away.state["replicas"]] == [False, True]
        rows = [row for key in meta if re.fullmatch(r"traffic\d+", key) for row in meta[key]]
        labels = {(row[2], row[5]) for row in rows if away.time < row[0] <= still.time}
        assert {("redis-6380", "FULLRESYNC"), ("redis-6381", "CONTINUE")} <= labels
        stats = lab.client(lab.master).info("stats")
        assert (stats["sync_partial_ok"], stats["sync_full"]) == (1, 3)  # with both first copies


@pytest.mark.end_to_end
def test_replicas_help_until_the_writes_saturate_the_master():
    simulated = read_write_split.simulate_scaling(SEED)
    assert 2 < simulated[8] / simulated[1] < 6
    outcomes = read_write_split.scaling_figure(simulated).outcomes
    assert "65,000 requests per second. Reads are the bottleneck" in outcomes[1, 20].sentence
    for replicas in (4, 8):
        assert "260,000 requests per second. Writes saturate" in outcomes[replicas, 20].sentence


def test_offsets_reveal_the_delayed_replica_and_the_lag_field_does_not(capsys):
    cells = read_notebook(ROOT / "notebooks/02-replication/read-write-split.ipynb").cells
    with ReplicationLab("sim", replicas=2, seed=SEED) as lab:
        names = {"lab": lab, **dict(zip(("master", "first", "second"), lab.nodes, strict=True))}
        for text in ("master_client = ", "slave_repl_offset"):
            exec(next(cell.source for cell in cells if text in cell.source), names)
    first, second, *lags = map(int, re.findall(r"\d+", capsys.readouterr().out.replace(",", "")))
    assert 5000 < first <= 10_000
    assert second == 0
    assert max(lags) <= 1


def test_first_copy_and_its_handshake_are_shown():
    assert "FULLRESYNC" in str(how_replicas_sync.first_copy_view(SEED).recording.frames)
    frames = how_replicas_sync.handshake_view(SEED).recording.frames
    states = [frame.state["state"] for frame in frames]
    assert states[-3:] == ["receive-psync-reply", "transfer", "connected"]


@pytest.mark.end_to_end
def test_resync_bytes_counts_only_what_was_sent_since_its_last_call():
    with ReplicationLab("sim", replicas=1, seed=SEED) as lab:
        master, replica = lab.nodes.values()
        resync_bytes = how_replicas_sync.prepare_resyncs(lab, lab.client(master), SEED)
        lab.promote(replica)
        lab.follow(replica, master)
        assert resync_bytes() > 2_000_000
        assert 0 < resync_bytes() < 1000


@pytest.mark.end_to_end
def test_three_outages_end_in_three_ways():
    view, outages = how_replicas_sync.record_outages(SEED)
    view.watch.lab.close()
    rows = how_replicas_sync.outages_table(outages, RESYNC_NAMES).rows
    assert [name for _, _, name in rows] == list(RESYNC_NAMES.values())
    for seconds, missed, _ in rows:
        assert missed == pytest.approx(50_000 * seconds, rel=0.1)


def test_backlog_figure_follows_the_formula():
    for (size, seconds), outcome in how_replicas_sync.backlog_figure().outcomes.items():
        assert outcome.good == (size >= 0.2 * (seconds + 1.5))
        assert ("a partial resync" if outcome.good else "a full resync") in outcome.sentence


@pytest.mark.end_to_end
def test_higher_write_rate_turns_a_partial_resync_into_a_full_one(capsys):
    how_replicas_sync.compare_write_rates("sim", SEED, RESYNC_NAMES)
    assert re.findall("got (.*)", capsys.readouterr().out) == ["a partial one", "a full one"]


def test_power_failure_in_the_animation_loses_less_than_a_second_of_writes():
    with persistence.opening_view(SEED).lab as lab:
        written = 6.9 * 40
        assert written - 40 < int(lab.client().get("writes")) < written


def test_aof_is_printed_with_a_command_per_line(capsys):
    with SingleLab("sim", config={"appendonly": "yes"}) as lab:
        for _ in range(50):
            lab.cli("INCR n")
        persistence.show_aof(lab)
    assert capsys.readouterr().out.count("\n*2 $4 INCR $1 n") == 50


@pytest.mark.end_to_end
def test_crashes_lose_what_the_answers_say():
    outcomes = persistence.crashes_figure(SEED, 1).outcomes
    assert persistence.loss_after_kill(SEED, 1) == 0
    assert all(outcomes[policy, "kill -9"].good for policy in ("no", "everysec", "always"))
    assert outcomes["always", "power failure"].good
    assert not outcomes["rdb", "kill -9"].good
    seconds = persistence.loss_after_power_failure(SEED, 1)
    assert f"lost the last {seconds:.1f} s" in outcomes["no", "power failure"].sentence


@pytest.mark.end_to_end
def test_lucky_crash_gets_no_verdict():
    outcome = persistence.crashes_figure(seed=76, trials=1).outcomes["everysec", "power failure"]
    assert outcome.good is None
    assert outcome.sentence.endswith("only by luck.")


def test_kill_loses_writes_on_a_slow_disk(capsys):
    persistence.crash_on_slow_disk()
    lost = re.findall(r"lost +(\d+) writes", capsys.readouterr().out)
    assert [int(count) > 0 for count in lost] == [True] * 3


@pytest.mark.end_to_end
def test_fifty_clients_share_the_cost_of_always():
    none, _, always = persistence.cost_table("sim", SEED, seconds=1).rows
    assert always[1] < none[1] / 4
    assert always[2] > 5 * always[1]
