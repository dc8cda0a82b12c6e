"""The experiments and tables of chapter 6 show what the lessons say about them."""

import pytest

from redislab import SentinelLab
from redislab.choosing import recommend
from redislab.lessons.choosing import capstone, which_mode


def test_partition_table_puts_the_measurements_beside_the_plans_limits():
    plan = recommend(writes=200, outage_s=60, lost_writes=1000)["sentinel"]
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        writer = lab.writer(rate=10)
        assert "may be too short" in which_mode.partition_table(plan, writer, []).caption
        lab.kill("redis-1")
        lab.run_for(2.05)
        short = which_mode.partition_table(plan, writer, [])
        lab.restart("redis-1")
        lab.run_for(1)
        table = which_mode.partition_table(plan, writer, range(1200))
    assert short.rows[0][2].startswith(">")
    assert "too short to test the plan" in short.caption
    outage, lost = table.rows
    assert not table.caption
    assert float(outage[2].removesuffix(" s")) == pytest.approx(2, abs=0.15)
    assert lost[1:] == (f"{plan.failures[-1].lost:,.0f}", "1,200")


def test_bill_shows_no_outage_without_errors():
    bill = {
        "crash": capstone.Cost(30, 2.46, 0, is_ongoing=False),
        "split": capstone.Cost(0, 0.3, 700, is_ongoing=False),
    }
    assert capstone.bill_table(bill).rows == (("crash", 30, 2.5, 0), ("split", 0, 0, 700))


@pytest.mark.parametrize("fault", [("kill", "redis-1"), ("partition", ["proxy-1"])])
def test_bill_marks_an_outage_that_outlasts_its_run(fault, capsys):
    bill, (action, victim) = {}, fault
    with capstone.run_experiment("short", bill=bill, where="sim", seed=7, shards=2) as lab:
        getattr(lab, action)(victim)
        lab.run_for(0.5)
    table = capstone.bill_table(bill)
    assert table.rows[0][2].startswith(">0.")
    assert "outlasted its run" in table.caption
    assert "of outage so far" in capsys.readouterr().out


@pytest.mark.end_to_end
def test_opening_strands_writes_on_an_isolated_master_and_then_loses_them():
    view, _ = capstone.opening_views(seed=7)
    frames = view.recording.frames
    still, end = frames[view.recording.meta["open"]].state, frames[-1].state
    kinds = [[each[3] for each in x["holdings"]["lanes"]["redis-1"]] for x in (still, end)]
    assert kinds == [["held", "at risk"], ["held", "missing", "held"]]
    assert (end["failed"], end["result"]["tone"]) == (0, "bad")
    assert any((each.node, each.kind) == ("proxy-2", "hold") for each in view.recording.events)


@pytest.mark.end_to_end
def test_experiment_passes_options_to_the_stack_and_bills_the_result(capsys):
    bill = {}
    with capstone.run_experiment("proxy", bill=bill, where="sim", seed=7, check=False) as lab:
        lab.kill("proxy-1")
        lab.run_for(4)
        assert lab.holders == ["proxy-1"]
    assert bill["proxy"].errors > 100
    assert capsys.readouterr().out.startswith(f"proxy: {bill['proxy'].errors} errors, 4")


@pytest.mark.end_to_end
def test_vanished_host_costs_one_timeout_a_second_on_each_of_four_connections():
    bill = {}
    with capstone.run_experiment("host", bill=bill, where="sim", seed=7, shards=1) as lab:
        lab.partition(["proxy-1"])
        lab.run_for(6)
    assert bill["host"].errors == 4 * round(bill["host"].without_s) > 0


@pytest.mark.end_to_end
def test_bill_is_final_before_the_old_master_is_demoted():
    def bill_for_split(seconds_after):
        bill = {}
        options = {"bill": bill, "where": "sim", "seed": 7, "shards": 1}
        with capstone.run_experiment("split", settle=True, **options) as lab:
            lab.partition(["client", "proxy-1", "sentinel-1", "redis-1"])
            lab.run_for(5)
            lab.heal()
            lab.run_for(seconds_after)
        is_demoted = any(event.kind == "+convert-to-slave" for event in lab.events)
        return bill["split"].errors, bill["split"].lost, is_demoted

    errors, lost, is_demoted = bill_for_split(0)
    assert lost >= 200
    assert not is_demoted
    assert bill_for_split(14) == (errors, lost, True)


@pytest.mark.end_to_end
@pytest.mark.parametrize(("victim", "share"), [("redis-1", 1 / 3), ("redis-4", 0)])
def test_error_share_is_a_third_without_a_master_and_zero_without_a_replica(victim, share):
    with capstone.run_experiment("crash", bill={}, where="sim", seed=7) as lab:
        lab.kill(victim)
        lab.run_for(2)
    assert capstone.error_share(lab) == pytest.approx(share, rel=0.5)
