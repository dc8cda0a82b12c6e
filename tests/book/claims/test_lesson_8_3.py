"""Lesson 8.3's six failures and their fixes, on real servers in network namespaces.

Where the number of Sentinels doesn't matter there is only one, so no vote can split.
"""

import pytest

from redislab import SentinelLab
from tests.containers.pods import SENTINEL, SERVER, open_network
from tests.versions.advice import on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.redis, pytest.mark.timeout(200)]

NAMES = ("sentinel resolve-hostnames yes", "sentinel announce-hostnames yes")
NEVER_MS = 3_600_000


@pytest.fixture
def network(advice_server, tmp_path):
    with open_network(tmp_path) as network:
        yield network


def start_server(pod, options="", *, address=""):
    pod.create(address)
    defaults = "--protected-mode no --repl-diskless-sync-delay 0"
    pod.start("redis-server", "--save", "", *defaults.split(), *options.split())
    until(lambda: pod.ask("PING"))
    return pod


def start_pair(network, *, by_name=False):
    """Start a master with the key `owner`, and its replica."""
    master, replica = network.pod("redis-0"), network.pod("redis-1")
    start_server(master).ask("SET owner shop")
    if by_name:
        start_server(
            replica, f"--replicaof {master.name} 6379 --replica-announce-ip {replica.name}"
        )
    else:
        start_server(replica, f"--replicaof {master.address} 6379")
    until(replica.is_synced)
    return master, replica


def start_sentinel(pod, master, *lines, quorum=1):
    """Start a Sentinel with a new file. It suspects nobody before `start_judging`."""
    pod.create()
    config = [
        f"sentinel monitor mymaster {master} {SERVER} {quorum}",
        f"sentinel down-after-milliseconds mymaster {NEVER_MS}",
        "sentinel failover-timeout mymaster 3000",
        *lines,
    ]
    (pod.volume / "sentinel.conf").write_text("\n".join(config) + "\n")
    pod.start("redis-server", "./sentinel.conf", "--sentinel")
    until(lambda: pod.view().get("runid"))
    return pod


def start_judging(sentinel, down_after_ms=1000):
    command = f"SENTINEL SET mymaster down-after-milliseconds {down_after_ms}"
    assert sentinel.ask(command, SENTINEL) == ["OK"]


def poll_often(sentinel):
    """Make a Sentinel read INFO ten times a second, instead of every ten seconds."""
    assert sentinel.ask("SENTINEL DEBUG info-period 100", SENTINEL) == ["OK"]


def force_failover(sentinel):
    return " ".join(sentinel.ask("SENTINEL FAILOVER mymaster", SENTINEL))


def start_watched_pair(network, *, by_name=False):
    master, replica = start_pair(network, by_name=by_name)
    arguments = (master.name, *NAMES) if by_name else (master.address,)
    sentinel = start_sentinel(network.pod("sentinel"), *arguments)
    sentinel.wait_for_log("+slave slave")
    return master, replica, sentinel


def fail_over(master, sentinel):
    master.delete(keep_volume=False)
    start_judging(sentinel, down_after_ms=4000)  # the replica stays eligible through a TILT
    sentinel.wait_for_log("+switch-master")


@on_every_server()
def test_a_master_that_returns_empty_and_unnoticed_wipes_its_replica(network):
    master, replica, sentinel = start_watched_pair(network, by_name=True)
    master.delete(keep_volume=False)
    start_server(master)
    until(lambda: replica.ask("DBSIZE") == ["0"])
    poll_often(sentinel)
    sentinel.wait_for_log(f"+reboot master mymaster {master.name}")
    assert "+sdown" not in sentinel.log()


@on_every_server()
def test_a_master_that_stays_down_and_asks_for_its_role_gets_the_data_back(network):
    first, _, sentinel = start_watched_pair(network, by_name=True)
    fail_over(first, sentinel)
    start_server(first, f"--replicaof {sentinel.view()['ip']} 6379")
    until(first.is_synced)
    assert first.ask("GET owner") == ["shop"]


@pytest.mark.exhaustive
@on_every_server()
def test_a_first_pod_that_always_starts_as_master_accepts_writes_and_loses_them(network):
    first, second, sentinel = start_watched_pair(network, by_name=True)
    fail_over(first, sentinel)
    start_server(first)
    assert first.ask("SET order 1") == ["OK"]
    assert second.is_master()
    sentinel.wait_for_log("+convert-to-slave")
    until(lambda: first.ask("KEYS *") == ["owner"])


def known_sentinels(pod):
    return set(pod.ask("SENTINEL SENTINELS mymaster", SENTINEL))


def check_quorum(pod):
    return " ".join(pod.ask("SENTINEL CKQUORUM mymaster", SENTINEL))


@pytest.mark.exhaustive
@on_every_server()
def test_dead_sentinels_pile_up_until_no_majority_is_left(network):
    master, _ = start_pair(network)
    sentinels = [network.pod(f"sentinel-{number}") for number in range(3)]
    *others, replaced = sentinels
    for pod in others:
        start_sentinel(pod, master.address, quorum=2)
    for _ in range(4):  # the first start, and three restarts
        replaced.delete()
        start_sentinel(replaced, master.address, quorum=2)
        until(lambda: all(replaced.address in known_sentinels(pod) for pod in others))
    for pod in others:
        start_judging(pod)
    until(lambda: check_quorum(sentinels[0]).startswith("NOQUORUM 3 usable Sentinels"))
    assert sentinels[0].view()["num-other-sentinels"] == "5"
    master.delete()
    until(lambda: any("-failover-abort-not-elected" in pod.log() for pod in sentinels), seconds=60)
    assert not any("+switch-master" in pod.log() for pod in sentinels)


@on_every_server()
def test_a_stable_id_or_name_replaces_the_old_sentinel(network):
    master = start_server(network.pod("redis-0"))
    observer = start_sentinel(network.pod("observer"), master.address, *NAMES)
    by_id, by_name, neither = map(network.pod, ("by-id", "by-name", "neither"))
    settings = {
        by_id: [f"sentinel myid {'a' * 40}"],
        by_name: [f"sentinel announce-ip {by_name.name}"],
        neither: [],
    }
    for _ in range(2):
        for pod, lines in settings.items():
            pod.delete()
            start_sentinel(pod, master.address, *NAMES, *lines)
        newest = {by_id.address, *by_name.ask("SENTINEL MYID", SENTINEL), neither.address}
        until(lambda newest=newest: newest <= known_sentinels(observer))
    assert "+sentinel-address-switch" in observer.log()
    assert "+sentinel-invalid-addr" in observer.log()
    assert observer.view()["num-other-sentinels"] == "4"  # only `neither` is counted twice


@on_every_server()
def test_a_replica_copies_the_stranger_at_a_stale_address_unless_it_has_a_name_or_password(network):
    master, by_address = start_pair(network)
    by_name = start_server(network.pod("by-name"), f"--replicaof {master.name} 6379")
    careful = start_server(network.pod("careful"), f"--replicaof {master.address} 6379")
    until(lambda: by_name.is_synced() and careful.is_synced())
    careful.ask("CONFIG SET masterauth shoppassword")
    master.delete()
    stranger = start_server(network.pod("stranger"), address=master.address)
    stranger.ask("SET owner stranger")
    until(lambda: by_address.ask("GET owner") == ["stranger"])
    careful.wait_for_log("Unable to AUTH to")
    assert careful.ask("GET owner") == by_name.ask("GET owner") == ["shop"]


@pytest.mark.exhaustive
@on_every_server()
def test_sentinel_turns_the_stranger_at_a_replicas_old_address_into_a_replica(network):
    _, replica, sentinel = start_watched_pair(network)
    replica.delete()
    stranger = start_server(network.pod("stranger"), address=replica.address)
    assert stranger.ask("SET owner stranger") == ["OK"]
    sentinel.wait_for_log("+convert-to-slave")
    until(lambda: stranger.ask("GET owner") == ["shop"])


@on_every_server()
def test_slow_dns_causes_tilt(network):
    master, _, sentinel = start_watched_pair(network, by_name=True)
    network.publish(delay_s=3)
    master.stop()  # each attempt to reconnect resolves the name
    sentinel.wait_for_log("+tilt #tilt mode entered")
    network.publish()
    assert "sentinel_tilt:1" in sentinel.ask("INFO sentinel", SENTINEL)


@pytest.mark.exhaustive
@on_every_server()
def test_tilt_delays_the_failover_until_dns_has_recovered(network):
    master, replica, sentinel = start_watched_pair(network, by_name=True)
    network.publish(delay_s=3)
    master.stop()
    sentinel.wait_for_log("+tilt")
    # A replica that lost its master ten times this long before the verdict is never promoted.
    start_judging(sentinel, down_after_ms=10_000)
    until(lambda: sentinel.log().count("+tilt") >= 3)
    assert not replica.is_master()
    network.publish()
    sentinel.wait_for_log("+switch-master")
    assert sentinel.log().index("-tilt #tilt mode exited") < sentinel.log().index("+sdown master")


@pytest.mark.exhaustive
def test_no_replica_is_promoted_after_a_tilt_longer_than_ten_times_down_after():
    with SentinelLab("redis", replicas=1, sentinels=1, quorum=1, down_after_ms=1000) as lab:
        lab.pause("sentinel-1")
        lab.kill("redis-1")
        lab.run_for(2.5)
        lab.resume("sentinel-1")
        lab.wait_until(lambda _: "no-good-slave" in lab.log("sentinel-1"), timeout=90, every=1)
        log = lab.log("sentinel-1")
        assert log.index("-tilt #tilt mode exited") < log.rindex("+sdown master")
        assert "+switch-master" not in log


@pytest.mark.exhaustive
@on_every_server()
def test_a_sentinel_with_addresses_fails_over_however_slow_dns_is(network):
    master, replica, sentinel = start_watched_pair(network)
    network.publish(delay_s=3)
    master.stop()
    start_judging(sentinel)
    sentinel.wait_for_log("+switch-master")
    assert replica.is_master()


@on_every_server()
def test_a_replica_behind_a_published_port_is_unreachable_until_it_announces_that_port(network):
    master, replica = start_pair(network)
    published = """add table ip host
        add chain ip host ports { type nat hook prerouting priority -100; }
        add rule ip host ports tcp dport 7001 redirect to :6379
        add rule ip host ports tcp dport 6379 redirect to :1"""
    assert replica.run("nft", published).returncode == 0
    sentinel = start_sentinel(network.pod("sentinel"), master.address)
    start_judging(sentinel)
    sentinel.wait_for_log(f"+sdown slave {replica.address}:6379")
    assert replica.is_synced()
    until(lambda: force_failover(sentinel).startswith("NOGOODSLAVE"), seconds=60)

    replica.ask("CONFIG SET replica-announce-port 7001")
    replica.ask("CLIENT KILL TYPE master")
    until(lambda: "port=7001" in " ".join(master.ask("INFO replication")))
    poll_often(sentinel)
    sentinel.wait_for_log(f"+slave slave {replica.address}:7001")
    until(lambda: replica.is_master() or force_failover(sentinel) == "OK", seconds=60)
    until(replica.is_master, seconds=60)
