"""State that must survive a rewrite exactly, or be forgotten completely."""

import math

import pytest

from redislab import ReplicationLab, SingleLab
from tests.servers import WORLDS


@pytest.mark.parametrize("world", WORLDS)
def test_setid_without_a_count_makes_the_entries_read_unknown(world):
    with SingleLab(world) as lab:
        client = lab.client()
        for number in (1, 2, 3):
            client.xadd("log", {"n": number}, id=f"{number}-0")
        client.xgroup_create("log", "readers", "3-0", entries_read=3)
        client.xgroup_setid("log", "readers", "2-0")
        [group] = client.xinfo_groups("log")
        assert (group["entries-read"], group["lag"]) == (None, None)


def test_scores_survive_a_rewrite_as_commands():
    scores = [-math.inf, 5e-324, 0.1 + 0.2, 2.0**53 + 2, 1.7976931348623157e308]
    with SingleLab("sim", config={"appendonly": "yes", "aof-use-rdb-preamble": "no"}) as lab:
        client = lab.client()
        client.zadd("scores", dict(enumerate(scores)))
        client.bgrewriteaof()
        lab.wait_until(lambda _: not client.info()["aof_rewrite_in_progress"], 10)
        lab.kill(lab.node)
        lab.restart(lab.node)
        assert [
            score for _, score in lab.client().zrange("scores", 0, -1, withscores=True)
        ] == scores


@pytest.mark.parametrize("order", [1, -1])
def test_healing_a_link_forgets_its_faults_whichever_end_comes_first(order):
    with ReplicationLab(world="sim", replicas=1) as lab:
        ends = list(lab.nodes)
        lab.delay(*ends, 0.1)
        lab.cut(*ends)
        assert lab.delays
        lab.heal(*ends[::order])
        assert not lab.delays
        assert not lab.cuts
