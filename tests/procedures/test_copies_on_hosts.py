"""On the guide's three hosts, a big copy does no harm, and "Two masters" ends a partition."""

import re

import pytest

from tests.procedures.lab_shell import blocks
from tests.procedures.sentinel_hosts import deployed, server_of
from tests.versions.advice import REDIS_8, VALKEY
from tests.waiting import TIMEOUT_SCALE

pytestmark = [
    pytest.mark.integration,
    pytest.mark.timeout(900 * TIMEOUT_SCALE),
    pytest.mark.parametrize("advice_server", [REDIS_8, VALKEY], indirect=True),
]

BIG_VALUES = """
head -c 1000000 /dev/urandom | cli $ME:6379 -e -x SET big:0 &&
  for n in {1..399}; do echo "COPY big:0 big:$n"; echo "WAIT 2 5000"; done | cli $ME:6379
"""


@pytest.mark.exhaustive(
    repeats="tests/procedures/test_safety_copy.py::test_running_servers_are_copied_whole"
)
def test_a_copy_of_big_values_causes_no_failover(advice_server, tmp_path):
    with deployed("sentinel", advice_server, tmp_path) as operator:
        master, other, _ = operator.roles()
        operator.step(master, BIG_VALUES)
        operator.wait_until_healthy()
        keys = operator.keys(master)
        for host in (master, other):
            output = operator.step(host, f"safety_copy {server_of(master)}")
            read = re.search("read_copy .*", output)[0]
            assert keys <= set(operator.step(host, f"{read} KEYS '*'").split())
        operator.step(master, "cli $ME:6379 -e DEL big:7")
        put_back = f"{read.replace('read_copy', 'put_back')} {server_of(master)}"
        assert "OK: put back" in operator.step(other, put_back)
        assert operator.keys(master) == keys
        for host in operator.hosts:
            assert "+sdown master" not in host.run("cat /var/log/redis/26379.log")
        assert operator.roles()[0] is master


@pytest.mark.exhaustive(
    repeats="tests/procedures/test_troubleshooting.py::test_two_masters_under_sentinel"
)
@pytest.mark.parametrize("cut_off", ["the master", "a replica that is then promoted"])
def test_two_masters_after_a_partition(cut_off, advice_server, tmp_path):
    """The promoted replica's Sentinel has the highest epoch, but is outvoted."""
    copy, stop, rejoin, put_back, _ = blocks("troubleshooting", "Two masters")
    with deployed("sentinel", advice_server, tmp_path) as operator:
        master, replica, other = operator.roles()
        loser = master if cut_off == "the master" else replica
        operator.step(master, "cli $ME:6379 -e SET both old")
        loser.plug(is_connected=False)
        if loser is master:
            operator.step(other, f"S=$ME:26379; wait_until master_is_not {server_of(master)}")
        else:
            operator.step(loser, "wait_until sentinel $ME:26379 -e SENTINEL FAILOVER mymaster")
            operator.step(loser, f"S=$ME:26379; wait_until master_is_not {server_of(master)}")
        winner = operator.step(other, "master $ME:26379").strip()
        [winners_host] = [host for host in operator.hosts if server_of(host) == winner]
        operator.step(loser, "cli $ME:6379 -e CONFIG SET min-replicas-to-write 0")
        operator.step(loser, "cli $ME:6379 -e MSET lost 1 both loser")
        operator.step(loser, "cli $ME:6379 -e CONFIG SET min-replicas-to-write 1")
        operator.step(winners_host, "wait_until cli $ME:6379 -e MSET kept 1 both winner")

        ok, output = operator.run(winners_host, stop, LOSER=winner, WINNER=server_of(loser))
        assert not ok
        assert "it is the winner" in output
        nodes = {"LOSER": server_of(loser), "WINNER": winner}
        operator.step(winners_host, copy, **nodes)
        nodes["LOSER_COPY"] = operator.step(loser, stop, **nodes).split()[-1]
        loser.plug(is_connected=True)
        operator.step(loser, f"wait_until server_answers {winner}")
        for block in (rejoin, put_back):
            operator.step(loser, block, **nodes)
        operator.wait_until_healthy()
        assert operator.roles()[0] is winners_host
        operator.assert_keys_intact()
        for host in operator.hosts:
            values = operator.step(host, "cli $ME:6379 MGET kept lost both")
            assert values.split() == ["1", "1", "winner"]
