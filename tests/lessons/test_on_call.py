"""What the figures and tables of chapter 8 show."""

import re
import sys

import pytest

from redislab import ClusterLab
from redislab.incidents import incidents
from redislab.lessons.on_call import changing_a_running_system, what_to_watch
from tests.conventions.source_files import ROOT
from tests.lessons.openings import taken_over
from tests.notebooks.definitions import lesson_code, load_definitions

SEED = 2


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path, monkeypatch):
    """Run where a downloaded notebook does, without any of the chapter's files."""
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="module")
def lesson():
    """Return the names that lesson 8.2's visible cells define, and pass to its helpers."""
    sources = lesson_code("08-on-call/changing-a-running-system", solutions=False)
    return load_definitions(sources, names={"ClusterLab": ClusterLab, "world": "sim", "seed": SEED})


def test_replica_in_the_animation_answers_without_its_link():
    with what_to_watch.opening_view(SEED).watch.lab as lab:
        assert not lab.snapshot().linked
        assert lab.cli("PING", lab.replicas[0]) == "PONG"


def test_only_the_second_outage_of_the_animation_lasts_until_the_alert():
    view = what_to_watch.opening_view(SEED)
    with view.watch.lab:
        down = [max(x.state.get("link_down", {"": 0}).values()) for x in view.recording.frames]
    peaks = [now for now, later in zip(down, [*down[1:], 0], strict=True) if now > later]
    assert [each > what_to_watch.LINK_ALERT_SECONDS for each in peaks] == [False, True]
    rules = (ROOT / "notebooks/08-on-call/alerts/redis-alerts.yml").read_text()
    wait = re.search(r"(?s)alert: RedisReplicaLinkDown.*?for: (\d+)m", rules)[1]
    assert int(wait) * 60 == what_to_watch.LINK_ALERT_SECONDS


def test_fields_of_the_animation_are_those_of_the_servers_after_a_takeover():
    view = what_to_watch.opening_view(SEED)
    view.watch.lab.close()
    recording = view.recording
    still = recording.frames[recording.meta["open"]]
    assert still.state["link_down"]["redis-6380"] > what_to_watch.LINK_ALERT_SECONDS
    with taken_over(recording, still) as live:
        lab = live.lab
        for status in ("err", "ok"):
            live.pass_time(2.0)
            shown = live.recorder.last.state["info"]
            infos = [each.info for each in lab.snapshot().nodes]
            assert shown["rdb_last_bgsave_status"] == infos[0]["rdb_last_bgsave_status"] == status
            lab.faults.end_all()


def test_rules_open_a_ticket_for_the_link_and_page_at_once_for_the_save_as_drawn():
    text = (ROOT / "notebooks/08-on-call/alerts/redis-alerts.yml").read_text()
    rules = dict(re.findall(r"(?s)alert: (\w+)(.*?)annotations", text))
    assert "severity: ticket" in rules["RedisReplicaLinkDown"]
    assert "severity: page" in rules["RedisPersistenceFailing"]
    assert "for:" not in rules["RedisPersistenceFailing"]


def test_link_alert_needs_a_wait_that_is_longer_than_a_healthy_sync():
    outcomes = what_to_watch.link_alert_figure().outcomes
    assert "new replica" in outcomes[(15,)].sentence
    assert not outcomes[(15,)].good
    assert outcomes[(120,)].sentence.startswith("False alarms: none. Missed incidents: none.")
    assert outcomes[(120,)].good


def test_error_alert_is_right_with_a_threshold_or_a_wait():
    outcomes = what_to_watch.error_alert_figure().outcomes
    assert "switchover" in outcomes[0, 0].sentence
    assert outcomes[2, 0].good
    assert outcomes[0, 120].good
    assert "missed" in " ".join(bar.text for bar in outcomes[8, 120].marks[:-1])


def test_table_of_alert_times_has_every_incident():
    rows = {name: times for name, *times in what_to_watch.alert_times_table().rows}
    assert set(rows) == set(incidents())
    assert rows["stuck-replica"][1] == "never"
    assert rows["no-takeover"][2:] == ["before", "RedisSentinelNoQuorum"]


def test_replica_reports_a_cut_link_and_still_answers(capsys):
    what_to_watch.cut_link("sim")
    assert capsys.readouterr().out == "before: up\nafter: down\nanswers PING: True\n"


@pytest.mark.end_to_end
def test_rolling_restart_stands_still_with_one_shard_done_and_its_old_master_as_a_replica():
    view = changing_a_running_system.opening_view(SEED)
    with view.lab as lab:
        assert [node.name for node in lab.replicas_of("redis-4")] == ["redis-1"]
        still = view.recording.frames[view.recording.meta["open"]].state
    restarted = [name for name, run_id in still["old_run_ids"].items() if run_id is None]
    assert (restarted, still["result"]["lost"]) == (["redis-1", "redis-4"], 0)


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("Redis 7.4", "Valkey 9.1", "refuses the files"),
        ("Redis 7.0", "Valkey 9.1", "one-way trip"),
        ("Redis 7.0", "Redis 7.0", "you can also go back"),
    ],
)
def test_upgrade_is_impossible_one_way_or_reversible(old, new, words):
    outcome = changing_a_running_system.rdb_versions_figure().outcomes[old, new]
    assert words in outcome.sentence
    assert outcome.good == (words != "refuses the files")


@pytest.mark.end_to_end
def test_cluster_recovers_unless_all_nodes_move(lesson):
    functions = (lesson[name] for name in ("shop", "move", "states"))
    outcomes = changing_a_running_system.moves_figure(*functions).outcomes
    assert [outcome.good for outcome in outcomes.values()] == [True, True, False]
    assert [link.style for link in outcomes[(2,)].marks[0].links] == ["arrow"] * 6
    assert [link.style for link in outcomes[(3,)].marks[0].links] == ["broken"] * 6


@pytest.mark.end_to_end
def test_moves_figure_waits_out_the_readers_node_timeout(lesson):
    def shop(world):
        return ClusterLab(world, replicas=0, seed=SEED, node_timeout_ms=8000)

    figure = changing_a_running_system.moves_figure(shop, lesson["move"], lesson["states"])
    assert [outcome.good for outcome in figure.outcomes.values()] == [True, True, False]
    assert "with a node timeout of 8 s" in figure.recording.meta["source"]


def test_move_that_leaves_the_cluster_up_contradicts_the_lesson():
    with pytest.raises(AssertionError, match="down after the move"):
        changing_a_running_system.repeat_move(lambda _: sys.stdout.write("cluster_state:ok"), "sim")


@pytest.mark.end_to_end
def test_order_that_moves_during_a_backup_is_in_no_file(lesson):
    arguments = (lesson[name] for name in ("shop", "snapshot", "ORDERS"))
    assert changing_a_running_system.copies_after_reshard(*arguments) == 0
    functions = lesson["shop"], lesson["snapshot"]
    assert changing_a_running_system.copies_after_reshard(*functions, []) is None
