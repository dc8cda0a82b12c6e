"""The figures and recordings of lessons 3.4 and 3.5 show what the lessons say about them."""

import pytest

from redislab import SentinelLab
from redislab.labs.core.writer import Write
from redislab.lessons.sentinel import clients_and_passwords, passwords
from redislab.lessons.sentinel.clients_and_passwords_charts import ClientsRun, writes_chart
from tests.lessons.openings import closed_afterward

plays_a_simulation = pytest.mark.end_to_end


def test_opening_shows_that_only_the_replicas_login_is_refused():
    first, *_, last = passwords.opening_view(seed=1).recording.frames
    assert first.state["up"] == [True] * 5
    assert last.state["up"] == [True, False, True, True, True]
    assert last.state["refused"] > 0


@plays_a_simulation
def test_wrong_auth_pass_is_rejected_until_it_is_corrected(capsys):
    with SentinelLab(sentinels=1, quorum=1, password="right", down_after_ms=1000) as lab:
        assert passwords.count_rejections(lab, "right", reconnect=True) == 0
        lab.cli("SENTINEL SET mymaster auth-pass wrong", "sentinel-1")
        passwords.print_reaction(lab, lab.now)
        assert passwords.count_rejections(lab, "right", reconnect=True) > 0
        lab.cli("SENTINEL SET mymaster auth-pass right", "sentinel-1")
        passwords.wait_for_recovery(lab)
        assert lab.snapshot().settled
    steps = capsys.readouterr().out.split()[3:]
    assert steps == ["+sdown", "+odown", "+elected-leader", "-failover-abort-no-good-slave"]


@plays_a_simulation
def test_one_sentinel_with_a_wrong_password_only_suspects_the_master():
    with SentinelLab(replicas=1, sentinels=2, password="right", down_after_ms=1000) as lab:
        lab.cli("SENTINEL SET mymaster auth-pass wrong", "sentinel-1")
        assert passwords.print_reaction(lab, lab.now) == ["+sdown"]


@plays_a_simulation
def test_helpers_accept_another_city_and_a_password_with_a_space():
    with SentinelLab(replicas=1, sentinels=1, quorum=1, password="two words") as lab:
        lab.client(lab.master).set("city", "Rome")
        passwords.wait_for_city(lab, "two words")
        for server in lab.servers:
            lab.client(server).config_set("requirepass", "other")
        passwords.restore_password(lab, "two words", current="other")
        replies = [lab.cli("GET city", node, password="two words") for node in lab.servers]
    assert replies == ['"Rome"'] * 2


@plays_a_simulation
def test_failover_needs_the_permission_to_rewrite_the_config():
    _, is_promoted = passwords.permission_figure(seed=1)
    assert not is_promoted


@plays_a_simulation
def test_permission_figure_stops_at_the_promotion():
    figure, is_promoted = passwords.permission_figure(seed=1)
    full, missing = figure.outcomes.values()
    assert not is_promoted
    assert [row.text.startswith("logged") for row in full.marks[1:]] == [True, True, True]
    assert [row.text.startswith("logged") for row in missing.marks[1:]] == [True, True, False]
    assert [each.marks[0].nodes[1].role for each in (full, missing)] == ["master", "replica"]


@plays_a_simulation
def test_opening_shows_a_client_that_waits_long_after_the_failover():
    view = clients_and_passwords.hang_view(seed=1)
    with closed_afterward(view):
        (writer,) = view.watch.lab.writers
        (stuck,) = writer.failed
        assert stuck.sent < view.watch.lab.master_history()[-1].since < stuck.ended - 2


@plays_a_simulation
def test_hung_master_blocks_a_client_for_its_timeout():
    figure, delay = clients_and_passwords.timeout_figure(seed=1)
    assert delay is None
    assert figure.outcomes[(10,)].sentence.startswith("The client writes again after 10.")
    assert figure.outcomes[(None,)].sentence.startswith("The client is still waiting")


def test_clients_chart_describes_its_own_run():
    def writes(*acknowledgments):
        return [Write("k", 0, at, at, acknowledged=True, node=node) for at, node in acknowledgments]

    rows = {
        "moves": writes((4, "redis-2"), (9, "redis-3")),
        "waits": writes((3, "redis-3"), (5.01, "redis-2")),
    }
    run = ClientsRun(rows, killed_at=1, hung="redis-2", hung_at=5, ended_at=12, failovers=2)
    layout = writes_chart(run).layout
    assert layout.meta["alt"].endswith("moves writes again at 8.0 s. waits never writes again.")
    assert layout.xaxis.range == (-1, 11)


def test_ioredis_demo_in_an_empty_folder_says_what_it_needs(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert clients_and_passwords.compare_clients("ioredis/writer.cjs", "live", 1) == (None, None)
    assert capsys.readouterr().out == (
        "This needs ioredis/writer.cjs, which is beside this lesson in the repository.\n"
    )
