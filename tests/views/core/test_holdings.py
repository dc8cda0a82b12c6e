"""The lanes show which acknowledged writes each server has, and reading them disturbs nothing."""

import pytest

from redislab import ReplicationLab, SentinelLab, attach
from redislab.views.core import holdings
from redislab.views.core.holdings import AT_RISK, HELD, MISSING, MIXED, Holdings, Stretch, coarsen
from tests.views.holding_claims import false_holdings
from tests.waiting import until


@pytest.fixture
def view():
    with SentinelLab(seed=1, down_after_ms=500) as lab:
        view = lab.view()
        view.watch.start_writer(rate=10)
        view.watch.run_for(1)
        yield view


def lanes_of(view):
    return view.recorder.last.state["holdings"]["lanes"]


def kinds_of(view):
    return {name: lane and [each[3] for each in lane] for name, lane in lanes_of(view).items()}


def test_a_replica_that_is_cut_off_falls_behind(view):
    view.watch.cut("redis-1", "redis-3")
    view.watch.run_for(0.45)
    assert kinds_of(view) == {"redis-1": [HELD], "redis-2": [HELD], "redis-3": [HELD, MISSING]}
    assert lanes_of(view)["redis-1"][0][2] == len(view.lab.writers[0].acknowledged)


@pytest.mark.end_to_end
def test_a_split_brain_marks_exactly_the_writes_that_it_will_lose(view):
    lab, writer = view.lab, view.lab.writers[0]
    view.watch.do(lambda: lab.partition(["redis-1", "client"]))
    view.watch.run_for(4)
    writer.stop()
    view.watch.sample()
    assert kinds_of(view)["redis-1"] == [HELD, AT_RISK]
    at_risk = lanes_of(view)["redis-1"][1][2]
    view.watch.heal()
    lab.wait_until_ready()
    view.watch.sample()
    assert kinds_of(view) == {key: [HELD, MISSING] for key in ["redis-1", "redis-2", "redis-3"]}
    assert at_risk == len(writer.lost()) > 0


def test_a_dead_server_is_unknown_and_one_that_returns_empty_has_nothing(view):
    view.lab.writers[0].stop()
    view.watch.kill("redis-1")
    assert kinds_of(view)["redis-1"] is None
    view.watch.restart("redis-1")
    assert kinds_of(view) == {"redis-1": [MISSING], "redis-2": [AT_RISK], "redis-3": [AT_RISK]}


def test_reading_takes_no_lab_time_and_keeps_to_the_chosen_groups(view):
    lab = view.lab
    nodes, before = lab.snapshot().nodes, lab.now
    even = Holdings(lab, lambda key: int(key.partition(":")[2]) % 2).read(nodes, groups={0})
    assert lab.now == before
    expected = sum(each.number % 2 == 0 for each in lab.writers[0].acknowledged)
    assert [each[2] for each in even["holdings"]["lanes"]["redis-1"]] == [expected]


def test_only_the_latest_writes_are_looked_up(view, monkeypatch):
    monkeypatch.setattr(holdings, "WRITES_MAX", 4)
    view.watch.sample()
    ((since, _, held, _, _),) = lanes_of(view)["redis-1"]
    assert (since, held) == (round(view.lab.writers[0].acknowledged[-4].sent, 2), 4)


def test_merged_stretches_keep_their_count_and_say_that_they_are_mixed():
    stretches = [Stretch(at, at + 1, at % 2, [MISSING, HELD][at % 2], 0) for at in range(100)]
    merged = list(coarsen(stretches))
    assert len(merged) <= holdings.STRETCHES_MAX
    assert (merged[0].since, merged[-1].until, merged[0].kind) == (0, 100, MIXED)
    assert sum(each.held for each in merged) == 50
    assert list(coarsen(stretches[:3])) == stretches[:3]


def test_merged_stretches_leave_no_gap_in_a_lane_that_had_none():
    merged = list(coarsen([Stretch(at, at + 1, 1, HELD, 0) for at in range(100)]))
    assert [each.until - each.since for each in merged] == [each.held for each in merged]
    assert [each.until for each in merged] == [*(each.since for each in merged[1:]), 100]


def test_the_check_of_random_controls_notices_a_false_lane(view):
    assert false_holdings(view) == ([], 3)
    view.watch.sample()
    lanes_of(view)["redis-2"][0][2:4] = 0, MISSING
    assert "redis-2 is drawn with 0 writes" in false_holdings(view)[0][0]


@pytest.mark.parametrize("world", ["live", pytest.param("redis", marks=pytest.mark.redis)])
def test_real_time_is_sampled_and_attached_servers_are_not_asked(world):
    with SentinelLab(world=world, replicas=1, sentinels=1, quorum=1) as lab:
        writer = lab.writer(rate=50)
        until(lambda: len(writer.acknowledged) > 5)
        writer.stop()
        lab.client().delete(writer.acknowledged[2].key)
        with attach(f"redis://{lab.master.host}:{lab.master.port}") as other:
            assert Holdings(other).read(other.snapshot().nodes, writers=[writer]) == {}
        assert "cmdstat_keys" not in lab.client().info("commandstats")
        reader = Holdings(lab)

        def counts():
            lanes = reader.read(lab.snapshot().nodes)["holdings"]["lanes"]
            return [[each[2] for each in lane or ()] for lane in lanes.values()]

        until(lambda: counts() == [[2, 0, len(writer.acknowledged) - 3]] * 2)


def test_real_time_is_sampled_again_after_a_while_or_a_change_of_roles(monkeypatch):
    def held(master="redis-6379"):
        lanes = reader.read(servers, master)["holdings"]["lanes"]
        return lanes[master] and sum(each[2] for each in lanes[master])

    with ReplicationLab(replicas=1) as lab:
        lab.writer(rate=10)
        lab.run_for(0.25)
        reader, servers = Holdings(lab), lab.snapshot().nodes
        assert reader.read(servers[:1]) == {}
        monkeypatch.setattr(ReplicationLab, "world", "redis")  # so it asks with KEYS
        monkeypatch.setattr(holdings, "SAMPLED_KEYS_MAX", 3)
        assert held() == 3
        lab.run_for(0.4)
        assert held() == 3
        lab.run_for(0.2)
        assert held() == 9
        lab.run_for(0.1)
        assert held("redis-6380") == 10
        monkeypatch.setattr(holdings, "SAMPLED_KEYS_MAX", 2)
        assert held() is None
