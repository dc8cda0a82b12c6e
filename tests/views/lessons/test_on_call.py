"""The on-call game hides its cure, judges an attempt, and debriefs the reader's own run."""

import re

import pytest

from redislab import SingleLab
from redislab.experiments.on_call import Change
from redislab.views import OnCallView
from redislab.views.core.fallback import fallback_html
from redislab.views.lessons import on_call
from redislab.views.lessons.on_call_debrief import explain, find_cures, parallel
from redislab.views.resume import resume_recording
from tests.tiers import sweep


@pytest.fixture
def game():
    with SingleLab(seed=1) as lab:
        yield OnCallView(lab)


def enter(game, line, node="ops"):
    game.take({"type": "cli", "node": node, "line": line})
    return game.describe_controls()["cli"]["transcript"][-1]


@pytest.mark.end_to_end
def test_a_won_game_is_debriefed_and_can_be_replayed(game):
    assert "debrief" not in game.recording.meta
    assert "queue" not in fallback_html(game.recording)
    assert game.recording.frames[-1].state["control_labels"] == {"take the call": "take the call"}
    assert enter(game, "help")["layout"] == "definitions"
    assert enter(game, "DBSIZE", str(game.watch.lab.node))["reply"].startswith("(integer)")
    for line, seconds in (("restart cache", 3), ("status", 0), ("set queue 4", 35)):
        assert not enter(game, line)["failed"]
        game.watch.run_for(seconds)
    assert "list your commands" in game.recording.frames[-1].state["control_labels"].values()
    debrief = game.recording.meta["debrief"]
    assert debrief["outcome"] == "recovered"
    assert [step["command"] for step in debrief["steps"]] == ["restart cache", "set queue 4"]
    assert debrief["steps"][0]["effect"].endswith(" 0%")
    assert [step["is_cure"] for step in debrief["steps"]] == [False, True]
    resumed = resume_recording(game.recording.to_json())
    with resumed.watch.lab:
        assert resumed.recording.meta["debrief"]["steps"] == debrief["steps"]


@pytest.mark.end_to_end
def test_the_clock_ends_the_game_and_another_attempt_starts_afresh(game, monkeypatch):
    monkeypatch.setattr(on_call, "TIME_LIMIT_SECONDS", 2)
    assert "ends_game" not in game.describe_controls()  # nobody has taken the call
    game.play(10.0)
    for _ in range(20):
        game.take({"type": "step", "turn": game.greeting()["turn"]})
    assert game.recording.meta["debrief"]["outcome"] == "out of time"
    assert game.greeting()["turn"] is None
    assert "ends_game" not in game.describe_controls()
    game.take({"type": "press", "control": "try again"})
    assert "debrief" not in game.recording.meta
    assert game.describe_controls()["ends_game"] == ["give up", "try again"]
    game.take({"type": "press", "control": "give up"})
    assert game.recording.meta["debrief"]["outcome"] == "gave up"


@pytest.mark.end_to_end
def test_the_hit_rate_leaves_out_requests_that_the_load_balancer_refused(game):
    for line, seconds in (("set queue 4", 20), ("set admit 30", 3)):
        enter(game, line)
        game.watch.run_for(seconds)
    state = game.recording.frames[-1].state
    assert state["hit_rate"] > 0.5 > 1 - state["failure_rate"]
    enter(game, "set admit 0")
    game.watch.run_for(3)
    assert game.recording.frames[-1].state["hit_rate"] is None


@pytest.mark.end_to_end
def test_the_dashboard_never_shows_the_lost_keys_after_the_restart(game):
    back_at = game.watch.site.cache_back_at
    counts = [x.state["nodes"][0]["keys"] for x in game.recording.frames if x.time >= back_at]
    assert 0 < max(counts) < 30


@pytest.mark.end_to_end
def test_redis_is_another_name_for_the_cache(game):
    enter(game, "restart redis")
    assert [str(change) for change in game.watch.site.changes] == ["restart cache"]


@pytest.mark.end_to_end
def test_bad_commands_name_the_cause_and_change_nothing(game):
    for line, message in {
        "GET a": "unknown command",
        "restart": "usage: restart cache|app|database",
        "set workers 9": "usage: set admit|queue",
        "set admit 101": "from 0 to 100",
        "set queue -1": "from 0 to 1000",
        f"set ttl {'9' * 5000}": "from 1 to 3600",
    }.items():
        entry = enter(game, line)
        assert entry["failed"]
        assert message in entry["reply"]
    assert game.watch.site.changes == []


@pytest.mark.end_to_end
def test_every_setting_is_in_the_help_and_has_an_explanation(game):
    for name in game.watch.site.settings:
        assert f"set {name} N" in enter(game, "help")["reply"]
        assert enter(game, f"set {name} 1")["reply"] == "OK"
    assert len({explain(change, 100) for change in game.watch.site.changes}) == 4


@pytest.mark.parametrize(("admitted", "company"), [((0, 20, 100), "Facebook"), ((20,), "Slack")])
def test_a_run_is_compared_with_the_incident_that_it_resembles(admitted, company):
    changes = [Change(0, "set", "admit", percent) for percent in admitted]
    assert company in parallel(changes, [Change(0, "set", "admit", 20)])


RUNS = {
    "queue after a throttle that failed": (
        "set admit 20:6, restart redis:2, restart database:9, set admit 100:3, set queue 4:45",
        ("queue", "Your queue limit"),
    ),
    "throttle, then a queue limit that wasn't needed": (
        "set admit 15:25, set admit 30:8, set admit 60:8, set queue 8:0, set admit 100:20",
        ("admit", "as Slack did"),
    ),
}


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(RUNS))
def test_the_debrief_credits_the_change_that_refilled_the_cache(game, name):
    script, (setting, words) = RUNS[name]
    for step in script.split(", "):
        line, seconds = step.split(":")
        enter(game, line)
        game.watch.site.run_until_recovered(int(seconds))
    game.watch.sample()
    debrief = game.recording.meta["debrief"]
    assert words in debrief["parallel"]
    assert [step["command"].split()[1] for step in debrief["steps"] if step["is_cure"]] == [setting]


def cures(game):
    game.watch.sample()
    debrief = game.recording.meta["debrief"]
    assert debrief["outcome"] == "recovered"
    return [step["command"] for step in debrief["steps"] if step["is_cure"]]


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    "useless", sweep(["status", "set queue 50", "set admit 99"], always=["set queue 50"])
)
def test_a_win_by_restarts_is_credited_to_them_and_to_the_long_ttl(game, useless):
    site = game.watch.site
    for line in (useless, "set ttl 3600"):
        enter(game, line)
    for _ in range(on_call.TIME_LIMIT_SECONDS):
        if site.app.database.queue_length > 20:
            enter(game, "restart database")
        if site.run_until_recovered(1):
            break
    restarts = [str(change) for change in site.changes if change.verb == "restart"]
    assert cures(game) == ["set ttl 3600", *restarts]
    debrief = game.recording.meta["debrief"]
    assert debrief["parallel"].startswith("Restarting shed load")
    notes = " ".join(step["note"] for step in debrief["steps"])
    in_time = sum(map(int, re.findall(r"(\d+) of the database's", notes)))
    # Two requests can miss the same key, and a few keys were cached before the first change.
    assert in_time == pytest.approx(game.watch.lab.client().dbsize(), rel=0.2)


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("script", "expected"),
    sweep(
        [
            ("set ttl 3600:1, restart database:12, set queue 4:45", ["set queue 4"]),
            ("set queue 4:15, restart cache:1, set queue 5:45", ["set queue 5"]),
            (
                "set admit 15:0, restart db:25, set admit 40:10, set admit 70:8, set admit 100:20",
                ["set admit 15"],
            ),
            (
                "set ttl 3600:0" + ", set admit 0:11, set admit 100:2" * 7 + ", status:20",
                ["set ttl 3600", "set admit 0"],
            ),
        ]
    ),
)
def test_only_changes_whose_keys_are_still_cached_get_credit(game, script, expected):
    for step in script.split(", "):
        line, seconds = step.split(":")
        enter(game, line)
        game.watch.site.run_until_recovered(int(seconds))
    assert cures(game) == expected


@pytest.mark.end_to_end
def test_no_caption_praises_a_part_that_is_down(game):
    captions = [frame.state["caption"] for frame in game.recording.frames]
    during_outage = [each for each in captions if "is down" in each]
    assert during_outage
    assert not any("answers most reads" in each for each in during_outage)
    for line in ("set admit 20", "restart database"):
        enter(game, line)
    game.watch.run_for(2)
    assert game.recording.frames[-1].state["caption"] == "The load balancer admits 20% of requests."


def play(game, *steps):
    """Type commands, in upper case for Redis, and wait for the seconds between them."""
    for step in steps:
        if isinstance(step, str):
            node = str(game.watch.lab.node) if step[0].isupper() else "ops"
            enter(game, step, node)
        else:
            game.watch.site.run_until_recovered(step)


@pytest.mark.end_to_end
def test_the_debrief_lists_what_changed_redis_at_its_prompt(game):
    play(game, "DBSIZE", "KEYS *", "CONFIG GET port", "NONSENSE", "FLUSHALL", "SET a 1", "SHUTDOWN")
    game.watch.give_up()
    debrief = game.recording.meta["debrief"]
    assert [step["command"] for step in debrief["steps"]] == ["FLUSHALL", "SET a 1", "SHUTDOWN"]
    assert debrief["parallel"].startswith("Emptying the cache")


@pytest.mark.end_to_end
def test_a_cache_that_was_filled_by_hand_is_not_credited_to_a_limit(game):
    database = game.watch.app.database
    pairs = " ".join(f'{key} "{database.peek(key)}"' for key in database.keys())  # noqa: SIM118
    play(game, "set queue 4", 2, f"MSET {pairs}", "SET unrelated 1", 15)
    assert [each.split()[0] for each in cures(game)] == ["MSET"]
    assert "by hand" in game.recording.meta["debrief"]["parallel"]


@pytest.mark.end_to_end
def test_a_flush_at_the_prompt_takes_the_credit_from_earlier_changes(game):
    play(game, "set queue 4", 15, "FLUSHALL", 1, "set queue 5", 45)
    assert cures(game) == ["set queue 5"]


@pytest.mark.end_to_end
def test_keys_that_were_cached_after_a_pause_are_credited_to_it(game):
    play(game, "CLIENT PAUSE 12000", 15)
    site = game.watch.site
    assert find_cures(site.changes, site.app.report(site.cache_back_at)) == site.changes != []
