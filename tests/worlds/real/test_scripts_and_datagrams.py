"""Tests of what `StackLab`'s failovers need in the `live` world.

They cover the scripts that Sentinel runs to reconfigure the proxies, datagrams on a cut link, node
addresses and the virtual IP.
"""

import socket
import subprocess
from contextlib import closing, suppress

import pytest

from redislab import StackLab
from redislab.worlds.provided import ScriptRegistry, ScriptServer
from redislab.worlds.real.loop_thread import LoopThread
from tests.waiting import until


@pytest.fixture(scope="module")
def lab():
    with StackLab(world="live", shards=1, replicas=0, sentinels=1, quorum=1) as stack:
        yield stack


@pytest.mark.integration
def test_script_runs_its_function_and_exits_with_its_code(lab):
    calls = []
    path = lab._world.provide("notify", lambda arguments: calls.append(arguments) or 7)
    assert subprocess.run([path, "two words", ""], check=False, timeout=60).returncode == 7
    assert calls == [[path, "two words", ""]]


def test_script_that_is_killed_before_it_starts_never_runs():
    scheduled, calls = [], []
    scripts = ScriptRegistry(lambda _, action: scheduled.append(action))
    scripts.calls["notify"] = lambda arguments: calls.append(arguments) or 0
    killed, finished = (scripts.start("notify", [name], ".") for name in ("killed", "finished"))
    killed.kill()
    for action in scheduled:
        action()
    finished.kill()
    assert (killed.poll(), finished.poll()) == (-9, 0)
    assert calls == [["finished"]]


@pytest.mark.integration
def test_datagram_is_dropped_on_a_cut_link(lab):
    world, arrived = lab._world, []

    async def send(data):
        world.send("redis-1", "sentinel-1", data, arrived.append)

    lab.cut("redis-1", "sentinel-1")
    lab.run(send(b"dropped"))
    lab.heal()
    lab.run(send(b"delivered"))
    assert until(lambda: arrived) == [b"delivered"]


@pytest.mark.integration
def test_nodes_private_address_bypasses_the_relay(lab):
    site = lab._world._routes.site("redis-1")
    assert site.private_address == lab._world.direct("redis-1") != site.public_address


@pytest.mark.integration
def test_journal_length_counts_events(lab):
    journal = lab._world.journal
    before = len(journal)
    lab.delay("redis-1", "sentinel-1", 0.001)
    assert before < len(journal) <= len(journal.events)


@pytest.mark.integration
def test_reannouncing_the_virtual_ip_keeps_open_connections(lab):
    client = lab.client(single_connection_client=True)
    assert client.set("key", "value")
    connection = client.connection._sock
    (holder,) = lab.snapshot().holders

    async def announce():
        lab._world.announce(next(iter(lab._world._routes._floating)), holder)

    lab.run(announce())
    assert client.get("key") == b"value"
    assert client.connection._sock is connection


@pytest.mark.integration
def test_sentinel_runs_the_script_that_repoints_the_proxies():
    with StackLab(
        world="live", shards=1, replicas=1, sentinels=1, quorum=1, down_after_ms=500
    ) as stack:
        stack.kill("redis-1")
        stack.wait_until(
            lambda now: set(now.shard("shard-1").targets.values()) == {"redis-2"}, timeout=60
        )
        assert stack.client().set("key", "value")
        assert stack.client("redis-2").get("key") == b"value"


@pytest.mark.parametrize("stage", ["connected", "sending", "waiting", "late"])
def test_closing_the_lab_disconnects_a_script_at_any_stage(tmp_path_factory, caplog, stage):
    scheduled = []

    def schedule(_, action):
        scheduled.append(action)
        if stage == "late":
            raise RuntimeError("the lab is closed")

    scripts = ScriptRegistry(schedule)
    scripts.calls["notify"] = lambda _: 0
    server = ScriptServer(scripts, tmp_path_factory.mktemp("s"), schedule)
    with socket.socket(socket.AF_UNIX) as script:
        with closing(LoopThread("test")) as background:
            background.call(server.open())
            script.settimeout(60)
            script.connect(str(server.socket))
            if stage != "connected":
                script.sendall(b"notify")
            if stage in {"waiting", "late"}:
                script.shutdown(socket.SHUT_WR)
                until(lambda: scheduled)
            background.run_callback(server.close)
        with suppress(ConnectionResetError):  # if the lab had not read everything
            assert script.recv(9) == b""
    for action in scheduled:  # a function may outlast the lab
        action()
    assert caplog.messages == []
