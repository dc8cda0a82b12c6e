"""The durability experiment: how lost writes are counted, and each mode's guarantee."""

import pytest

from redislab import SingleLab
from redislab.experiments.durability import (
    DurabilityOffsets,
    counter_in_files,
    measure_crash_loss,
    persistence_modes,
    random_moments,
)
from redislab.views.core.fallback import fallback_html
from redislab.views.lessons.durability import DurabilityView
from redislab.worlds.base import WorldError
from tests.tiers import sweep

REAL_WORLDS = ["live", pytest.param("redis", marks=pytest.mark.redis)]
PERSISTENCE_MODES = {mode.name: mode for mode in persistence_modes()}


@pytest.mark.parametrize("name", PERSISTENCE_MODES)
@pytest.mark.parametrize("fault", ["kill -9", "power failure"])
@pytest.mark.parametrize(("seed", "moment"), sweep(enumerate(random_moments(3, 4, 2.0, 30.0))))
def test_no_persistence_mode_exceeds_its_loss_guarantee(name, fault, seed, moment):
    result = measure_crash_loss(PERSISTENCE_MODES[name], fault, moment, seed=seed)
    assert result.within_guarantee, result
    assert result.lost == max(0, result.acknowledged - result.recovered)
    assert result.acknowledged == pytest.approx(20 * moment, abs=2)


@pytest.mark.end_to_end
def test_each_persistence_mode_loses_the_expected_writes():
    def lost_writes(name, fault):
        return measure_crash_loss(
            PERSISTENCE_MODES[name], fault, 17.3, seed=1, unsynced_fraction=0.0
        ).lost

    assert lost_writes("nothing", "kill -9") > 300
    assert 100 < lost_writes("RDB", "kill -9") < 200
    assert lost_writes("AOF, no", "kill -9") == 0
    assert lost_writes("AOF, no", "power failure") > 300
    assert lost_writes("AOF, everysec", "kill -9") == 0
    assert 0 < lost_writes("AOF, everysec", "power failure") <= 24
    assert lost_writes("AOF, always", "power failure") == 0


@pytest.mark.parametrize("world", REAL_WORLDS)
@pytest.mark.parametrize("name", ["nothing", "AOF, no", "AOF, everysec", "AOF, always"])
def test_killed_process_keeps_the_writes_in_its_aof(world, name):
    result = measure_crash_loss(PERSISTENCE_MODES[name], "kill -9", 0.4, world=world, rate=200)
    assert result.acknowledged > 20
    assert result.lost == (result.acknowledged if name == "nothing" else 0)


def test_slow_disk_makes_a_kill_lose_postponed_writes():
    mode = PERSISTENCE_MODES["AOF, everysec"]
    results = [
        measure_crash_loss(mode, "kill -9", moment, seed=seed, rate=10, sync_seconds=1.5)
        for seed, moment in enumerate((5.3, 6.1, 6.8))
    ]
    assert all(result.lost for result in results)
    assert all(result.within_guarantee for result in results)


@pytest.mark.integration
def test_power_failure_requires_sim():
    with pytest.raises(WorldError):
        measure_crash_loss(PERSISTENCE_MODES["nothing"], "power failure", 0.1, world="live")


@pytest.mark.parametrize("world", ["sim", *REAL_WORLDS])
def test_the_counter_is_read_from_files_as_a_server_would(world):
    config = {"appendonly": "yes", "save": "3600 1"}
    with SingleLab(world, config=config) as lab:
        client = lab.client()
        for _ in range(300):
            client.incr("writes")
        lab.run_for(0.1)
        assert counter_in_files(lab.files()) == 300
        client.bgrewriteaof()
        while lab.client().info("persistence")["aof_rewrite_in_progress"]:
            lab.run_for(0.05)
        for _ in range(7):
            client.incr("writes")
        lab.run_for(0.1)
        client.save()
        files = lab.files()
    assert counter_in_files(files) == 307
    assert counter_in_files({"dump.rdb": files["dump.rdb"]}) == 307
    assert counter_in_files({"dump.rdb": files["dump.rdb"][:-9]}) == 0
    assert counter_in_files({}) == 0


def test_durability_view_shows_the_offsets_and_the_recovered_writes():
    view = DurabilityView(
        PERSISTENCE_MODES["AOF, everysec"], "power failure", 5.9, rate=40, unsynced_fraction=0.0
    )
    states = [frame.state for frame in view.recording.frames]
    running = [state for state in states if not state["over"]]
    assert all(s["acknowledged"] >= s["cached"] >= s["stored"] for s in running)
    assert any(s["cached"] > s["stored"] > 0 for s in running)
    last = states[-1]
    assert last["over"]
    assert last["lost"] == view.plug.lost > 0
    assert last["acknowledged"] == view.plug.recovered
    assert view.controls() == []
    assert "on the disk" in fallback_html(view.recording)


def test_offsets_are_sampled_four_times_per_second():
    samples: list[DurabilityOffsets] = []
    measure_crash_loss(
        PERSISTENCE_MODES["nothing"],
        "kill -9",
        2.0,
        on_sample=lambda _, offsets: samples.append(offsets),
    )
    assert len(samples) == pytest.approx(10, abs=1)
    assert samples[-1] == DurabilityOffsets(0, 0, 0)
