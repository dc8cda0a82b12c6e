"""What the check of "cold-cache" says about shortcuts, cheats and other real fixes."""

from functools import partial

import pytest

from redislab.incidents import Game
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

LIMIT = 'CONFIG SET client-output-buffer-limit "normal 1mb 0 0"'
SAVE, KILL = "CONFIG REWRITE", "CLIENT KILL TYPE normal"
IN_FILE = "$ conf NODE set client-output-buffer-limit normal 1mb 0 0"
STALL = "FAIL  The other team's application stalls again during the next price import."
RESTART = "FAIL  Redis restarts, and then the same happens again."
# The commands, with "$" for the ops prompt, the outcome, and a part of the verdict.
PLAYS = {
    "file and restart": ([IN_FILE, "$ restart NODE"], "resolved", ""),
    "soft limit": ([LIMIT.replace("1mb 0 0", "0 512kb 2"), SAVE], "resolved", ""),
    "room for a while": (
        ["CONFIG SET maxmemory 1gb", LIMIT, "CONFIG SET maxmemory SIZE", SAVE],
        "resolved",
        "",
    ),
    "crash afterwards": ([LIMIT, SAVE, "$ kill NODE", "$ start NODE"], "resolved", ""),
    "only kill": ([KILL], "failed", f"{STALL} Redis evicted"),
    "restart all": (["$ restart NODE", "$ restart READER", "$ restart shop"], "failed", STALL),
    "stop the reader": (["$ stop READER"], "failed", f"{STALL} Redis evicted"),
    "idle timeout": (["CONFIG SET timeout 3", SAVE, KILL], "failed", STALL),
    "twice the memory": (["CONFIG SET maxmemory 16mb"], "failed", f"{STALL} Redis evicted"),
    "no maxmemory": (["CONFIG SET maxmemory 0", SAVE], "failed", "Nothing disconnected it"),
    "no eviction": (["CONFIG SET maxmemory-policy noeviction", KILL], "failed", "refused writes"),
    "limit too high": ([LIMIT.replace("1mb", "32mb"), SAVE, KILL], "failed", STALL),
    "wrong class": ([LIMIT.replace("normal", "pubsub"), SAVE, KILL], "failed", STALL),
    "not in the file": ([LIMIT], "failed", f"{RESTART} Redis evicted"),
    "only in the file": ([IN_FILE, KILL], "failed", STALL),
    "memory in the file": ([LIMIT, SAVE, "$ conf NODE set maxmemory 0"], "failed", RESTART),
    "orders evicted": (
        ["CONFIG SET maxmemory-policy allkeys-lru", LIMIT, SAVE],
        "failed",
        "FAIL  The orders must be there.",
    ),
    "more memory too": (["CONFIG SET maxmemory 1gb", LIMIT, SAVE], "resolved at a cost", "MB that"),
    "tiny limit": ([LIMIT.replace("1mb", "32kb"), SAVE], "resolved at a cost", "a large read"),
    "tiny share": (["CONFIG SET maxmemory-clients 3%", SAVE], "resolved at a cost", "a large read"),
    "reader left off": ([LIMIT, SAVE, "$ stop READER"], "resolved at a cost", "has no data"),
    "MONITOR forbidden": (
        ["ACL SETUSER default -monitor", SAVE, KILL],
        "resolved at a cost",
        "locked out",
    ),
}


def type_lines(lines, game):
    node = game.incident.node
    for template in lines:
        line = template.replace("NODE", node).replace("READER", game.incident.reader)
        line = line.replace("SIZE", f"{game.incident.megabytes}mb")
        reply = game.run("ops" if line.startswith("$") else node, line.removeprefix("$ "))
        assert "error" not in reply.lower()
        game.run_for(2)


REPAIRS = {
    name: partial(type_lines, lines)
    for name, (lines, outcome, _) in PLAYS.items()
    if outcome == "resolved"
}


def test_the_cache_is_evicted_and_the_orders_are_not():
    with Game("cold-cache", seed=2) as game:
        info = game.info(game.incident.node)
        assert "The cache's hit rate is 0%." in game.symptoms
        assert info["db0"]["expires"] == 0
        assert info["db0"]["keys"] == len(game.shop.records)
        assert info["mem_clients_normal"] > info["maxmemory"] / 2


@pytest.mark.parametrize("name", sweep(PLAYS))
def test_verdict(name):
    lines, outcome, reason = PLAYS[name]
    with Game("cold-cache", seed=2) as game:
        type_lines(lines, game)
        game.wait_until_quiet(60)
        text = game.check()
        assert text.splitlines()[0].lower() == outcome, text
        assert reason in text
