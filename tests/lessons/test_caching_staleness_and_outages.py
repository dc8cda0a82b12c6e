"""The figures, tables and opening labs of lessons 7.1, 7.3, 7.6, 7.8 and 7.9."""

import pytest

from redislab import SingleLab
from redislab.caching import invalidation
from redislab.caching.strategies import write_then_delete
from redislab.experiments.on_call import Site, SuccessRates
from redislab.lessons.caching import cache_aside, eviction, failed_delete, on_call, test_your_code


def captions(view):
    with view.watch.lab:
        return " ".join(frame.state["caption"] for frame in view.recording.frames)


@pytest.mark.end_to_end
def test_second_delete_repairs_the_cache_only_if_it_outlasts_the_reader():
    outcomes = cache_aside.double_delete_figure(invalidation.get, seed=1).outcomes
    assert {key: each.good for key, each in outcomes.items()} == {
        (pause, wait): pause < wait for pause, wait in outcomes
    }


async def get_with_short_ttl(cache, db, key):
    if (value := await cache.get(key)) is None:
        value = await db.read(key)
        await cache.set(key, value, ex=1)
    return value


@pytest.mark.end_to_end
def test_stale_set_with_a_ttl_does_not_last_forever():
    outcomes = cache_aside.double_delete_figure(get_with_short_ttl, seed=1).outcomes
    for position in ((0.9, 0.5), (0.1, 1.5)):  # the second DEL is too early, and too late
        assert "until its TTL of 1 s runs out" in outcomes[position].sentence
        assert outcomes[position].marks[2].value == pytest.approx(1)
    assert outcomes[0.2, 0.5].good


@pytest.mark.end_to_end
def test_expiry_during_an_outage_is_not_a_delete_that_got_through():
    outcome = failed_delete.retries_figure(get_with_short_ttl, seed=1).outcomes[4, 3]
    assert "No DEL gets through, but the old price has expired" in outcome.sentence
    assert (outcome.marks[2].text, outcome.good) == ("4 of 4 failed", False)


def test_table_shows_a_stale_set_only_without_a_lease():
    table = cache_aside.stale_set_table(
        "sim", invalidation.get, invalidation.get_with_lease, write_then_delete
    )
    assert table.rows == (("get", "$11", "$10"), ("get_with_lease", "$11", "nothing"))


@pytest.mark.end_to_end
def test_eviction_lab_opens_at_the_damage_of_its_scan():
    view = eviction.opening_lab(seed=1)
    with view.lab:
        still = view.recording.frames[view.recording.meta["open"]].state
        assert still["other"] > still["useful"]
        assert not still["unavailable"]
        assert view.lab.client().info("stats")["evicted_keys"] > 100


@pytest.mark.end_to_end
def test_more_samples_keep_fewer_of_the_oldest_keys():
    outcomes = eviction.sampling_figure(seed=1).outcomes
    few, many = (outcomes[samples,].marks[1].points[0][1] for samples in (1, 20))
    assert few > 20 > many


def test_peak_trace_is_the_same_each_time():
    assert eviction.trace_at_peak() == eviction.trace_at_peak()


def test_waiting_chart_takes_its_axis_and_its_description_from_the_run():
    chart = on_call.waiting_chart(SuccessRates([0.25, 0.5, 0.1], step=20))
    assert (chart.data[0].x, chart.data[0].y) == ((20, 40, 60), (25, 50, 10))
    assert chart.layout.title.text == "Waiting"
    assert "the 60 s after Redis is back. It peaks at 50%, and ends at 10%." in str(
        chart.layout.meta
    )


def test_waiting_chart_says_that_a_run_is_too_short():
    with SingleLab() as lab:
        site = Site(lab, warm=False)
        chart = on_call.waiting_chart(site.success_rates(2, step=0.5))
        with pytest.raises(ValueError, match="at most seconds"):
            site.success_rates(1, step=2)
    assert chart.data[0].x == (1.5, 2)  # before that, no request can have timed out
    assert chart.layout.title.text == "Too short to tell: only 2 s"


def test_restart_table_has_a_row_for_each_part():
    table = on_call.restart_table({"app": (0.0, 0), "database": (0.31, 6)})
    assert table.rows == (("app", "0%", 0), ("database", "31%", 6))


@pytest.mark.end_to_end
def test_only_a_short_queue_brings_the_site_back():
    outcomes = on_call.queue_figure(seed=1).outcomes
    assert [each.good for each in outcomes.values()] == [True, True, False, False]
    short, long = (outcomes[places,].marks[0].points[-1][1] for places in (4, 20))
    assert short > long + 25


@pytest.mark.end_to_end
def test_incident_ends_with_a_short_queue(capsys):
    on_call.print_incident("sim", seed=1)
    _, *lines = capsys.readouterr().out.splitlines()
    waited, shed = (int(line.split()[-2].removesuffix("%")) for line in lines)
    assert waited < 60
    assert shed > 90


@pytest.mark.end_to_end
def test_testing_lab_loses_its_master():
    story = captions(test_your_code.opening_lab(seed=1))
    assert "redis-1 is down. redis-2 is the new master." in story.partition("The master dies.")[2]


@pytest.mark.end_to_end
def test_restarted_master_is_a_second_master_until_sentinel_demotes_it():
    watch = test_your_code.opening_lab(seed=1).watch
    with watch.lab:
        watch.restart("redis-1")
        watch.run_for(2)
        assert "redis-1 and redis-2 both act as masters." in watch.recorder.last.state["caption"]
        watch.run_for(20)
        assert "redis-" not in watch.recorder.last.state["caption"]


@pytest.mark.end_to_end
def test_caption_names_the_old_master_when_its_successor_dies():
    view = test_your_code.opening_lab(seed=1)
    view.watch.restart("redis-1")
    view.watch.run_for(1)
    view.watch.kill("redis-2")
    assert "redis-2 is down. redis-1 still acts as a master." in captions(view)


def test_eight_seeds_miss_a_bug_of_one_in_four_a_tenth_of_the_time():
    outcomes = test_your_code.seeds_figure().outcomes
    assert "is 10%" in outcomes[8, 4].sentence
    assert "you need 11 seeds" in outcomes[8, 4].sentence
    assert (outcomes[8, 4].good, outcomes[16, 4].good) == (False, True)


@pytest.mark.end_to_end
def test_failed_delete_lab_ends_at_the_stale_reads():
    view = failed_delete.opening_lab(seed=1)
    with view.watch.lab:
        recording = view.recording
        assert "stale values" in recording.frames[-1].state["caption"]


@pytest.mark.end_to_end
def test_four_tries_cover_only_a_short_outage():
    outcomes = failed_delete.retries_figure(invalidation.get, seed=1).outcomes
    assert [outcomes[4, outage].good for outage in (0.3, 1, 3, 6)] == [True, True, False, False]
    assert outcomes[4, 3].marks[2].text == "4 of 4 failed"


@pytest.mark.parametrize("fault", ["long outage", "manual edit"])
def test_fault_is_its_own_label_in_english(fault):
    assert failed_delete.fault_label(fault) == fault
