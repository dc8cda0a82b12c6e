"""time-machine and freezegun change the application's time, but not the servers'."""

import time
from datetime import UTC, datetime

import freezegun
import pytest
import time_machine

from redislab import SingleLab

FUTURE = datetime(2100, 1, 1, tzinfo=UTC).timestamp()
TRIPS = {
    "time-machine": lambda: time_machine.travel(FUTURE),
    "freezegun": lambda: freezegun.freeze_time(
        "2100-01-01", ignore=["redislab"], real_asyncio=True
    ),
}


@pytest.mark.parametrize("world", ["sim", "live"])
@pytest.mark.parametrize("library", TRIPS)
def test_the_application_travels_and_the_server_does_not(library, world):
    with SingleLab(world) as lab, lab.clock():
        client = lab.client()
        client.set("code", 1, ex=3600)
        with TRIPS[library]():
            time.sleep(0.01)
            lab.run_for(0.02)
            assert (time.time() >= FUTURE, datetime.now(UTC).year) == (True, 2100)
            assert client.get("code") == b"1"
        assert time.time() == pytest.approx(client.time()[0], abs=60)


@pytest.mark.integration
def test_a_lab_in_real_time_refuses_to_wait_on_a_frozen_clock():
    with SingleLab("live") as lab, freezegun.freeze_time("2100-01-01"):  # noqa: SIM117
        with pytest.raises(RuntimeError, match="stands still"):
            lab.run_for(1)
