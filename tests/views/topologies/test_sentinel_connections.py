"""What a Sentinel view says about its client's connection, held against the messages sent."""

import pytest

from redislab import SentinelLab
from redislab.labs.core.writer import Write
from redislab.views.core.writers import waiting_since


def last_target(lab, words):
    return [x.target for x in lab.journal.messages if x.source == "client" and words in x.data][-1]


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_each_frame_names_the_sentinel_and_the_server_that_the_client_last_used(fault):
    with SentinelLab(seed=3, down_after_ms=1000) as lab:
        watch = lab.view().watch
        writer = lab.writer(rate=10, socket_timeout=2)
        watch.run_for(0.55)
        watch.kill("sentinel-1")  # the one that the client has asked
        getattr(watch, fault)("redis-1")
        seen = []
        for _ in range(24):
            watch.run_for(0.3)
            state = watch.recorder.last.state
            sentinel, server = state["connections"][writer.name]
            since = state["waiting"][writer.name]
            seen.append((sentinel, server, since is not None))
            assert server == last_target(lab, writer.name.encode() + b":")
            assert since is None or since == pytest.approx(writer.writes[-1].sent, abs=0.001)
        assert seen[-1] == (last_target(lab, b"MASTERS"), lab.master.name, False)
        assert seen[-1][:2] != ("sentinel-1", "redis-1")
        waited_at = {server for _, server, is_waiting in seen if is_waiting}
        assert waited_at == ({"redis-1"} if fault == "pause" else set())


@pytest.mark.parametrize(
    ("was_acknowledged", "ended", "now", "expected"),
    [
        (True, None, 5.1, None),
        (True, None, 5.3, 5),
        (True, 5.2, 9, None),
        (False, None, 5.9, None),
        (False, None, 6.1, 5),
    ],
)
def test_a_write_counts_as_waiting_once_it_is_overdue(was_acknowledged, ended, now, expected):
    writes = [Write("w:0", 0, 4, 4.5, was_acknowledged), Write("w:1", 1, 5, ended)]
    assert waiting_since(writes, now) == expected
