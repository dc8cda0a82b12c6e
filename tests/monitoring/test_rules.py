"""Prometheus's own tool judges the alert rules: every incident fires one, and no healthy night."""

import shutil
import subprocess

import pytest

from redislab.experiments.monitoring import SCRAPE_SECONDS, load_nights
from redislab.incidents import incidents
from tests.monitoring.nights import NIGHTS, SEED, names, record
from tests.monitoring.promtool import RULES, first_alerts, rules
from tests.tiers import sweep

STORED = load_nights(NIGHTS)
RECORD_AGAIN = "run `python -m tests.monitoring.nights`"
TARGET = 'job="redis",instance="a"'
MEMORY = {"redis_memory_used_bytes": 95, "redis_memory_max_bytes": 100}
NOEVICTION = {'redis_instance_info,maxmemory_policy="noeviction"': 1}
# Steady states that no night has, each with the alerts that it must fire.
STATES = [
    ({"up": 0}, ["RedisExporterDown"]),
    ({"up": 1}, []),
    ({"redis_aof_last_write_status": 0}, ["RedisPersistenceFailing"]),
    (MEMORY | NOEVICTION, ["RedisMemoryHigh"]),
    (MEMORY | {'redis_instance_info,maxmemory_policy="allkeys-lru"': 1}, []),
    (MEMORY | NOEVICTION | {"redis_memory_max_bytes": 0, "redis_mem_clients_normal": 50}, []),
    ({"redis_connected_clients": 81, "redis_config_maxclients": 100}, ["RedisConnectionsHigh"]),
    ({"redis_connected_clients": 79, "redis_config_maxclients": 100}, []),
]
# A server's role at each scrape: "m" for a master, "s" for a replica, and "-" without an answer.
ROLES = [
    ("mmmm" + "-" * 8, ["RedisDown"]),
    ("ssss" + "-" * 60, ["RedisReplicaDown"]),
    ("s---" * 6, ["RedisReplicaDown"]),
    ("sssm" + "-" * 8, ["RedisDown"]),
    ("mmms" + "-" * 8, ["RedisReplicaDown"]),
    ("-" * 8, ["RedisDown"]),
]


def needs_promtool(test):
    skip = pytest.mark.skipif(not shutil.which("promtool"), reason="needs apt install prometheus")
    return pytest.mark.integration(skip(test))


def test_every_incident_is_stored_with_an_alert_and_no_healthy_night_has_one():
    assert set(STORED) == set(names()), RECORD_AGAIN
    assert {name for name, night in STORED.items() if night.alerts} == set(incidents())


def test_only_the_warning_about_sentinels_precedes_a_fault():
    early = {
        (name, alert)
        for name, night in STORED.items()
        for alert, second in night.signals.items()
        if second < night.fault_at
    }
    assert early == {("no-takeover", "RedisSentinelsMissing")}


def test_every_rule_fires_in_some_test():
    fired = {alert for night in STORED.values() for alert in night.alerts}
    assert fired.union(*(alerts for _, alerts in STATES)) == set(rules())


@needs_promtool
def test_promtool_accepts_the_rules():
    command = ["promtool", "check", "rules", "--lint-fatal", str(RULES)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@needs_promtool
@pytest.mark.parametrize("name", STORED)
def test_the_rules_fire_the_stored_alerts_on_the_stored_series(name):
    assert first_alerts(STORED[name].series, SCRAPE_SECONDS) == STORED[name].alerts, RECORD_AGAIN


@needs_promtool
@pytest.mark.parametrize(("state", "alerts"), STATES)
def test_steady_state_fires_its_alerts(state, alerts):
    series = {}
    for key, value in state.items():
        metric, *labels = key.split(",")
        series[f"{metric}{{{','.join([TARGET, *labels])}}}"] = [value] * 20
    assert list(first_alerts(series, SCRAPE_SECONDS)) == alerts


@needs_promtool
@pytest.mark.parametrize(("roles", "alerts"), ROLES)
def test_a_server_that_is_down_pages_unless_its_last_role_was_replica(roles, alerts):
    series = {f"redis_up{{{TARGET}}}": [int(each != "-") for each in roles]}
    for role in ("master", "slave"):
        values = [1 if each == role[0] else None for each in roles]
        series[f'redis_instance_info{{{TARGET},role="{role}"}}'] = values
    assert list(first_alerts(series, SCRAPE_SECONDS)) == alerts
    for alert in alerts:
        assert (rules()[alert]["labels"]["severity"] == "page") == (alert == "RedisDown")


@needs_promtool
@pytest.mark.parametrize(
    ("role", "own", "former_master", "fires"),
    [
        pytest.param("master", 1, None, True, id="lost its replica"),
        pytest.param("master", 0, 1, True, id="promoted, and alone"),
        pytest.param("master", 0, None, False, id="never had a replica"),
        pytest.param("slave", 1, None, False, id="became a replica"),
    ],
)
def test_only_a_master_in_a_replicated_deployment_needs_replicas(role, own, former_master, fires):
    series = {
        f'redis_instance_info{{{TARGET},role="{role}"}}': [1] * 12,
        f"redis_connected_slaves{{{TARGET}}}": [own] + [0] * 11,
        'redis_connected_slaves{job="redis",instance="b"}': [former_master, None],
        'redis_connected_slaves{job="redis-other",instance="c"}': [1] * 12,
    }
    assert ("RedisMasterWithoutReplicas" in first_alerts(series, SCRAPE_SECONDS)) == fires


@needs_promtool
@pytest.mark.timeout(600)
@pytest.mark.parametrize("name", sweep(names(), always=["readonly"]))
def test_a_new_recording_fires_the_stored_alerts(name):
    assert record(name, SEED).alerts == pytest.approx(STORED[name].alerts, abs=30), RECORD_AGAIN


@pytest.mark.exhaustive(repeats="test_a_new_recording_fires_the_stored_alerts")
@needs_promtool
@pytest.mark.timeout(900)
@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
@pytest.mark.parametrize("name", names())
def test_with_another_seed_only_incidents_fire_alerts(name, world):
    if world == "redis" and not shutil.which("redis-server"):
        pytest.skip("needs apt install redis-server")
    night = record(name, SEED + 1, world)
    after_fault = [second for second in night.alerts.values() if second >= night.fault_at]
    assert bool(after_fault) == bool(night.alerts) == night.is_incident
