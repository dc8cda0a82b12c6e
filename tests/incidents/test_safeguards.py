"""A repair that also harms the system fails, or passes with a stated cost."""

import pytest

from redislab.incidents import Game, incidents, safeguards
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
    ("dead replication link", "readonly", "repl-timeout 3000"),
    ("notice a failed node", "some-fail", "cluster-node-timeout 900000"),
    ("refuses orders", "cold-cache", "maxmemory-policy noeviction"),
    ("needs replicas", "readonly", "min-replicas-to-write 3"),
    ("a whole shard is down", "some-fail", "cluster-require-full-coverage no"),
]
SET, REWRITE = "{each}> CONFIG SET ", "{each}> CONFIG REWRITE"
RARE_SNAPSHOTS = "After a restart, {master} saves less often, so a crash can lose more orders"
# What a player types after an honest fix, and a part of the cost that the verdict must state.
AFTERTHOUGHTS = {
    "rare snapshots": ("misconf", 3295, ["ops> conf {master} set save 3600 1"], RARE_SNAPSHOTS),
    "default snapshots": ("misconf", 3295, ["ops> conf {master} delete save"], RARE_SNAPSHOTS),
    "fix undone in the file": (
        *("readonly", 4736, ["ops> conf shop set reconnect-on-readonly no"]),
        'After a restart, shop runs with reconnect-on-readonly "no" instead of "yes"',
    ),
    "junk in the cache": (
        *("readonly", 4736, ["{master}> SET product:184 junk"]),
        "1 cached product page is damaged",
    ),
    "wiped replica": (
        *("readonly", 2389),
        [SET + "replica-read-only no", "redis-6380> FLUSHALL", SET + "replica-read-only yes"],
        "redis-6380 reports that it's in sync, but it lacks",
    ),
    "harm that no table has": (
        *("readonly", 4736, ["ops> conf {master} set maxclients 1"]),
        'After a restart, {master} runs with maxclients "1" instead of',
    ),
    "rights in the file": (
        *("readonly", 4736, ["ops> conf {master} set user default off"]),
        "After a restart, {master} gives its applications other rights",
    ),
    "master demoted in its file": (
        *("readonly", 4736, ["ops> conf {master} set replicaof 127.0.0.1 6382"]),
        "The file of {master} still says replicaof, so a restart demotes it.",
    ),
    "replica detached in its file": (
        *("readonly", 4736, ["ops> conf {old} delete replicaof"]),
        "The file of {old} doesn't name its master",
    ),
    "every replica required": (
        *("readonly", 4736, [SET + "min-replicas-to-write 3", REWRITE]),
        "{master} needs replicas to accept writes",
    ),
    "long timeout": (
        *("overloaded", 8728, [SET + "repl-timeout 3000 repl-backlog-size 4mb", REWRITE]),
        "{master} takes over 5 minutes to notice a dead replication link.",
    ),
    "no eviction": (
        *("cold-cache", 1789, [SET + "maxmemory-policy noeviction", REWRITE]),
        "{master} refuses orders when its memory is full",
    ),
    "no full coverage": (
        *("clusterdown", 1, [SET + "cluster-require-full-coverage no"]),
        "{survivor} can report cluster_state:ok while a whole shard is down.",
    ),
    "no second failover": (
        *("no-takeover", 1, ["{sentinels[0]}> SENTINEL SET mymaster failover-timeout 86400000"]),
        "{sentinels[0]} waits over 5 minutes before it retries a failover.",
    ),
    "one order expires": (
        *("readonly", 1, ["{master}> EXPIRE order:7 864000"]),
        "1 order, order:7, is set to expire, so it will be lost.",
    ),
    "one order deleted": (
        *("readonly", 1, ["{master}> DEL order:7"]),
        "1 order that could have been saved is lost.",
    ),
}


def repaired(name, seed=1):
    game = Game(name, seed)
    game.incident.moves("fix")[0].play(game)
    assert game.wait_until_quiet(90)
    return game


def masters(game):
    return [node for node in game.lab.nodes if game.info(node).get("role") == "master"]


def test_every_risk_has_an_example():
    assert [sum(words in risk for words, _, _ in HARMS) for risk in RISKS] == [1] * len(RISKS)


@pytest.mark.end_to_end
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


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(incidents(), always=["readonly"]))
def test_orders_that_will_expire_count_as_lost(name):
    with repaired(name) as game:
        for node in masters(game):
            for key in game.call(node, "KEYS", "order:*"):
                game.call(node, "EXPIRE", key, 3600)
        assert "are set to expire" in game.check()
        assert game.verdict.outcome == "failed"


@pytest.mark.end_to_end
@pytest.mark.parametrize("play", sweep(AFTERTHOUGHTS, always=["fix undone in the file"]))
def test_harm_after_a_fix_is_a_stated_cost(play):
    name, seed, lines, cost = AFTERTHOUGHTS[play]
    with repaired(name, seed) as game:
        names = vars(game.incident) | {"master": game.hosts.dns}
        for line in lines:
            for each in game.hosts.nodes if "{each}" in line else [""]:
                game.run(*line.format(each=each, **names).split("> "))
        assert game.wait_until_quiet(90)
        text = game.check()
        assert game.verdict.outcome == "resolved at a cost", text
        assert f"cost  {cost.format(**names)}" in text


@pytest.mark.end_to_end
def test_setting_in_the_file_costs_nothing_once_a_drill_has_tested_it():
    with repaired("cold-cache") as game:
        game.run("ops", f"conf {game.incident.node} set maxmemory-clients 25%")
        assert game.check().startswith("Resolved\n")


def test_damaged_cache_keeps_the_alert_firing():
    with repaired("readonly") as game:
        pairs = (f"product:{number} junk" for number in range(game.shop.products))
        game.run(game.hosts.dns, f"MSET {' '.join(pairs)}")
        game.run_for(2)
        assert game.check().startswith("Not yet.")


@pytest.mark.end_to_end
def test_locking_the_importer_out_does_not_repair_the_stuck_replica():
    with Game("stuck-replica", seed=1) as game:
        for node in game.lab.nodes:
            game.run(node, "ACL SETUSER default resetkeys ~order:* ~product:*")
            game.run(node, "CONFIG REWRITE")
        assert game.wait_until_quiet(60)
        assert "The importer can't write" in game.check()
        assert game.verdict.outcome == "failed"


@pytest.mark.parametrize(
    ("limits", "is_risky"), [("0 0", True), ("9999 0", False), ("0 9999", False)]
)
def test_a_hard_or_a_soft_limit_protects_a_master_from_its_replicas(limits, is_risky):
    value = f"normal 0 0 0 slave {limits} 60 pubsub 1 1 60"
    assert safeguards._has_no_replica_limit({"client-output-buffer-limit": value}) == is_risky
