"""Lesson 8.1 agrees with its rule file, with Prometheus, and with real Redis."""

import re
import shutil
import subprocess

import pytest
import yaml

from book.tools.solutions import read_notebook
from redislab import ReplicationLab
from redislab.experiments.monitoring import SCRAPE_SECONDS, fires_at, rates
from redislab.incidents import incidents
from redislab.lessons.on_call.what_to_watch import SERVER_ERRORS
from tests.conventions.source_files import ROOT
from tests.monitoring.exporter import METRICS
from tests.monitoring.promtool import RULES, first_alerts, rules
from tests.monitoring.test_rules import STORED, needs_promtool

CELLS = read_notebook(ROOT / "notebooks/08-on-call/what-to-watch.ipynb").cells
TEXT = "\n".join(cell.source for cell in CELLS)
SHOWN_RULE, PROMETHEUS_YML = re.findall(r"(?ms)^```yaml\n(.*?)^```", TEXT)


def test_the_rules_that_the_lesson_quotes_are_those_of_the_file():
    (shown,) = yaml.safe_load(SHOWN_RULE)
    assert shown.items() <= rules()[shown["alert"]].items()
    assert f'err=~"{SERVER_ERRORS}"' in rules()["RedisRejectsCommands"]["expr"]
    assert rules()["RedisDown"]["expr"] in TEXT
    fired = {alert for night in STORED.values() for alert in night.alerts}
    assert set(rules()) - fired == {"RedisMemoryHigh", "RedisConnectionsHigh", "RedisExporterDown"}


def test_the_table_of_fields_has_every_incident_with_a_metric_that_fires_in_it():
    rows = re.findall(r"(?m)^\|(.*)\|(.*)\| `(redis_\w+)` \|$", TEXT)
    listed, names = set(), []
    for first, field, metric in rows:
        names = re.findall(r"`(.+?)`", first) or names
        listed.update(names)
        assert METRICS.get(re.findall(r"`(.+?)`", field)[0], metric) == metric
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
    assert ("RedisDown" in first_alerts(series, SCRAPE_SECONDS)) == fires


@needs_promtool
def test_prometheus_accepts_the_configuration(tmp_path):
    shutil.copy(RULES, tmp_path)
    (tmp_path / "prometheus.yml").write_text(PROMETHEUS_YML, encoding="utf-8")
    command = ["promtool", "check", "config", "prometheus.yml"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.redis
@pytest.mark.skipif(not shutil.which("redis-server"), reason="needs apt install redis-server")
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
        assert "MASTER timeout" in lab.log(replica)
