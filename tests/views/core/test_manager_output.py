"""The errors in what `redis-cli --cluster` prints at a view's prompt."""

from contextlib import closing

import pytest

from redislab import ClusterLab
from redislab.labs.prompt.sessions import CliEntry
from redislab.views.core.manager_output import error_lines
from redislab.views.topologies.cluster_suggestions import has_served
from tests.views.core.test_shell import FrontEnd

DEAD = "Could not connect to Redis at 192.0.2.1:6379: Connection refused"


def test_a_dead_member_is_the_only_error_of_a_reshard() -> None:
    with ClusterLab(node_timeout_ms=1000) as lab:
        lab.kill("redis-1")
        lab.run_for(5)
        with closing(lab.view()) as view:
            page = FrontEnd(view)
            options = "--cluster-from redis-2 --cluster-to redis-3 --cluster-slots 2 --cluster-yes"
            page.enter(f"redis-cli --cluster reshard redis-2 {options}", "redis-2")
            lab.run_for(0.5)
            page.enter("NONSENSE", "redis-2")
            reshard, other = page.last("cli")["cli"]["transcript"]
    lines = reshard["reply"].split("\n")
    assert lines[0].startswith("Could not connect")
    assert lines[-1].startswith("Moving slot")
    assert reshard["error_lines"] == [0]
    assert other["failed"]
    assert "error_lines" not in other


@pytest.mark.parametrize(
    ("report", "errors"),
    [
        (">>> Check slots coverage...\n[ERR] Not all\n*** Please fix your cluster", [1, 2]),
        ("Moving slot 1\nNode a replied with error:\nBUSYKEY\nMoving slot 2", [1, 2]),
        ("[OK] All nodes agree\n*** No rebalancing needed!", []),
    ],
)
def test_errors_are_found_anywhere_in_a_report(report: str, errors: list[int]) -> None:
    assert error_lines(report) == errors


@pytest.mark.parametrize(
    ("rest", "is_done"),
    [("\n[OK] All 16384 slots covered.", True), ("", False), ("\n>>> Check\n^C", False)],
)
def test_a_suggestion_is_ticked_if_it_carries_on_without_a_node(rest: str, is_done: bool) -> None:
    entry = CliEntry("redis-2", "--cluster check redis-2", DEAD + rest)
    assert has_served("maintenance", entry) == is_done
