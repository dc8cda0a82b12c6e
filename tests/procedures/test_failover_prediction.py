"""The checks say OK exactly where a failover succeeds.

Each case breaks one condition on real servers, runs the check, and then kills the master or its
host. A host is a loopback address. A case that must fail has the text of the check's problem, and
the evidence in the survivors' logs that they have got as far as they can.
"""

import contextlib
import re
import resource
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import psutil
import pytest
import redis

from tests.procedures.troubleshooting import PASSWORD, new_host, start_cluster
from tests.versions.advice import on_every_server
from tests.waiting import TIMEOUT_SCALE, until

pytestmark = [pytest.mark.integration, pytest.mark.timeout(300)]

A, B, C, D = (f"127.0.0.{number}" for number in range(1, 5))
STRICT = "set -euo pipefail; "
# The permissions that Redis's documentation gives the Sentinels' user.
WATCHER = (
    f"ACL SETUSER watcher on >{PASSWORD} allchannels +multi +slaveof +ping +exec +subscribe "
    "+config|rewrite +role +publish +info +client|setname +client|kill +script|kill"
)
NO_REPLICA, NOT_PROMOTED = "-failover-abort-no-good-slave", "-failover-abort-slave-timeout"
SWITCHED, SDOWN = r"\+switch-master", r"\+sdown master"
FAILED, STUCK, WON = "as failing|FAIL message", "Cluster state changed: fail", "election won"
# That nothing happens has no event to wait for. A failover needs about a second after the evidence.
WATCH_S = 4 * TIMEOUT_SCALE


@dataclass
class Case:
    change: Callable = lambda *_: None
    problem: str = ""
    evidence: str = ""
    loses_host: bool = True
    keeps_timeouts: bool = False
    servers: tuple = (A, B, C)
    sentinels: tuple = (A, B, C)
    quorums: tuple = (2, 2, 2)
    shards: tuple = ((A, B), (B, C), (C, A))


def send(*commands):
    """Return a change that sends each replica its command."""

    def change(replicas, _):
        for replica, command in zip(replicas, commands, strict=False):
            replica.call(command)

    return change


def both(command):
    return send(command, command)


def lock_out(count):
    """Return a change that deletes the Sentinels' user on replicas, and waits for the flags."""

    def change(replicas, sentinels):
        send(*["ACL DELUSER watcher"] * count)(replicas, sentinels)
        for sentinel in sentinels:
            until(lambda each=sentinel: ages(each).count(True) == count)

    def ages(sentinel):
        found = sentinel.client.sentinel_slaves("mymaster")
        return [each["last-ok-ping-reply"] > 5000 for each in found]

    return change


def flag_as_down(replicas, sentinels):
    lock_out(2)(replicas, sentinels)
    for sentinel in sentinels:
        sentinel.call("SENTINEL SET mymaster down-after-milliseconds 5000")
        until(lambda each=sentinel: each.log.read_text().count("+sdown slave") >= 2)


def reject_each_other(_, sentinels):
    for sentinel in sentinels:
        sentinel.call("SENTINEL CONFIG SET sentinel-pass wrong")
    for sentinel in sentinels:
        sentinel.call("CLIENT KILL TYPE normal")
    for sentinel in sentinels:
        peers = partial(sentinel.client.sentinel_sentinels, "mymaster")
        until(lambda peers=peers: all(each["last-ok-ping-reply"] > 5000 for each in peers()))


def forbid_votes(_, sentinels):
    for sentinel in sentinels:
        sentinel.call("ACL SETUSER default -sentinel|is-master-down-by-addr")


def lock_out_the_follower(replicas, sentinels):
    lock_out(1)(replicas, sentinels)
    replicas[1].call("CONFIG SET min-replicas-to-write 1")


def fail_to_save(replicas, _):
    psutil.Process(replicas[0].process.pid).rlimit(resource.RLIMIT_FSIZE, (100_000, 100_000))
    replicas[0].client.config_set("save", "3600 1")
    until(replicas[0].client.dbsize)
    replicas[0].call("BGSAVE")
    replicas[0].wait_for_field("rdb_last_bgsave_status", "err")


def forget(replicas, masters):
    masters[1].call(f"CLUSTER FORGET {replicas[0].call('CLUSTER MYID').decode()}")


NEVER, FULL = "CONFIG SET replica-priority 0", "CONFIG SET maxmemory 1"
NEEDS_ONE, NEEDS_TWO = (f"CONFIG SET min-replicas-to-write {count}" for count in (1, 2))
IMPATIENT = "CONFIG SET cluster-node-timeout 2000 repl-ping-replica-period 1 "
IMPATIENT += "cluster-replica-validity-factor"
NO_FAILOVER = "CONFIG SET cluster-replica-no-failover yes"

SENTINEL_CASES = {
    "healthy": Case(both(NEEDS_ONE)),
    "healthy-process": Case(loses_host=False),
    "user-on-master-only": Case(flag_as_down, "flags it .*s_down", NO_REPLICA),
    "no-ping": Case(lock_out(2), "no valid reply to PING|flags it", NO_REPLICA),
    "one-replica-locked-out": Case(lock_out(1)),
    "follower-locked-out": Case(lock_out_the_follower, "min-replicas-to-write 1", SWITCHED),
    "no-info": Case(both("ACL SETUSER watcher -info"), "INFO", f"{NO_REPLICA}|{NOT_PROMOTED}"),
    "no-slaveof": Case(both("ACL SETUSER watcher -slaveof"), "SLAVEOF", NOT_PROMOTED),
    "no-rewrite": Case(both("ACL SETUSER watcher -config"), "CONFIG REWRITE", NOT_PROMOTED),
    "no-kill": Case(both("ACL SETUSER watcher -client|kill"), "CLIENT KILL", NOT_PROMOTED),
    "one-priority-0": Case(send(NEVER)),
    "all-priority-0": Case(both(NEVER), "replica-priority 0", NO_REPLICA),
    "min-replicas": Case(both(NEEDS_TWO), "min-replicas-to-write 2", SWITCHED),
    "min-replicas-off": Case(both(f"{NEEDS_TWO} min-replicas-max-lag 0")),
    "min-replicas-of-second-choice": Case(send(f"{NEEDS_TWO} replica-priority 200")),
    "min-replicas-of-first-choice": Case(
        send(f"{NEEDS_TWO} replica-priority 50"), "min-replicas-to-write 2", SWITCHED
    ),
    "follower-on-masters-host": Case(
        both(NEEDS_ONE), "the host .*min-replicas-to-write 1", SWITCHED, servers=(A, B, A)
    ),
    "maxmemory": Case(both(FULL), "over its maxmemory", SWITCHED),
    "replica-on-masters-host": Case(
        problem="none would be left", evidence=NO_REPLICA, servers=(A, A)
    ),
    "sentinels-reject-each-other": Case(reject_each_other, "from each other", SDOWN),
    "votes-forbidden": Case(forbid_votes, "IS-MASTER-DOWN-BY-ADDR", SDOWN),
    "quorum-of-all": Case(problem="less than their quorum", evidence=SDOWN, quorums=(3, 3, 3)),
    "quorum-of-all-elsewhere": Case(sentinels=(B, C, D), quorums=(3, 3, 3)),
    "one-quorum-in-reach": Case(quorums=(3, 3, 2)),
    "majority-on-masters-host": Case(
        problem="no majority", evidence="not-elected", sentinels=(A, A, B), quorums=(1, 1, 1)
    ),
}

TWO_REPLICAS = ((A, B, C), (B, C), (C, A))
CLUSTER_CASES = {
    "healthy": Case(),
    "healthy-process": Case(loses_host=False),
    "no-failover": Case(send(NO_FAILOVER), "cluster-replica-no-failover", FAILED),
    "one-no-failover": Case(send(NO_FAILOVER, NEEDS_ONE), shards=TWO_REPLICAS),
    "min-replicas": Case(send(NEEDS_ONE), "min-replicas-to-write 1", WON),
    "maxmemory": Case(send(FULL), "over its maxmemory", WON),
    "failed-save": Case(fail_to_save, "MISCONF", WON),
    "voter-forgot-replica": Case(
        forget, "know and reach it|no connected replica|none would be left", FAILED
    ),
    "data-too-old": Case(send(f"{IMPATIENT} 1"), "too old", FAILED, keeps_timeouts=True),
    "data-never-too-old": Case(send(f"{IMPATIENT} 0"), keeps_timeouts=True),
    "two-masters": Case(problem="no majority", evidence=STUCK, shards=((A, B), (B, A))),
    "majority-on-one-host": Case(
        problem="the host .*no majority", evidence=STUCK, shards=((A, B), (A, C), (C, B))
    ),
    "replica-on-masters-host": Case(
        problem="none would be left", evidence=FAILED, shards=((A, A), (B, C), (C, B))
    ),
}


@pytest.fixture
def host(advice_server):
    with new_host() as host:
        yield host


def check(host, name, case, **variables):
    """Return whether the check says OK. `triage` must agree."""
    output = host.run(f"{STRICT}{name} && echo passed", status=None, **variables)
    is_ok = output.endswith("passed\n")
    assert ("OK: " in output) == is_ok == ("PROBLEM" not in output), output
    assert re.search(case.problem or "OK: .* or its host failed", output), output
    start = " ".join(map(str, variables.values()))
    assert ("OK: found no" in host.run(f"triage {start}", status=None, **variables)) == is_ok
    return is_ok


def accepts_writes(node):
    with contextlib.suppress(redis.RedisError):
        return node.client.set("{b}", "written")  # in the first shard
    return False


def fails_over(case, master, nodes):
    """Kill the master or its host, and return whether another server accepts writes."""
    lost = [node for node in nodes if node is master or (case.loses_host and node.ip == master.ip)]
    left = {node: node.log.stat().st_size for node in nodes if node not in lost}
    for node in lost:
        node.stop()

    def logs():
        return "".join(node.log.read_text()[start:] for node, start in left.items())

    def has_new_master():
        return any(map(accepts_writes, left))

    until(
        lambda: has_new_master() or (case.evidence and re.search(case.evidence, logs())),
        lambda: re.sub(r".*(SYNC|sync started|Connecting to).*\n", "", logs()),
        seconds=60,
    )
    end = time.monotonic() + WATCH_S
    until(lambda: has_new_master() or time.monotonic() > end)
    return has_new_master()


@on_every_server()
@pytest.mark.parametrize("name", SENTINEL_CASES)
def test_check_sentinel_predicts_the_failover(host, name):
    case = SENTINEL_CASES[name]
    master = host.server(ip=case.servers[0])
    replicas = [host.replica(master, ip=ip) for ip in case.servers[1:]]
    for server in (master, *replicas):
        server.call(WATCHER)
    settings = ("sentinel auth-user mymaster watcher", "sentinel failover-timeout mymaster 3000")
    sentinels = [
        host.sentinel(master, *settings, quorum=quorum, ip=ip)
        for ip, quorum in zip(case.sentinels, case.quorums, strict=True)
    ]
    variables = {
        "SERVERS": " ".join(map(str, (master, *replicas))),
        "SENTINELS": " ".join(map(str, sentinels)),
    }
    host.run("wait_until check_sentinel --switching", **variables)
    for sentinel in sentinels:
        until(
            lambda each=sentinel: all(x["runid"] for x in each.client.sentinel_slaves("mymaster"))
        )
    case.change(replicas, sentinels)

    is_ok = check(host, "check_sentinel", case, **variables)
    # Until now, the timeout was long, so that a busy machine caused no failover.
    for sentinel in sentinels:
        sentinel.call("SENTINEL SET mymaster down-after-milliseconds 2000")
    assert fails_over(case, master, [master, *replicas, *sentinels]) == is_ok


@on_every_server()
@pytest.mark.parametrize("name", CLUSTER_CASES)
def test_check_cluster_predicts_the_failover(host, name):
    case = CLUSTER_CASES[name]
    shards = start_cluster(host, case.shards)
    master, *replicas = shards[0]
    nodes = [node for shard in shards for node in shard]
    for node in nodes:
        node.call("CONFIG SET cluster-node-timeout 10000")  # which makes them gossip more often
    host.run("wait_until check_cluster --switching", SEED_NODE=master)
    master.client.set("{b}", "x" * 200_000)
    case.change(replicas, [shard[0] for shard in shards])

    is_ok = check(host, "check_cluster", case, SEED_NODE=master)
    for node in [] if case.keeps_timeouts else nodes:
        node.call("CONFIG SET cluster-node-timeout 2000")
    assert fails_over(case, master, nodes) == is_ok


@on_every_server()
def test_a_rehearsal_on_one_address_counts_on_losing_a_sentinel_but_not_the_host(host):
    master = host.server()
    replica = host.replica(master)
    sentinels = [host.sentinel(master, quorum=2) for _ in range(3)]
    variables = {"SERVERS": f"{master} {replica}", "SENTINELS": " ".join(map(str, sentinels))}
    assert "its loss wasn't checked" in host.run("wait_until check_sentinel", **variables)
    sentinels[0].call("SENTINEL SET mymaster down-after-milliseconds 3600000")
    assert f"NOTE: {sentinels[0]} has down-after" in host.run("check_sentinel", **variables)
    for right in ("client|list", "acl|dryrun"):
        for server in (master, replica):
            server.call(f"ACL SETUSER checker reset on >{PASSWORD} ~* +@all -{right}")
        output = host.run("check_sentinel", status=1, ADMIN_USER="checker", **variables)
        assert re.search(rf"this shell's user needs .*\+{re.escape(right)}", output)
    for sentinel in sentinels:
        sentinel.call("SENTINEL SET mymaster quorum 3")
    assert "less than their quorum" in host.run("check_sentinel", status=1, **variables)
    assert "A failover wasn't checked" in host.run("check_sentinel --switching", **variables)
    assert "the options are" in host.run("check_sentinel --swiching", status=1, **variables)
