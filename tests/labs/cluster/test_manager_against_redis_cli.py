"""Our `--cluster` has the effects of the real redis-cli's on real Redis, in every world."""

import re
import subprocess

import pytest

from redislab import ClusterLab
from redislab.labs.cluster.manager.main import SUBCOMMANDS
from tests.labs.cluster.manager_cases import CASES, LAB_OPTIONS, effects, run_case
from tests.tiers import sweep

pytestmark = pytest.mark.redis


def run_redis_cli(line):
    result = subprocess.run(
        ["redis-cli", *line.split()], input="", capture_output=True, text=True, check=False
    )
    return re.sub(r"\x1b\[[\d;]*m", "", result.stdout + result.stderr)


def comparable_lines(lab, output):
    """Return the lines with names for IDs and addresses, sorted because nodes come in any order."""
    for name, node in lab.nodes.items():
        output = output.replace(f"{node.host}:{node.port}", name)
        output = output.replace(lab.id_of(name), name).replace(lab.id_of(name)[:8], name)
    lines = (",".join(sorted(re.split(r",|in: ", line))) for line in output.splitlines())
    return sorted(line for line in lines if line.strip("."))  # dots count the seconds of a wait


def history(world, run=None):
    """Return the output and the effects of each case."""
    with ClusterLab(world, **LAB_OPTIONS) as lab:
        return [
            (comparable_lines(lab, run_case(lab, case, run or lab.cli)), effects(lab))
            for case in CASES
        ]


@pytest.fixture(scope="module")
def real_history():
    return history("redis", run_redis_cli)


@pytest.mark.parametrize("world", sweep(["sim", "live", "redis"], always=["sim"]))
def test_every_subcommand_has_the_effects_and_the_output_of_redis_cli(real_history, world):
    assert {case.line.split()[0] for case in CASES} == set(SUBCOMMANDS)
    for case, ours, real in zip(CASES, history(world), real_history, strict=True):
        assert ours == real, case.line


@pytest.mark.parametrize("world", sweep(["sim", "redis"], always=["sim"]))
def test_master_of_a_settled_cluster_can_take_the_highest_epoch(world):
    with ClusterLab(world, masters=3, replicas=0, node_timeout_ms=3000) as lab:
        replies = []
        for name in ("redis-1", "redis-2", "redis-1"):
            lab.wait_until_ready()
            replies.append(lab.cli("CLUSTER BUMPEPOCH", name))
    assert replies == ["BUMPED 4", "BUMPED 5", "BUMPED 6"]
