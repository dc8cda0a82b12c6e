"""The figures, tables and recordings of lessons 3.1 to 3.3 show what the lessons say."""

import pytest

from redislab import FixedWriter, ReplicationLab, SentinelLab
from redislab.lessons.sentinel import automatic_failover, how_sentinels_agree, manual_failover

plays_a_simulation = pytest.mark.end_to_end


def sentence(figure, *position):
    return figure.outcomes[position].sentence


# -- 3.1 -----------------------------------------------------------------------------------------


def test_budget_figure_names_the_highest_target_that_is_met():
    figure = manual_failover.budget_figure()
    assert sentence(figure, 600).endswith("40 min. The highest target that you meet is 99.99%.")
    assert sentence(figure, 900).endswith("is 99.9%.")
    assert sentence(figure, 86_400).endswith("4 days. You miss even 99%.")


@plays_a_simulation
def test_recorded_operator_loses_nothing_and_spends_the_downtime_thinking():
    _, recorded = manual_failover.opening_view(seed=1)
    assert (recorded.heir, recorded.lost) == ("redis-6380", ())
    table, share = manual_failover.time_table(recorded, "sim", seed=1)
    noticing, typing, _ = (float(time.replace(",", "")) for _, time in table.rows)
    assert noticing + typing == pytest.approx(1000 * recorded.downtime, rel=0.05)
    assert share < 0.1


def test_outcome_is_printed_and_the_writer_stops(capsys):
    with ReplicationLab(replicas=1) as lab:
        writer = FixedWriter(lab, lab.master)
        lab.run_for(0.5)
        manual_failover.print_outcome(writer, lab.master, lab.now)
        assert not writer.is_running
    assert " acknowledged, 0 failed, 0 lost\n" in capsys.readouterr().out


def test_replica_whose_link_is_up_misses_orders_after_the_crash(capsys):
    manual_failover.crash_master("sim", seed=1)
    _, noticed, isolated = capsys.readouterr().out.splitlines()
    assert noticed.startswith("link down")
    assert isolated.startswith("link up")
    assert "missing 0 " in noticed
    assert "missing 0 " not in isolated


# -- 3.2 -----------------------------------------------------------------------------------------


@plays_a_simulation
def test_opening_view_ends_with_a_new_master():
    with automatic_failover.opening_view(seed=1).watch.lab as lab:
        assert lab.master.name != "redis-1"


@plays_a_simulation
def test_downtime_and_log_admit_an_idle_client_and_a_timeout(capsys):
    with SentinelLab(seed=1, down_after_ms=1000, failover_timeout_ms=1000) as lab:
        writer = lab.writer(rate=0.1)
        lab.run_for(1)
        lab.kill("redis-1")
        killed_at = lab.now
        automatic_failover.report_downtime(lab, lab.sentinel_client(), writer, killed_at)
        table = automatic_failover.leader_log_table(lab, killed_at)
    assert capsys.readouterr().out.startswith("No write failed")
    meanings = {event: meaning for _, event, meaning in table.rows}
    assert "+failover-end-for-timeout" in meanings
    assert "stopped waiting" in meanings["+failover-end"]


@plays_a_simulation
def test_downtime_log_and_config_describe_the_same_failover(capsys):
    with SentinelLab(seed=1, down_after_ms=1000, failover_timeout_ms=10_000) as lab:
        writer = lab.writer(rate=10)
        lab.run_for(1)
        lab.kill("redis-1")
        killed_at = lab.now
        overhead = automatic_failover.report_downtime(lab, lab.sentinel_client(), writer, killed_at)
        table = automatic_failover.leader_log_table(lab, killed_at)
        automatic_failover.print_leader_config(lab, killed_at)
        master = lab.master
        election = automatic_failover.time_election(lab, killed_at)
    printed = capsys.readouterr().out
    assert 0 < election < overhead < 2.5
    assert f"Writes failed for {1 + overhead:.1f} s (down-after is 1 s)." in printed
    assert f"sentinel monitor mymaster {master.host} {master.port} 2" in printed
    assert (table.rows[0][1], table.rows[-1][1]) == ("+sdown", "+switch-master")


@plays_a_simulation
def test_only_detection_grows_with_down_after():
    outcomes = automatic_failover.downtime_figure(seed=1).outcomes
    for (timeout, _), outcome in outcomes.items():
        outage, detection, *failover = outcome.marks
        assert outage.value == pytest.approx(sum(each.value for each in (detection, *failover)))
        assert timeout - 0.1 <= detection.value <= timeout + 1.2
        assert sum(phase.value for phase in failover) < 2.5


def test_false_alarms_fall_exponentially_with_the_timeout():
    figure = automatic_failover.false_alarm_figure()
    assert sentence(figure, 1.5).startswith("37% of the stalls")
    assert sentence(figure, 3).startswith("14% of the stalls")


def test_quorum_cost_follows_the_formula():
    figure = automatic_failover.quorum_cost_figure()
    for quorum, total in figure.outcomes:
        spare = total - max(quorum, total // 2 + 1)
        drawn = [node.status for node in figure.outcomes[quorum, total].marks[-1].nodes]
        assert drawn.count("spare") == max(spare, 0)
        if spare < 0:
            assert "no failover" in sentence(figure, quorum, total)
            continue
        assert sentence(figure, quorum, total).endswith(f"lose {spare or 'none'} of the {total}.")
        assert ("for the quorum" in sentence(figure, quorum, total)) == (quorum > total // 2 + 1)
    assert "14% of the time" in sentence(figure, 1, 3)  # 1 - 0.95**3
    assert "0.000031% of the time" in sentence(figure, 5, 5)  # 0.05**5
    # The lesson asks for a quorum that costs a spare Sentinel.
    assert all((total // 2 + 2, total) in figure.outcomes for _, total in figure.outcomes)


@plays_a_simulation
def test_parallel_syncs_take_more_replicas_away():
    assert [row[:2] for row in automatic_failover.resync_table(seed=1).rows] == [(1, 1), (3, 3)]


@plays_a_simulation
def test_failover_is_timed_from_the_first_suspicion(capsys):
    automatic_failover.time_failover("sim", seed=1)
    assert "\n+sdown after 1." in capsys.readouterr().out


# -- 3.3 -----------------------------------------------------------------------------------------


@plays_a_simulation
def test_opening_partition_gets_a_second_master():
    lab = how_sentinels_agree.opening_view(seed=7).watch.lab
    assert "+promoted-slave" in {event.kind for event in how_sentinels_agree.events_since(lab, 0)}


@plays_a_simulation
def test_two_surviving_sentinels_elect_a_leader_with_two_votes():
    diagram, votes = how_sentinels_agree.election_diagram(seed=7)
    assert votes == 2
    index, caption = diagram.recording.meta["story"][-1]
    assert caption.endswith(f"so {diagram.recording.frames[index].state['source']} leads.")


@plays_a_simulation
def test_vote_is_split_only_between_distant_sentinels():
    figure, is_split = how_sentinels_agree.vote_figure(seed=7)
    assert is_split
    assert "in time to win a majority" in sentence(figure, 1)
    assert "all three vote for themselves" in sentence(figure, 150)


@plays_a_simulation
def test_cut_off_sentinels_need_both_a_quorum_and_a_majority():
    figure, steps = how_sentinels_agree.threshold_figure(seed=7)
    assert steps == 2
    assert "not a majority of five" in sentence(figure, 2, 2)
    assert "they elect a leader" in sentence(figure, 2, 3)
    assert "never reach ODOWN" in sentence(figure, 4, 3)
    for (quorum, count), outcome in figure.outcomes.items():
        (network,) = outcome.marks
        server, *sentinels = (node for node in network.nodes if node.x < network.cut)
        assert len(sentinels) == count
        assert (server.role == "master") == (count >= max(quorum, 3))
        assert ({node.status for node in sentinels} == {"SDOWN"}) == (count < quorum)


@plays_a_simulation
def test_shorter_max_lag_loses_fewer_writes():
    outcomes = how_sentinels_agree.max_lag_figure(seed=7).outcomes
    positions = [(1, 1), (3, 1), (10, 1), (10, 0)]
    lost_seconds = [outcomes[position].marks[0].value for position in positions]
    assert lost_seconds == sorted(set(lost_seconds))


@plays_a_simulation
@pytest.mark.parametrize("seed", [1, 7])  # the first partition promotes redis-2 or redis-3
def test_only_the_first_of_three_different_partitions_loses_writes(seed):
    watch = how_sentinels_agree.partition_view(seed).watch
    watch.lab.close()
    # The master is always on side A: with the minority, the majority, and no Sentinel at all.
    assert [each.sides[each.master] for each in watch.rounds] == ["A"] * 3
    assert [list(each.outcome.values()) for each in watch.rounds] == [
        ["side B", "side B", "side B", "both"],
        ["side A", "side A", "neither", "side A"],
        ["side B", "side B", "neither", "side A"],
    ]
    assert [each.total > 0 for each in watch.rounds] == [True, False, False]


def test_loss_table_puts_each_write_into_one_period():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        writer, began = lab.writer(rate=10), lab.now
        lab.run_for(3.95)
        table = how_sentinels_agree.loss_table(writer, [], began + 0.95, began + 2.95)
    assert [row[1:] for row in table.rows] == [(10, 0), (20, 0), (10, 0)]


@plays_a_simulation
def test_isolated_master_and_its_sentinel_both_refuse(capsys):
    how_sentinels_agree.isolate_master("sim", seed=7)
    _, minority, majority, _, write = capsys.readouterr().out.splitlines()
    assert minority.startswith("sentinel-1: NOQUORUM")
    assert majority.startswith("sentinel-2: OK")
    assert "NOREPLICAS" in write
