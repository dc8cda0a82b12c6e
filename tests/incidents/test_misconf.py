"""The full disk: each shortcut fails for its own reason, and other repairs are judged fairly."""

from functools import partial

import pytest

from redislab.incidents import Game
from redislab.incidents.check import AT_A_COST, FAILED, RECOVERY_SECONDS, RESOLVED
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

KEEP = ["ops> conf backup set keep 3", "ops> restart backup"]
DELETE = "ops> rm {master} backup-*"
IGNORE = "{master}> CONFIG SET stop-writes-on-bgsave-error no"
REFILLED = "FAIL  The backup job runs 40 times, with a restart halfway. 90 seconds later"
CRASH_LOSES = "orders from before that minute"
LOST = "FAIL  The orders must be there."
PLAYS = {
    "ignore the error": ([IGNORE], FAILED, CRASH_LOSES),
    "ignore it for good, and delete": (
        [IGNORE, DELETE, "{master}> CONFIG REWRITE"],
        FAILED,
        CRASH_LOSES,
    ),
    "only delete backups": ([DELETE], FAILED, REFILLED),
    "delete the archive": (["ops> rm {master} archive.tar"], FAILED, "only copy of last year's"),
    "delete the snapshot": (["ops> rm {master} dump.rdb"], FAILED, REFILLED),
    "restart the master": (["ops> restart {master}", *KEEP], FAILED, LOST),
    "stop the job": (["ops> stop backup", DELETE], FAILED, "The backup job is stopped"),
    "keep too many": (["ops> conf backup set keep 30", KEEP[1], DELETE], FAILED, REFILLED),
    "undo the setting": ([*KEEP, "ops> conf backup set keep all"], FAILED, REFILLED),
    "no snapshots": (['{master}> CONFIG SET save ""'], FAILED, CRASH_LOSES),
    "rare snapshots": (
        ['{master}> CONFIG SET save "3600 1"', DELETE, "{master}> BGSAVE"],
        FAILED,
        CRASH_LOSES,
    ),
    "only fail over": (
        ["{replica}> REPLICAOF NO ONE", "ops> dns {replica}", "ops> restart shop"],
        FAILED,
        REFILLED,
    ),
    "fix, but delete the archive": (
        ["ops> rm {master} archive.tar", *KEEP],
        AT_A_COST,
        "only copy of last year's",
    ),
    "fix, but delete every backup": ([*KEEP, DELETE], AT_A_COST, "no complete backup"),
    "fix after deleting every backup": ([DELETE, *KEEP], AT_A_COST, "Every earlier backup"),
    "nothing to back up": (
        ['{master}> CONFIG SET save ""', "ops> rm {master} dump.rdb"],
        FAILED,
        "has no dump.rdb, so nothing is backed up",
    ),
    "fix, but leave errors ignored": ([IGNORE, *KEEP], AT_A_COST, "orders that it can't save"),
    "fix, but stop the replica": ([*KEEP, "ops> stop {replica}"], AT_A_COST, "No replica"),
    "ignore errors until it is fixed": (
        [IGNORE, *KEEP, "{master}> SAVE", IGNORE.replace(" no", " yes")],
        RESOLVED,
        "survived",
    ),
    "fix, and save once a minute": (
        [*KEEP, "{master}> SAVE", '{master}> CONFIG SET save "60 1"', "{master}> CONFIG REWRITE"],
        RESOLVED,
        "survived",
    ),
    "fix, and add the AOF": (
        [*KEEP, "{master}> CONFIG SET appendonly yes", "{master}> CONFIG REWRITE"],
        RESOLVED,
        "survived",
    ),
    "fail over, and fix": (
        [
            *("{replica}> REPLICAOF NO ONE", "{replica}> CONFIG REWRITE", "ops> dns {replica}"),
            *("ops> restart shop", *KEEP, "ops> rm {master} backup-*[1-5].rdb", "{master}> SAVE"),
            *("{master}> REPLICAOF {address}", "{master}> CONFIG REWRITE"),
        ],
        RESOLVED,
        "survived",
    ),
}
ALWAYS = ["ignore the error", "fix after deleting every backup"]


def is_accepted(game, typed):
    """Type a line. SAVE is refused while Redis retries a snapshot, so it may need another try."""
    return "already in progress" not in game.run(*typed.split("> "))


def type_lines(lines, game):
    master, replica = game.incident.master, game.lab.nodes[game.incident.replica]
    names = {"master": master, "replica": replica.name}
    for line in lines:
        typed = line.format(**names, address=f"{replica.host} {replica.port}")
        assert game.wait_until(partial(is_accepted, game, typed), 30), typed


REPAIRS = {
    name: partial(type_lines, lines)
    for name, (lines, outcome, _) in PLAYS.items()
    if outcome == RESOLVED
}


@pytest.mark.parametrize("play", sweep(list(PLAYS), always=ALWAYS))
def test_verdict_gives_the_reason(play):
    lines, outcome, reason = PLAYS[play]
    with Game("misconf", seed=2) as game:
        type_lines(lines, game)
        game.wait_until_quiet(RECOVERY_SECONDS)
        text = game.check()
        assert reason in text
        assert game.verdict.outcome == outcome, text


def test_backups_that_the_job_replaces_in_time_cost_nothing():
    with Game("misconf", seed=2) as game:
        game.incident.keep_fewer_backups(game)
        game.run_for(200)
        assert game.incident.earlier.isdisjoint(game.hosts.file_sizes(game.incident.master))
        assert game.check().startswith("Resolved\n")


@pytest.mark.exhaustive
def test_fix_wins_shortly_before_the_time_is_up():
    with Game("misconf", seed=2) as game:
        game.run_for(19 * 60)
        game.incident.keep_fewer_backups(game)
        game.wait_until_quiet(RECOVERY_SECONDS)
        assert game.check().startswith("Resolved\n")
