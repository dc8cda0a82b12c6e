"""Sentinel chaos testing: schedules, invariant checks, complete runs and the command line."""

import json
import random
import re
from dataclasses import replace

import pytest

from redislab import SentinelLab
from redislab.chaos.checks import Failure, SentinelChecks, ineligibility_reason
from redislab.chaos.command import main, parse_seeds, run_schedule
from redislab.chaos.compare import Comparison, summary
from redislab.chaos.generate import generate_schedule
from redislab.chaos.observations import SentinelObservation
from redislab.chaos.schedule import Action, Schedule, Setup
from redislab.chaos.sentinelrun import SentinelRun
from redislab.chaos.shrink import shrink
from redislab.labs.core.lost_writes import LostWrite, MasterTerm
from redislab.sentinel import replica_selection
from redislab.sentinel.node import SentinelNode
from redislab.worlds.base import LogLine
from tests.sentinel.fake_host import FakeHost
from tests.tiers import sweep

SCHEDULE_MINUTES = 1.5
RUN_ID_A, RUN_ID_B = "a" * 40, "b" * 40


# -- schedules as data -----------------------------------------------------------------------------


def test_schedule_is_deterministic_and_round_trips_through_json():
    schedule = generate_schedule(7, 300.0)
    assert schedule == generate_schedule(7, 300.0) != generate_schedule(8, 300.0)
    assert Schedule.from_json(schedule.to_json()) == schedule
    assert [action.at for action in schedule.actions] == sorted(a.at for a in schedule.actions)
    assert {
        action.do for seed in range(20) for action in generate_schedule(seed, 300.0).actions
    } == {
        *("kill", "power_off", "restart", "pause", "resume"),
        *("cut", "delay", "heal", "drift", "jump"),
    }
    real = schedule.for_world("live")
    assert {action.do for action in real.actions}.isdisjoint({"power_off", "drift", "jump"})


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("{", "invalid JSON"),
        ("[]", "an object with seed"),
        (
            '{"seed": 1, "seconds": 2, "setup": {"nodes": 3}}',
            "unknown fields nodes; Setup has replicas",
        ),
        (
            '{"seed": 1, "seconds": 2, "actions": [{"at": 1, "do": "sing"}]}',
            "unknown action 'sing'",
        ),
        ('{"seed": 1, "seconds": 2, "actions": [{"at": 1}]}', "missing"),
        ('{"seed": 1, "seconds": 2, "actions": [3]}', "not 3"),
        (
            '{"seed": 1, "seconds": 2, "actions": [{"at": 1, "do": "kill", "a": "x"}]}',
            "unknown name 'x'",
        ),
        (
            '{"seed": 1, "seconds": 2, "actions": [{"at": 1, "do": "cut", "a": "redis-1"}]}',
            "unknown name ''",
        ),
    ],
)
def test_invalid_schedule_is_rejected(text, message):
    with pytest.raises(ValueError, match=message):
        Schedule.from_json(text)


def test_schedule_exported_as_code_runs_the_same_actions():
    actions = (
        Action(0.5, "cut", "redis-1", "sentinel-1", "a->b"),
        Action(1.0, "kill", "redis-2"),
        Action(1.0, "delay", "redis-1", "redis-3", seconds=0.2),
        Action(1.5, "heal", "redis-1", "redis-3"),
        Action(2.0, "restart", "redis-2"),
        Action(2.0, "drift", "redis-2", rate=1.01),
        Action(2.5, "heal"),
    )
    schedule = Schedule(5, 3.0, Setup(), actions)
    scope = {}
    exec(schedule.code(), scope)
    with scope["lab"] as lab:
        done = [event.kind for event in lab.events if event.time > 2 and event.kind[0] not in "+-"]
        assert done == ["cut", "kill", "delay", "heal", "start", "drift", "heal"]


def test_shrink_removes_actions_not_needed_for_the_failure():
    schedule = generate_schedule(3, 300.0)
    needed = random.Random(1).sample([each for each in schedule.actions if each.at < 299], 3)
    attempts = []

    def still_fails(shorter):
        attempts.append(shorter)
        return set(needed) <= set(shorter.actions)

    short = shrink(schedule, still_fails)
    assert sorted(needed, key=lambda action: action.at) == list(short.actions)
    assert short.seconds == pytest.approx(max(action.at for action in needed) + 1)
    assert len(attempts) < len(schedule.actions) / 2


# -- checks ----------------------------------------------------------------------------------------


def feed_events(checks, name, *events, at=1.0):
    """Pass events to the checks as a Sentinel's log lines; return all failures so far."""
    for event in events:
        checks.on_log_line(name, LogLine(at, f"7:X 01 Jan 2025 00:00:01.000 # {event}"))
    return [failure.what for failure in checks.failures]


def test_double_vote_in_an_epoch_is_detected_across_a_restart():
    checks = SentinelChecks()
    assert (
        feed_events(
            checks, "one", f"+vote-for-leader {RUN_ID_A} 1", f"+vote-for-leader {RUN_ID_A} 1"
        )
        == []
    )
    assert feed_events(checks, "one", f"+vote-for-leader {RUN_ID_B} 2") == []
    assert feed_events(checks, "two", f"+vote-for-leader {RUN_ID_B} 1") == []
    (failure,) = feed_events(checks, "one", f"+vote-for-leader {RUN_ID_B} 1")
    assert failure == f"one votes for {RUN_ID_B} in epoch 1 after voting for {RUN_ID_A}"


def test_two_leaders_in_an_epoch_are_detected():
    checks = SentinelChecks()
    steps = ("+new-epoch 4", "+try-failover master", "+new-epoch 5", "+elected-leader master")
    assert feed_events(checks, "one", *steps) == []
    assert feed_events(checks, "two", "+new-epoch 5", "+try-failover m", "+elected-leader m") == []
    assert checks.leaders == {4: "one", 5: "two"}
    (failure,) = feed_events(checks, "two", "+new-epoch 4", "+try-failover m", "+elected-leader m")
    assert failure == "two is elected in epoch 4, which one already won"


def test_second_leader_with_votes_of_a_later_epoch_is_only_a_note():
    checks = SentinelChecks()
    feed_events(checks, "one", "+new-epoch 4", "+try-failover m", "+elected-leader m")
    steps = ("+new-epoch 4", "+try-failover m", "+new-epoch 5", "+elected-leader m")
    assert feed_events(checks, "two", *steps) == []
    assert checks.notes[0].what.endswith("which one already won, with the votes of epoch 5")


def test_run_waits_for_a_replica_still_linked_to_a_restarted_master():
    actions = (
        Action(1.0, "cut", "redis-1", "redis-2"),
        Action(4.6, "kill", "redis-1"),
        Action(5.0, "restart", "redis-1"),
    )
    report = run_schedule(Schedule(7, 5.0, Setup(replicas=1), actions))
    assert report.is_good, report.failures


@pytest.mark.parametrize("epoch_field", ["epoch", "config_epoch", "leader_epoch"])
def test_epoch_regression_is_detected(epoch_field):
    checks = SentinelChecks()
    observation = SentinelObservation("one", 5, 5, 5, RUN_ID_A, "127.0.0.1:6379")
    checks.check_states(1.0, [observation])
    checks.check_states(2.0, [replace(observation, leader=RUN_ID_B)])
    assert not checks.failures
    checks.check_states(3.0, [replace(observation, **{epoch_field: 4})])
    assert f"at 3.000 s: the {epoch_field} of one goes back from 5 to 4" in map(
        str, checks.failures
    )


def test_unobservable_vote_is_not_an_epoch_regression():
    """A real Sentinel can switch to another master between two queries."""
    checks = SentinelChecks()
    observation = SentinelObservation("one", -1, 5, 5, RUN_ID_A, "127.0.0.1:6379")
    for epoch, leader in (
        (-1, ""),
        (5, RUN_ID_A),
        (-1, ""),
        (-1, ""),
        (5, RUN_ID_A),
        (6, RUN_ID_B),
    ):
        checks.check_states(1.0, [replace(observation, leader=leader, leader_epoch=epoch)])
    assert not checks.failures
    checks.check_states(2.0, [replace(observation, leader="", leader_epoch=-1)])
    checks.check_states(3.0, [observation])
    assert [str(each) for each in checks.failures] == [
        "at 3.000 s: the leader_epoch of one goes back from 6 to 5"
    ]


def test_two_masters_in_an_epoch_are_detected():
    checks = SentinelChecks()
    observation = SentinelObservation("one", 5, 5, 5, RUN_ID_A, "127.0.0.1:6379")
    checks.check_states(1.0, [observation, replace(observation, name="two")])
    assert not checks.failures
    checks.check_states(2.0, [replace(observation, name="two", master="127.0.0.1:6380")])
    assert [failure.what for failure in checks.failures] == [
        "two reports master 127.0.0.1:6380 in epoch 5, but one reported 127.0.0.1:6379"
    ]


def test_leader_overtaken_by_a_later_epoch_is_a_note_not_a_failure():
    checks = SentinelChecks()
    feed_events(checks, "one", "+new-epoch 5", "+try-failover master", "+elected-leader master")
    feed_events(checks, "two", "+new-epoch 6", "+try-failover master", "+elected-leader master")
    leading = SentinelObservation("one", 5, 5, 5, RUN_ID_A, "127.0.0.1:6380", leads=True)
    other = SentinelObservation("two", 6, 6, 6, RUN_ID_B, "127.0.0.1:6379")
    checks.check_states(1.0, [leading])
    checks.check_states(2.0, [other, replace(leading, config_epoch=6)])
    checks.check_states(3.0, [replace(leading, config_epoch=6, leads=False)])
    # A Sentinel that receives this configuration reports it too.
    checks.check_states(4.0, [replace(other, name="three", master="127.0.0.1:6380")])
    assert not checks.failures
    (note,) = checks.notes
    assert note.what == (
        "one, overtaken in its failover, reports 127.0.0.1:6380 as master in epoch 6,"
        " whose master is 127.0.0.1:6379"
    )


@pytest.mark.parametrize(
    "world",
    ["sim", pytest.param("redis", marks=[pytest.mark.redis, pytest.mark.needs("redis-sentinel")])],
)
def test_leader_adopts_a_later_epoch_of_the_old_master_and_continues(world):
    long_timeouts = {"down_after_ms": 60_000, "failover_timeout_ms": 60_000}
    with SentinelLab(world=world, seed=7, sentinels=1, quorum=1, **long_timeouts) as lab:
        first, second, third = lab.servers
        lab.pause(third)
        lab.run_for(6)  # until it is no longer eligible
        lab.failover()
        lab.wait_until(lambda now: now.sentinels[0].failover == "reconf_slaves", timeout=30)
        hello = f"127.0.0.1,26399,{RUN_ID_B},9,{lab.service},{first.host},{first.port},9"
        lab.sentinel_client().publish("__sentinel__:hello", hello)
        lab.resume(third)
        now = lab.wait_until(lambda now: not now.sentinels[0].failover, timeout=30)
        assert (now.master_name, now.sentinels[0].config_epoch) == (second.name, 9)
        assert "+config-update-from" not in [event.kind for event in lab.events]


def test_regression_of_an_unsaved_epoch_is_only_a_note():
    checks = SentinelChecks()
    observation = SentinelObservation("one", 5, 5, 5, RUN_ID_A, "127.0.0.1:6379")
    checks.check_states(1.0, [observation])
    checks.on_exit("one")
    checks.check_states(2.0, [replace(observation, config_epoch=4)])
    assert not checks.failures
    assert "not saved to disk" in checks.notes[0].what
    checks.check_states(3.0, [replace(observation, config_epoch=3)])
    assert len(checks.failures) == 1


@pytest.mark.parametrize(
    "world",
    ["sim", pytest.param("redis", marks=[pytest.mark.redis, pytest.mark.needs("redis-sentinel")])],
)
def test_config_epoch_change_alone_is_not_saved(world):
    with SentinelLab(world=world, seed=7, replicas=1, sentinels=1, quorum=1) as lab:
        first, _ = lab.servers
        hello = f"127.0.0.1,26399,{RUN_ID_B},0,{lab.service},{first.host},{first.port},"
        client = lab.sentinel_client()
        client.publish("__sentinel__:hello", hello + "0")  # registers the sender
        client.publish("__sentinel__:hello", hello + "9")
        assert lab.snapshot().sentinels[0].config_epoch == 9
        lab.kill("sentinel-1")
        lab.restart("sentinel-1")
        assert lab.snapshot().sentinels[0].config_epoch == 0


@pytest.mark.parametrize(
    ("changes", "wrong"),
    [
        ({"s_down": True}, "down"),
        ({"priority": 0}, "priority 0"),
        ({"info_time": 1}, "INFO is older"),
        ({"master_link_down": 10 * 30_000 + 1}, "master link was down"),
        ({}, ""),
    ],
)
def test_promotion_of_an_ineligible_or_worse_replica_is_detected(changes, wrong):
    host = FakeHost()
    master = host.master()
    first, second = master.replicas.values()
    for replica in (first, second):
        replica.link.has_commands = True
    second.offset = 10
    for name, value in changes.items():
        setattr(second, name, value)
    problem = ineligibility_reason(master, second, host.now)
    assert wrong in problem
    assert bool(problem) == bool(wrong)
    checks = SentinelChecks()
    for replica in (first, second):
        detail = f"slave {replica.name} 10.0.1.1 6380 @ mymaster 10.0.0.1 6379"
        checks.check_selection(1.0, "one", detail, host.state, host.now)
    expected = f"one promotes {second.name}, {problem}"
    if not wrong:
        expected = f"one promotes {first.name}, but {second.name} ranks higher"
    assert [failure.what for failure in checks.failures] == [expected]


# -- complete runs ---------------------------------------------------------------------------------


@pytest.mark.end_to_end
@pytest.mark.timeout(600)
@pytest.mark.parametrize("seed", sweep(range(1, 41), always=[1]))
def test_random_schedules_pass_all_checks(seed):
    report = run_schedule(generate_schedule(seed, 60 * SCHEDULE_MINUTES))
    assert report.is_good, f"{report.line()}\n{report.failures}"
    assert report.acknowledged > report.writes / 2
    assert report.reads


@pytest.mark.end_to_end
def test_clock_set_back_delays_fsync_and_losses_are_attributed_to_power_failure():
    actions = (
        Action(1.0, "kill", "redis-2"),
        Action(1.0, "kill", "redis-3"),
        Action(2.0, "jump", "redis-1", seconds=-40.0),
        Action(9.0, "power_off", "redis-1", kept=0.0),
        Action(9.5, "restart", "redis-1"),
    )
    report = run_schedule(Schedule(7, 12.0, actions=actions))
    assert report.is_good, f"{report.line()}\n{report.failures}"
    lost = [each for each in report.lost if each.reason == "power failure"]
    assert max(each.since - each.acknowledged for each in lost) > 2.5


def never_saves_config(monkeypatch):
    """Inject a bug: Sentinels skip writing their configuration file."""
    monkeypatch.setattr(SentinelNode, "flush_config", lambda _self: True)


def selects_worst_replica(monkeypatch):
    monkeypatch.setattr(replica_selection, "rank", lambda replica: (replica.offset, replica.name))


def selects_ineligible_replica(monkeypatch):
    monkeypatch.setattr(replica_selection, "ineligibility_reason", lambda *_: "")


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("bug", "replicas", "actions", "found"),
    [
        (
            never_saves_config,
            2,
            [(1, "kill", "redis-1"), (8, "power_off", "sentinel-1"), (9, "restart", "sentinel-1")],
            "the epoch of sentinel-1 goes back from 1 to 0",
        ),
        (
            selects_worst_replica,
            2,
            [(1, "cut", "redis-1", "redis-2"), (4, "kill", "redis-1")],
            "promotes 192.0.2.1:6380, but 192.0.2.1:6381 ranks higher",
        ),
        (
            selects_ineligible_replica,
            1,
            [(1, "pause", "redis-2"), (4, "kill", "redis-1")],
            "promotes 192.0.2.1:6380, which is down",
        ),
    ],
)
def test_injected_sentinel_bug_is_detected(monkeypatch, bug, replicas, actions, found):
    setup = Setup(replicas=replicas, down_after_ms=1000, failover_timeout_ms=6000)
    schedule = Schedule(7, 12.0, setup, tuple(Action(*action) for action in actions))
    assert run_schedule(schedule).is_good
    bug(monkeypatch)
    failures = run_schedule(schedule).failures
    assert any(found in failure.what for failure in failures), failures


@pytest.mark.end_to_end
def test_same_seed_reproduces_the_history():
    def run_and_get_history():
        run = SentinelRun(generate_schedule(13, 60.0), keep_journal=True)
        report = run.run()
        journal = run.lab.journal.to_json()
        run.close()
        return replace(report, wall_s=0.0), journal

    assert run_and_get_history() == run_and_get_history()


@pytest.mark.end_to_end
def test_leader_killed_after_promotion_remembers_the_new_master():
    with SentinelLab(seed=7, down_after_ms=1000, failover_timeout_ms=6000) as lab:
        ended = []

        def kill_leader_on_promotion(name, line):
            if "+promoted-slave" in line.text:
                ended.append(name)
                lab.backend.loop.schedule(lab.now, lambda _: lab.kill(name), None)

        lab.backend.log_watchers.append(kill_leader_on_promotion)
        lab.kill("redis-1")
        lab.wait_until(lambda _: ended, timeout=10)
        assert lab.backend.state(ended[0]) == "killed"
        promoted = lab.master_history()[-1].node
        for name in lab.nodes:
            if name != ended[0]:
                lab.cut(ended[0], name)
        lab.restart(ended[0])
        assert lab.snapshot().sentinel(ended[0]).master == promoted


@pytest.mark.redis
@pytest.mark.needs("redis-sentinel")
def test_schedule_has_similar_results_on_real_redis(tmp_path, capsys):
    actions = (
        Action(0.1, "pause", "sentinel-2"),
        Action(0.2, "jump", "sentinel-3", seconds=3.0),
        Action(0.5, "kill", "redis-1"),
        Action(0.7, "delay", "sentinel-1", "redis-3", seconds=0.05),
        Action(3.0, "resume", "sentinel-2"),
        Action(4.0, "restart", "redis-1"),
        Action(4.5, "cut", "sentinel-3", "redis-2", "a->b"),
        Action(5.5, "heal", "sentinel-3", "redis-2"),
    )
    setup = Setup(down_after_ms=1000, failover_timeout_ms=6000, write_rate=20.0)
    path = tmp_path / "short.json"
    path.write_text(Schedule(7, 6.0, setup, actions).to_json())
    assert main(["--schedule", str(path), "--against", "redis", "--journal", str(tmp_path)]) == 0
    shown = capsys.readouterr().out.splitlines()
    assert [line.partition(":")[0] for line in shown if re.search(r"\d faults?,", line)] == [
        "sim, seed 7",
        "redis, seed 7",
    ]
    assert "    skipped 1 action that only one of the worlds supports" in shown
    assert shown[-1].startswith("1 schedule in two worlds: ")
    assert shown[-1].endswith("0 failed in sim, 0 failed in redis")
    for world in ("sim", "redis"):
        report = json.loads((tmp_path / world / "seed-7.report.json").read_text())
        assert report["reigns"][0]["node"] == "redis-1"
        assert len(report["reigns"]) >= 2
        assert report["failovers"] >= 1
        reasons = {each["reason"] for each in report["lost"]}
        assert reasons <= {"asynchronous replication", "split brain"}
        # A failover takes about a second to detect and another to perform; writes fail meanwhile.
        assert 0.5 < report["acknowledged"] / report["writes"] < 0.99


def test_comparison_describes_the_differences():
    one = run_schedule(Schedule(7, 3.0, Setup(), (Action(1.0, "pause", "redis-1"),)))
    same = replace(one, world="redis", settled_s=4.2)
    assert Comparison(one, same).differences == []
    assert Comparison(one, same).lines()[0] == "  sim / redis: match"
    assert Comparison(one, same).lines()[1].endswith(f"recovery time {one.settled_s:.1f} s / 4.2 s")
    lost = LostWrite("k", 1.0, "redis-1", "split brain")
    other = replace(
        same,
        failures=(Failure(1.0, "so"),),
        reigns=(*one.reigns, MasterTerm(2.0, "redis-9")),
        failovers=one.failovers + 1,
        lost=(lost,),
        settled_s=None,
        writes=0,
    )
    found = Comparison(one, other)
    masters = ", ".join(term.node for term in one.reigns)
    assert found.differences == [
        "result: passed / failed",
        f"masters: {masters} / {masters}, redis-9",
        f"elections won: {one.failovers} / {one.failovers + 1}",
        "loss causes: none / split brain",
    ]
    assert found.lines()[1].endswith("/ n/a, lost 0 / 1, recovery time 1.0 s / never")
    assert summary([Comparison(one, same), found]) == (
        "2 schedules in two worlds: 1 matched; 0 failed in sim, 1 failed in redis"
    )


def test_recovery_actions_do_not_count_as_faults():
    drift = (Action(0.5, "drift", "redis-1", rate=1.01), Action(0.6, "drift", "redis-1"))
    cut = (Action(1.0, "cut", "redis-1", "redis-2"), Action(2.0, "heal", "redis-1", "redis-2"))
    kill = (Action(3.0, "kill", "redis-1"), Action(4.0, "restart", "redis-1"))
    assert Schedule(7, 9.0, Setup(), (*drift, *cut, *kill)).faults == 3


# -- the command -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "expected"), [("7", [7]), ("1..3", [1, 2, 3]), ("1..2,9", [1, 2, 9])]
)
def test_seeds_are_ranges_and_lists(text, expected):
    assert parse_seeds(text) == expected


@pytest.mark.parametrize(
    "words",
    [
        ["--seeds", "x"],
        ["--seeds", "3..1"],
        ["--minutes", "0"],
        ["--jobs", "-1"],
        ["--against", "sim"],
    ],
)
def test_bad_arguments_are_refused(words, capsys):
    with pytest.raises(SystemExit) as end:
        main(words)
    assert end.value.code == 2
    assert words[0] in capsys.readouterr().err


def test_unwritable_output_or_missing_program_prints_a_one_line_error(
    tmp_path, monkeypatch, capsys
):
    missing = tmp_path / "missing" / "short.json"
    assert main(["--export", str(missing), "--minutes", "0.1"]) == 1
    output = capsys.readouterr()
    assert output.out == ""
    assert output.err.splitlines() == [
        f"redislab chaos: error: [Errno 2] No such file or directory: '{missing}'"
    ]
    monkeypatch.setenv("REDISLAB_SERVER", str(missing))
    assert main(["--world", "redis", "--minutes", "0.1"]) == 1
    output = capsys.readouterr()
    assert output.out == ""
    [line] = output.err.splitlines()
    assert "that program was not found" in line


@pytest.mark.end_to_end
def test_run_writes_its_schedule_report_and_diagram(tmp_path, capsys):
    out = tmp_path / "out"
    short = Schedule(7, 8.0, Setup(down_after_ms=1000), (Action(1.0, "kill", "redis-1"),))
    (tmp_path / "short.json").write_text(short.to_json())
    assert main(["--schedule", str(tmp_path / "short.json"), "--journal", str(out)]) == 0
    assert capsys.readouterr().out.startswith("seed 7: ok, 1 fault, 1 failover,")
    assert Schedule.from_json((out / "seed-7.json").read_text()) == short
    report = json.loads((out / "seed-7.report.json").read_text())
    assert report["failures"] == []
    assert len(report["reigns"]) == 2
    assert report["settle_max_s"] == short.setup.settle_seconds
    page = (out / "seed-7.html").read_text()
    for word in ("is-master-down-by-addr", "+odown", "SLAVEOF", "sentinel-3"):
        assert word in page
    assert "+switch-master" in (out / "seed-7.log").read_text()


def test_aborted_run_fails_and_prints_the_command_to_reproduce_it(capsys, tmp_path):
    impossible = Schedule(7, 1.0, Setup(quorum=0))
    report = run_schedule(impossible)
    assert not report.is_good
    assert "crashed" in report.failures[0].what
    path = tmp_path / "impossible.json"
    path.write_text(impossible.to_json())
    assert main(["--schedule", str(path)]) == 1
    shown = capsys.readouterr().out
    assert (
        f"to reproduce: redislab chaos --lab sentinel --schedule {path} --journal chaos-7" in shown
    )
    assert str(Failure(1.0, "so")) == "at 1.000 s: so"
