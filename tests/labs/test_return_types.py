"""mypy sees real return types, not `Any`, where a program calls a lab."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from redislab.labs.scenarios.kinds import LAB_KIND_BY_NAME
from redislab.views.lab_views import VIEWS

pytestmark = pytest.mark.end_to_end

ROOT = Path(__file__).parents[2]
SNAPSHOT_TYPE_BY_LAB = {"SingleLab": "Snapshot"}  # the others are named after their lab
# The return type that mypy should reveal for `attach`.
ATTACHED = "AttachedServer | AttachedReplicas | AttachedSentinels | AttachedCluster"


def expected_types() -> dict[str, str]:
    """Return the type of each expression, without module names."""
    types = {
        "ClusterLab().client()": "RedisCluster",
        "ClusterLab().client('redis-1')": "Redis",
        "ClusterLab().async_client()": "RedisCluster",
        "ClusterLab().async_client('redis-1')": "Redis",
        "attach('')": ATTACHED,
        "attach('').view()": "ServerView | TopologyView | SentinelView | ClusterView",
        "attach('').wait_until(lambda now: now.time, 1)": (
            "Snapshot | ReplicationSnapshot | SentinelSnapshot | ClusterSnapshot"
        ),
    }
    for name in (kind.lab for kind in LAB_KIND_BY_NAME.values()):
        snapshot = SNAPSHOT_TYPE_BY_LAB.get(name, name.replace("Lab", "Snapshot"))
        types[f"{name}().wait_until(lambda now: now.time, 1)"] = snapshot
        # The default view. mypy leaves out `BacklogView`, which is a `TopologyView`.
        types[f"{name}().view()"] = next(iter(VIEWS[name].values()))[1]
    return types


@pytest.mark.timeout(300)  # without the cache of `make lint`, mypy reads the whole package
def test_mypy_reveals_real_types(tmp_path: Path) -> None:
    expected = expected_types()
    program = tmp_path / "program.py"
    lines = [f"from redislab import attach, {', '.join(VIEWS)}"]
    program.write_text("\n".join([*lines, *(f"reveal_type({each})" for each in expected)]))
    command = [sys.executable, "-m", "mypy", program]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    revealed = re.findall(r'Revealed type is "(.*)"', re.sub(r"\w+\.", "", done.stdout))
    assert dict(zip(expected, revealed, strict=True)) == expected
