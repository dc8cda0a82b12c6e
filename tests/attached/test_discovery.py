"""Discovery of a deployment's nodes, with scripted replies in place of servers."""

import asyncio
import time
from types import SimpleNamespace

import pytest

from redislab.attached.directory import Directory, Endpoint
from redislab.attached.discovery import (
    ClusterFinder,
    NoAnswerError,
    ReplicationFinder,
    SentinelFinder,
)
from redislab.attached.probing import Identity, ProbeFailure

HOST = "127.0.0.1"


class Deployment:
    """A `Prober` that answers from `servers` (INFO by port) and `replies` (by subcommand)."""

    def __init__(self, finder_class, servers, given=(1,), *, follow=True):
        self.servers, self.replies, self.probed = servers, {}, []
        self.world = SimpleNamespace(
            members=Directory(), now=0, access=None, sentinel_access=None, access_of=lambda _: None
        )
        seeds = {(at := Endpoint.at((HOST, port))): self._identity(at) for port in given}
        self.finder = finder_class(self.world, self, seeds, follow=follow)

    def poll(self):
        """Return each node's role, master and trouble, by port."""
        self.probed.clear()
        self.topology = asyncio.run(self.finder.discover())
        return {
            node.endpoint.port: (each.role, each.follows and each.follows.endpoint.port)
            + ((each.trouble,) if each.trouble else ())
            for node, each in self.topology.items()
        }

    def problem(self, port):
        return self.finder.unreachable.get(f"{HOST}:{port}", "")

    async def identify(self, endpoint, _access):
        self.probed.append(endpoint.port)
        return self._identity(endpoint)

    async def ask(self, _node, _access, *words):
        return self.replies[words[1]]

    async def disconnect(self, _endpoint):
        pass

    def _identity(self, endpoint):
        info = self.servers.get(endpoint.port)
        if info is None:
            return ProbeFailure(f"{endpoint} does not answer")
        return Identity(endpoint, info.get("kind", "servers"), info["run_id"], info, time.time())


def server(port, *, master=None, replicas=(), **fields):
    info = {"run_id": f"{port:040}", "master_replid": "id", "tcp_port": port, "role": "master"}
    info |= {"uptime_in_seconds": 10**6, "connected_slaves": len(replicas)}
    info |= {f"slave{at}": {"ip": HOST, "port": each} for at, each in enumerate(replicas)}
    if master:
        info |= {"role": "slave", "master_host": HOST, "master_port": master}
    return info | fields


def pair():
    return {1: server(1, replicas=[2]), 2: server(2, master=1)}


def stranger(port):
    return server(port, run_id="other", master_replid="other")


@pytest.mark.parametrize("given", [1, 2, 3])
def test_chain_is_discovered_from_any_server_with_the_master_first(given):
    servers = pair() | {2: server(2, master=1, replicas=[3]), 3: server(3, master=2)}
    found = Deployment(ReplicationFinder, servers, [given]).poll()
    assert found == {1: ("master", None), 2: ("replica", 1), 3: ("replica", 2)}
    assert next(iter(found)) == 1


def test_announced_address_is_not_contacted_without_follow():
    deployment = Deployment(ReplicationFinder, pair(), follow=False)
    assert (list(deployment.poll()), deployment.probed) == ([1], [])
    assert "follow=False" in deployment.problem(2)


@pytest.mark.parametrize(
    ("second", "problem", "retry_s"), [(None, "does not answer", 2), (stranger(2), "unrelated", 30)]
)
def test_unusable_address_is_retried_after_a_pause(second, problem, retry_s):
    deployment = Deployment(ReplicationFinder, pair() | {2: second})
    assert list(deployment.poll()) == [1]
    assert problem in deployment.problem(2)
    deployment.servers, deployment.world.now = pair(), retry_s - 0.1
    assert (list(deployment.poll()), deployment.probed) == ([1], [1])
    deployment.world.now = retry_s
    assert (list(deployment.poll()), deployment.finder.unreachable) == ([1, 2], {})


def test_given_servers_must_be_related():
    with pytest.raises(LookupError, match="unrelated to the other servers"):
        Deployment(ReplicationFinder, {1: server(1), 2: stranger(2)}, [1, 2]).poll()


def test_server_that_takes_over_an_address_is_dropped_until_the_replica_returns():
    deployment = Deployment(ReplicationFinder, pair())
    healthy = deployment.poll()
    deployment.servers[2] = stranger(2) | {"uptime_in_seconds": 0}
    assert deployment.poll()[2] == ("replica", 1, "silent")
    assert "unrelated" in deployment.problem(2)
    deployment.servers[2] = server(2, master=1, run_id="restarted")
    assert (deployment.poll(), deployment.problem(2)) == (healthy, "")
    deployment.servers.clear()
    with pytest.raises(NoAnswerError):
        deployment.poll()


def sentinel_row(port, flags, name="shop"):
    text = f"name {name} ip {HOST} port {port} runid {port:040} flags {flags} info-refresh 0"
    return text.split()


def watched(*names):
    sentinels = {port: server(port, kind="sentinel") for port in (8, 9)}
    deployment = Deployment(SentinelFinder, pair() | sentinels, [8])
    deployment.replies = {
        "MASTERS": [sentinel_row(1, "s_down,o_down,master", name) for name in names],
        "SLAVES": [sentinel_row(2, "slave")],
        "SENTINELS": [sentinel_row(9, "s_down,sentinel")],
    }
    return deployment


def test_sentinel_lists_the_nodes_and_each_is_verified():
    deployment = watched("shop")
    deployment.servers[2] = stranger(2)
    assert deployment.poll() == {
        1: ("master", None, "o_down"),
        2: ("replica", 1),
        8: ("sentinel", None),
        9: ("sentinel", None, "s_down"),
    }
    assert list(deployment.finder.unreachable) == [f"{HOST}:2"]
    assert (deployment.finder.service, deployment.finder.watches_others) == ("shop", False)


@pytest.mark.parametrize(
    ("names", "service", "message"),
    [([], "", "any master"), (["a", "b"], "", "several masters"), (["a"], "b", "no master 'b'")],
)
def test_sentinels_must_monitor_exactly_the_wanted_master(names, service, message):
    deployment = watched(*names)
    deployment.finder.service = service
    with pytest.raises(LookupError, match=message):
        deployment.poll()


def test_cluster_skips_handshakes_and_stops_using_a_node_that_left():
    deployment = Deployment(ClusterFinder, {at: server(at, kind="cluster") for at in (1, 2)})
    rows = [
        f"{1:040} {HOST}:1@11 myself,slave {2:040} 0 0 1 connected",
        f"{3:040} {HOST}:3@13 handshake - 0 0 0 connected",
        f"{2:040} {HOST}:2@12 master,fail? - 0 0 1 connected 0-99",
    ]
    deployment.replies["NODES"] = "\n".join(rows)
    assert list(deployment.poll().items()) == [(2, ("master", None, "fail?")), (1, ("replica", 2))]
    master, member = next(iter(deployment.topology.items()))
    assert (member.slots, master.problem) == (100, "")
    deployment.replies["NODES"] = rows[0]
    assert list(deployment.poll()) == [1]
    assert "has left the cluster" in master.problem
