"""promtool judges the alert rules on what the real exporter and Prometheus have recorded."""

import re
import subprocess

import pytest

from redislab.experiments.monitoring import SCRAPE_SECONDS, load_nights
from redislab.incidents import incidents
from tests.conventions.source_files import ROOT
from tests.conventions.test_documents import anchors
from tests.monitoring import recordings
from tests.monitoring.nights import NIGHTS, judged, names
from tests.monitoring.programs import CONFIG, SENTINEL_USER, SERVER_USER
from tests.monitoring.promtool import first_alerts, rules, severities, used_metrics
from tests.monitoring.scenarios import SCENARIOS

STORED = load_nights(NIGHTS)
RECORDED = recordings.load()
RECORD_AGAIN = "run `python -m tests.monitoring.nights`"


def needs_promtool(test):
    return pytest.mark.integration(pytest.mark.needs("promtool")(test))


def test_every_incident_is_stored_with_an_alert_and_no_healthy_night_has_one():
    assert set(STORED) == set(names()), RECORD_AGAIN
    assert {name for name, night in STORED.items() if night.alerts} == set(incidents())


def test_only_the_warnings_about_sentinels_precede_a_fault():
    early = {
        (name, alert)
        for name, night in STORED.items()
        for alert, second in night.signals.items()
        if second < night.fault_at
    }
    assert early == {("no-takeover", x) for x in ("RedisSentinelsMissing", "RedisSentinelNoQuorum")}


def test_every_rule_fires_in_some_recording():
    fired = {alert for each in (*STORED.values(), *SCENARIOS.values()) for alert in each.alerts}
    assert fired == set(rules())


def test_the_real_exporter_served_every_metric_of_the_rules():
    served = {name.partition("{")[0] for each in RECORDED.values() for name in each["series"]}
    assert used_metrics() - served <= {"redis_max_clients"}  # exporter 1.45 lacks it


@pytest.mark.parametrize("alert", rules())
def test_every_rule_links_to_a_section_of_the_book(alert):
    path, anchor = rules()[alert]["annotations"]["runbook"].split("#")
    assert anchor in anchors(ROOT / path)


@pytest.mark.parametrize(
    ("file", "user"), [("redis.conf", SERVER_USER), ("sentinel.conf", SENTINEL_USER)]
)
def test_the_stack_has_the_exporters_user(file, user):
    user = re.sub(r">\S+", ">[CHANGE ME: exporter]", user)
    assert user in (ROOT / "notebooks/06-choosing/stack" / file).read_text("utf-8").splitlines()


@needs_promtool
def test_promtool_accepts_the_configuration_and_its_rules():
    command = ["promtool", "check", "config", "--lint-fatal", str(CONFIG)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@needs_promtool
@pytest.mark.parametrize("name", STORED)
def test_a_stored_night_fires_its_stored_alerts(name):
    assert judged(STORED[name]) == STORED[name], RECORD_AGAIN


@needs_promtool
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_recorded_scenario_fires_exactly_its_alerts(name):
    fired = first_alerts(RECORDED[name]["series"], SCRAPE_SECONDS)
    assert severities(fired) == SCENARIOS[name].alerts
    assert all(second >= recordings.CALM_SECONDS for second in fired.values())


@needs_promtool
@pytest.mark.parametrize(
    "name", ["replica_and_sentinel_lose_their_host", "replica_dies_and_its_exporter_restarts"]
)
def test_a_ticket_does_not_become_a_page_when_the_last_state_lasts_for_hours(name):
    series = {key: x[3::4] + x[-1:] * 130 for key, x in RECORDED[name]["series"].items()}
    assert set(severities(first_alerts(series, 4 * SCRAPE_SECONDS)).values()) == {"ticket"}


@needs_promtool
def test_a_node_that_was_never_seen_up_pages():
    series = {key: x[-1:] * 8 for key, x in RECORDED["one_sentinel_dies"]["series"].items()}
    assert "RedisDown" in first_alerts(series, SCRAPE_SECONDS)


@needs_promtool
def test_a_failing_aof_pages_like_a_failing_snapshot():
    series = {
        key.replace("rdb_last_bgsave", "aof_last_write"): values
        for key, values in RECORDED["snapshot_fails"]["series"].items()
        if "aof_last_write" not in key
    }
    assert "RedisPersistenceFailing" in first_alerts(series, SCRAPE_SECONDS)


@needs_promtool
def test_a_failed_scrape_counts_even_if_a_good_one_follows_before_the_next_evaluation():
    # A scrape that times out ends ten seconds late. "_" is promtool's notation for no sample.
    series = {
        'up{job="redis"}': [1, *"____", 0] * 10,
        'redis_up{job="redis"}': [1, *"____", None] * 10,
    }
    assert "RedisDown" in first_alerts(series, 5, evaluate_every=SCRAPE_SECONDS)
