"""Lesson 8.1 agrees with its rule file, with Prometheus, and with real Redis."""

import re

import pytest
import yaml

from book.tools.solutions import read_notebook
from redislab import ReplicationLab, SingleLab
from redislab.experiments.monitoring import SCRAPE_SECONDS, fires_at, rates
from redislab.incidents import incidents
from redislab.lessons.on_call.what_to_watch import SERVER_ERRORS
from tests.conventions.source_files import ROOT
from tests.monitoring.promtool import first_alerts, rules
from tests.monitoring.test_rules import RECORDED, STORED, needs_promtool
from tests.versions.advice import VALKEY, on_every_server

CELLS = read_notebook(ROOT / "notebooks/08-on-call/what-to-watch.ipynb").cells
TEXT = "\n".join(cell.source for cell in CELLS)
GUIDE = (ROOT / "book/alerts.md").read_text(encoding="utf-8")
(SHOWN_RULE,) = re.findall(r"(?ms)^```yaml\n(- alert: .*?)^```", GUIDE)


def test_the_rules_that_the_guide_quotes_are_those_of_the_file():
    (shown,) = yaml.safe_load(SHOWN_RULE)
    assert shown.items() <= rules()[shown["alert"]].items()
    assert f'err=~"{SERVER_ERRORS}"' in rules()["RedisRejectsCommands"]["expr"]
    assert rules()["RedisDown"]["expr"] in GUIDE


def test_the_table_of_fields_has_every_incident_with_a_metric_that_fires_in_it():
    rows = re.findall(r"(?m)^\|(.*)\|(.*)\| `(redis_\w+)` \|$", TEXT)
    listed, names = set(), []
    for first, _, metric in rows:
        names = re.findall(r"`(.+?)`", first) or names
        listed.update(names)
        for name in names:
            assert any(metric in rules()[each]["expr"] for each in STORED[name].alerts), name
    assert listed == set(incidents())


@pytest.mark.parametrize("night", STORED.values(), ids=STORED)
def test_the_figures_fire_when_prometheus_does(night):
    links = [[value == 0 for value in x] for x in night.select("redis_master_link_up")]
    counters = night.select("redis_errors_total", err=SERVER_ERRORS)
    errors = [[rate > 0 for rate in rates(counter)] for counter in counters]
    for alert, conditions in (("RedisReplicaLinkDown", links), ("RedisRejectsCommands", errors)):
        times = [fires_at(each, 120) for each in conditions]
        assert min(filter(None, times), default=None) == night.alerts.get(alert), alert


def test_users_notice_most_incidents_first_but_not_the_lost_margins():
    nights = [night for night in STORED.values() if night.is_incident]
    late = [x for x in nights if x.failed_at and x.failed_at < min(x.alerts.values())]
    assert len(late) > len(nights) / 2
    assert STORED["stuck-replica"].failed_at is None
    assert STORED["no-takeover"].alerts["RedisSentinelsMissing"] < STORED["no-takeover"].fault_at


@needs_promtool
@pytest.mark.parametrize(
    ("values", "fires"), [([0, 0, 0, 1] * 4, True), ([0] * 4, True), ([0] * 3, False)]
)
def test_flapping_and_a_minute_of_downtime_fire_but_a_quick_restart_does_not(values, fires):
    series = {'redis_up{job="redis"}': [1] * 10 + values + [1] * 10}
    series['up{job="redis"}'] = [1] * (20 + len(values))
    assert ("RedisDown" in first_alerts(series, SCRAPE_SECONDS)) == fires


def test_with_the_default_timeout_a_hung_servers_redis_up_is_missing_instead_of_0():
    def values(name):
        series = RECORDED[name]["series"]['redis_up{instance="node-0",job="redis"}']
        return set(series[series.index(1) :])

    assert values("master_flaps_and_exporter_has_default_flags") == {1, None}
    assert values("master_answers_every_fourth_scrape") == {1, 0}


def test_every_incident_shows_in_a_metric_within_a_minute():
    for night in filter(lambda night: night.is_incident, STORED.values()):
        assert min(night.signals.values()) - night.fault_at < 60, night.name


@on_every_server()
def test_only_valkey_calls_its_mode_server_mode(advice_server):
    with SingleLab("redis") as lab:
        fields = {"redis_mode", "server_mode"} & set(lab.client().info())
    assert fields == {"server_mode" if advice_server == VALKEY else "redis_mode"}


@on_every_server()
def test_redis_counts_errors_until_resetstat_and_calls_a_hanging_link_up_until_its_timeout():
    config = {"repl-timeout": 3, "repl-ping-replica-period": 1}
    with ReplicationLab("redis", replicas=1, config=config) as lab:
        master, replica = lab.nodes
        client = lab.client(replica)
        lab.cli("SET a 1", replica)
        assert len(client.info()) > 120
        assert client.info()["errorstat_READONLY"] == {"count": 1}
        client.config_resetstat()
        assert "errorstat_READONLY" not in client.info()
        lab.cut(master, replica)
        lab.wait_until(lambda state: state.follower(replica).link == "down", timeout=60)
        assert re.search("(MASTER|PRIMARY) timeout", lab.log(replica))
