"""A failure's report says so where a partition couldn't make new connections hang."""

import sys

import pytest

from redislab import SentinelLab, cli
from redislab.deployment.evidence import Evidence
from redislab.worlds.real import syn_filter

TESTS = """
def test_passes(redis_url, partition):
    assert not partition().was_met

def test_other_side(redis_url, partition):
    partition("replicas")
    assert False

def test_client(redis_url, partition):
    partition()
    assert False

def test_sentinels(redis_url, partition_sentinels):
    partition_sentinels()
    assert False

def test_own_lab(partition):
    partition()
    assert False
"""
NOTE = "couldn't make new connections hang, because "


@pytest.mark.integration
@pytest.mark.parametrize("can_drop", [False, True])
def test_only_failed_tests_whose_connections_opened_get_the_note(project, monkeypatch, can_drop):
    monkeypatch.setattr(syn_filter, "can_drop_handshakes", lambda: can_drop)
    monkeypatch.setattr(syn_filter.SynFilter, "block", lambda *_: None)  # so any system can pretend
    project.makepyfile(TESTS)
    run = project.inline_run("-p", "redislab.testing", "--redislab-world=live")
    run.assertoutcome(passed=1, failed=4)
    texts = {
        report.head_line: text
        for report in run.getreports("pytest_runtest_logreport")
        if NOTE in (text := dict(report.sections).get("redislab", ""))
    }
    if can_drop:
        assert [*texts] == ["test_own_lab"]
        assert f"{NOTE}the test doesn't use the fixture redis_url" in texts["test_own_lab"]
    else:
        assert [*texts] == ["test_client", "test_sentinels", "test_own_lab"]
        assert f"partition_sentinels() {NOTE}that needs Linux" in texts["test_sentinels"]


@pytest.mark.integration
@pytest.mark.parametrize("code", [0, 3])
def test_up_has_the_note_if_its_command_fails_even_after_a_reset(monkeypatch, capfd, code):
    monkeypatch.setattr(syn_filter, "can_drop_handshakes", lambda: False)
    program = f"""if True:
        import os, redis
        control = redis.from_url(os.environ["REDISLAB_CONTROL_URL"])
        control.execute_command("PARTITION")
        control.execute_command("COUNTS")
        control.execute_command("RESET")
        raise SystemExit({code})
    """
    assert cli.main(["up", "single", "--", sys.executable, "-c", program]) == code
    assert capfd.readouterr().err.count(f"note: partition() {NOTE}") == bool(code)


def test_a_simulation_needs_no_note(monkeypatch):
    monkeypatch.setattr(syn_filter, "can_drop_handshakes", lambda: False)
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        evidence = Evidence(lab)
        lab.faults.partition()
        assert evidence.limitations() == []
