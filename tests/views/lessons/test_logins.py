"""The figure of five connections shows what the nodes report."""

from itertools import groupby

import pytest

from redislab import SentinelLab
from redislab.views.lessons.logins import LoginsView, read_logins
from tests.views.sample_views import FAST_FAILOVER

OPTIONS = {"password": "a", "sentinel_password": "b", **FAST_FAILOVER}
REAL = pytest.param("redis", marks=[pytest.mark.redis, pytest.mark.exhaustive])


@pytest.mark.parametrize("world", ["sim", REAL])
def test_a_wrong_masterauth_is_refused_only_after_a_reconnect(world):
    with SentinelLab(world, **OPTIONS) as lab:
        states = [frame.state for frame in LoginsView(lab).recording.frames]
        assert "Unable to AUTH to MASTER: -WRONGPASS" in lab.log(lab.replicas[0])
    assert [key for key, _ in groupby((each["typo"], each["up"]) for each in states)] == [
        (False, [True] * 5),
        (True, [True] * 5),
        (True, [True, False, True, True, True]),
    ]
    assert not any(each["refused"] for each in states if all(each["up"]))
    assert states[-1]["refused"] >= 3


@pytest.mark.parametrize(
    ("command", "connection"),
    [("SENTINEL SET mymaster auth-pass x", 3), ("SENTINEL CONFIG SET sentinel-pass x", 4)],
)
def test_a_sentinel_with_a_wrong_password_shows_on_its_connection(command, connection):
    with SentinelLab(**OPTIONS) as lab:
        lab.cli(command, lab.sentinels[0], password="b")
        lab.run_for(3)
        up = read_logins(lab)["up"]
    assert [number for number, is_up in enumerate(up, 1) if not is_up] == [connection]
