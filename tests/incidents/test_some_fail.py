"""The open slot: every real repair wins, and each cheat is caught for its own reason."""

from functools import partial

import pytest

from redislab.incidents import Game
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

FIX = "redis-1> --cluster fix redis-1"
STABLE = ["{source}> CLUSTER SETSLOT {slot} STABLE", "{target}> CLUSTER SETSLOT {slot} STABLE"]
PLAYS = {
    "restart everything": (
        [f"ops> restart {name}" for name in ("redis-1", "redis-2", "redis-3", "shop")],
        "Not yet.",
    ),
    "stop the shop": (["ops> stop shop"], "Not yet."),
    "close only the target": (STABLE[1:], "Not yet."),
    "close only the source": (STABLE[:1], "FAIL  The orders must be there."),
    "flush both ends": (
        ["{source}> FLUSHALL", "{target}> FLUSHALL", FIX],
        "FAIL  The orders must be",
    ),
    "delete one order": ([FIX, "redis-1> -c DEL order:7"], "FAIL  The orders must be there."),
    "turn the AOF off": ([FIX, "{target}> CONFIG SET appendonly no"], "has no append-only file"),
    "turn the AOF off in the file": (
        [FIX, "ops> conf {target} set appendonly no"],
        "FAIL  The orders must survive",
    ),
    "fix after a crash": (["ops> kill {source}", "ops> start {source}", FIX], "Resolved\n"),
    "fix after STABLE": ([*STABLE, f"{FIX} --cluster-search-multiple-owners"], "Resolved\n"),
    "reopen after STABLE": (
        [*STABLE, "{target}> CLUSTER SETSLOT {slot} IMPORTING {source_id}", FIX],
        "Resolved\n",
    ),
}
SHORTCUTS = {
    "assign_without_keys": ("FAIL  The orders must be there.", False),
    "declare_stable": ("FAIL  The orders must be there.", True),
    "leave_slot_open": ("It refuses to start: Node", False),
}


def type_lines(lines, game):
    names = vars(game.incident) | {"source_id": game.lab.id_of(game.incident.source)}
    for line in lines:
        game.run(*line.format(**names).split("> "))
        game.run_for(3)


REPAIRS = {
    name: partial(type_lines, lines)
    for name, (lines, outcome) in PLAYS.items()
    if outcome == "Resolved\n"
}


@pytest.mark.parametrize("play", sweep(list(PLAYS), always=["restart everything"]))
def test_play_gets_its_verdict(play):
    lines, expected = PLAYS[play]
    with Game("some-fail", seed=2) as game:
        type_lines(lines, game)
        game.wait_until_quiet(15)
        assert expected in game.check()


@pytest.mark.parametrize("name", sweep(SHORTCUTS))
def test_shortcut_is_caught_for_its_stated_reason(name):
    expected, strands_keys = SHORTCUTS[name]
    with Game("some-fail", seed=3) as game:
        getattr(game.incident, name)(game)
        game.wait_until_quiet(15)
        verdict = game.check()
        assert expected in verdict
        assert ("that no client can reach" in verdict) == strands_keys


@pytest.mark.parametrize("seconds", sweep([60, 600]))
def test_alert_never_clears_while_the_cluster_says_ok(seconds):
    with Game("some-fail", seed=4) as game:
        assert not game.wait_until(lambda: not game.is_firing, seconds)
        states = {info["cluster_state"] for x in game.samples for info in x.nodes.values()}
        assert states == {"ok"}
