"""The totals that a view's JavaScript shows are those of the lab's own writers."""

import json
import subprocess
from contextlib import closing
from dataclasses import asdict
from pathlib import Path

import pytest

from redislab import ClusterLab, SentinelLab

pytestmark = [
    pytest.mark.end_to_end,
    pytest.mark.node,
]

LABS = {
    "sentinel": (lambda: SentinelLab(replicas=1, down_after_ms=1000), "redis-2"),
    "cluster": (lambda: ClusterLab(replicas=1, node_timeout_ms=1000), "redis-4"),
}


def shown_totals(recording):
    plain = {
        "kind": recording.kind,
        "frames": [{"time": each.time, "state": each.state} for each in recording.frames],
        "events": [asdict(each) for each in recording.events],
        "meta": recording.meta,
    }
    command = ["node", Path(__file__).with_name("show_totals.mjs")]
    return json.loads(subprocess.check_output(command, input=json.dumps(plain), encoding="utf-8"))


@pytest.mark.parametrize("kind", LABS)
def test_totals_after_a_lossy_failover_are_the_writers(kind):
    make_lab, replica = LABS[kind]
    with closing(make_lab()) as lab:
        writer = lab.writer(rate=20)
        lab.cut("redis-1", replica)
        lab.run_for(0.8)
        lab.kill("redis-1")
        lab.run_for(6)
        writer.stop()
        with closing(lab.view()) as view:
            view.watch.find_lost()
            totals = shown_totals(view.recording)
        acknowledged, refused, lost = map(
            len, (writer.acknowledged, writer.failed, writer.missing())
        )
    assert acknowledged > lost > 0
    assert refused > 0
    assert totals == [f"{acknowledged} writes acknowledged", f"{refused} refused", f"{lost} lost"]
