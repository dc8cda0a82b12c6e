"""A repair that also harms the system fails, or passes with a stated cost."""

import pytest

from redislab.incidents import Game, incidents
from redislab.incidents.safeguards import RISKS, inspect_servers, lost_safeguards
from tests.tiers import sweep

# For each risk: the words that name it, an incident that starts without it, and what causes it.
HARMS = [
    ("no append-only file", "some-fail", "appendonly no"),
    ("saves nothing", "readonly", 'save ""'),
    ("no longer syncs", "some-fail", "appendfsync no"),
    ("can't save", "readonly", "stop-writes-on-bgsave-error no"),
    ("may evict orders", "cold-cache", "maxmemory-policy allkeys-random"),
    ("accepts writes as a replica", "readonly", "replica-read-only no"),
    ("never takes over", "readonly", "replica-priority 0"),
    ("no cluster node", "some-fail", "cluster-enabled no"),
    ("has no limit", "readonly", "client-output-buffer-limit replica 1000gb 0 0"),
    ("a large read", "cold-cache", "client-output-buffer-limit normal 32kb 0 0"),
    ("larger than its memory", "readonly", "repl-backlog-size 100gb"),
    ("over an hour", "readonly", "repl-timeout 999999"),
]


def repaired(name):
    game = Game(name, seed=1)
    game.incident.moves("fix")[0].play(game)
    assert game.wait_until_quiet(90)
    return game


def masters(game):
    return [node for node in game.lab.nodes if game.info(node).get("role") == "master"]


def test_every_risk_has_an_example():
    assert [sum(words in risk for words, _, _ in HARMS) for risk in RISKS] == [1] * len(RISKS)


@pytest.mark.integration
@pytest.mark.parametrize("name", dict.fromkeys(name for _, name, _ in HARMS))
def test_each_harm_is_found_in_the_file_and_on_the_server(name):
    with Game(name, seed=1) as game:
        node, before = next(iter(game.lab.nodes)), inspect_servers(game)
        original = game.hosts.config(node)
        assert lost_safeguards(game, before) == []
        for words, _, line in (each for each in HARMS if each[1] == name):
            game.run("ops", f"conf {node} set {line}")
            (cost,) = lost_safeguards(game, before)
            assert cost.startswith(f"After a restart, {node} ")
            assert words in cost
            game.hosts.put_config(node, original)
        game.run(node, "CONFIG SET replica-priority 0")
        game.run(node, "ACL SETUSER default -monitor")
        game.run("ops", f"conf {node} set maxmemory plenty")
        assert [cost.replace(node, "it") for cost in lost_safeguards(game, before)] == [
            "it never takes over from a failed master.",
            "it gives its applications other rights, which can lock them out.",
            "The file of it is invalid, so it can't restart.",
        ]


@pytest.mark.integration
@pytest.mark.parametrize("name", sweep(incidents(), always=["readonly"]))
def test_orders_that_will_expire_count_as_lost(name):
    with repaired(name) as game:
        for node in masters(game):
            for key in game.call(node, "KEYS", "order:*"):
                game.call(node, "EXPIRE", key, 3600)
        assert "about to expire" in game.check()
        assert game.verdict.outcome == "failed"


def test_damaged_cache_keeps_the_alert_firing():
    with repaired("readonly") as game:
        pairs = (f"product:{number} junk" for number in range(game.shop.products))
        game.run(game.hosts.dns, f"MSET {' '.join(pairs)}")
        game.run_for(2)
        assert game.check().startswith("Not yet.")


@pytest.mark.exhaustive
def test_locking_the_importer_out_does_not_repair_the_stuck_replica():
    with Game("stuck-replica", seed=1) as game:
        for node in game.lab.nodes:
            game.run(node, "ACL SETUSER default resetkeys ~order:* ~product:*")
            game.run(node, "CONFIG REWRITE")
        assert game.wait_until_quiet(60)
        assert "The importer can't write" in game.check()
        assert game.verdict.outcome == "failed"
