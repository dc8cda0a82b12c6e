"""`triage` names the section for each real failure, and the page's commands repair it.

A real OOM kill needs cgroup v1.
"""

import contextlib
import os
import re
import resource
import signal
import socket
import subprocess
import time
from pathlib import Path

import psutil
import pytest
import redis

from redislab.worlds.real.ports import free_port
from tests.prerequisites import needs, skip_or_fail
from tests.procedures.troubleshooting import (
    FORK,
    PAGE,
    PASSWORD,
    SLOW,
    SYNC,
    TILT,
    TWO_MASTERS,
    block,
    inline,
    new_host,
    store,
)
from tests.servers import HOST
from tests.tiers import sweep
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server
from tests.versions.packages import programs_folder
from tests.waiting import until

pytestmark = pytest.mark.integration

CRASH, CERTIFICATES = "A crash", "Renew certificates"
MB = 2**20
NO_FAILOVER = "A failover would fail"
CLUSTER = ("cluster-enabled yes", "tls-cluster yes")
NOBODY = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")


@pytest.fixture
def host(advice_server):
    with new_host() as host:
        yield host


def send_without_waiting(node, command):
    """Return a connection whose command the server has yet to answer."""
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(str(node.socket))
    connection.sendall(f"AUTH {PASSWORD}\r\n{command}\r\n".encode())
    return connection


# ---- triage ----


@on_every_server()
def test_triage_finds_the_nodes_and_says_why_one_is_silent(host):
    assert "name the nodes" in host.run("triage", status=1)
    master = host.server()
    replica = host.replica(master)
    replica.wait_for_field("master_link_status", "up")
    sentinel = host.sentinel(master)
    host.wait_for_triage()
    assert set(host.report.splitlines()[1:4]) == {
        f"{master} master, replicas: 1",
        f"{replica} replica of {master}, link up",
        f"{sentinel} sentinel, mymaster is {master}",
    }
    assert "quorum, and the priorities" in host.report
    assert host.triage(sentinel, SERVERS="left:1", SENTINELS="over:2") == set()
    assert "(3 of 3)" in host.report
    assert "not an address" in host.run(f"triage {HOST}", status=1)

    master.call("CONFIG SET masterauth wrong")
    assert host.triage() == {"Change a password"}
    master.call("CONFIG SET min-replicas-to-write 2")
    assert host.triage() == {CRASH, "Change a password"}
    master.call(f"CONFIG SET masterauth {PASSWORD}")
    assert host.triage() == {CRASH}
    assert ["NOREPLICAS" in line for line in host.problems] == [True]
    master.call("CONFIG SET min-replicas-to-write 0")
    replica.call("CONFIG SET replica-priority 1")
    assert host.triage() == {"Planned switchover"}
    replica.call("CONFIG SET replica-priority 100")
    assert (master.field("rdb_changes_since_last_save"), master.client.dbsize()) == (0, 0)

    for wrong in ("wrong", ""):
        assert host.triage(master, ADMIN_PASSWORD=wrong) == {"Change a password"}
        assert host.triage(sentinel, SENTINEL_PASSWORD=wrong) == {"Change a password"}

    master.process.send_signal(signal.SIGSTOP)
    assert host.triage(master, CLI_LIMIT=1) == {CRASH, SLOW}
    master.stop()
    replica.wait_for_field("master_link_status", "down")
    assert host.triage() == {CRASH}
    assert len(host.problems) == 1, host.report  # the replica's link is only a consequence
    assert host.triage(replica) == {CRASH}
    assert sum(str(master) in line for line in host.problems) == 1, host.report
    replica.wait_for_log("A replica can't connect")


@on_every_server()
def test_triage_finds_that_the_sentinels_have_no_majority(host):
    master = host.server()
    dead = [f"sentinel known-sentinel mymaster {HOST} {free_port()} {c * 40}" for c in "ab"]
    host.sentinel(master, *dead, "sentinel down-after-milliseconds mymaster 1000")
    until(lambda: "Lost quorum" in host.triage(), lambda: host.report)
    assert any("no majority" in line for line in host.problems), host.report


@on_every_server()
def test_triage_accepts_another_master_name_and_a_second_address(host):
    master = host.server()
    sentinel = host.sentinel(master)
    assert host.triage(f"{HOST}:0{master.port}", sentinel) == {NO_FAILOVER}, host.report
    assert "(2 of 2)" in host.report
    sentinel.call("SENTINEL REMOVE mymaster")
    assert host.triage() == {CRASH}
    sentinel.call(f"SENTINEL MONITOR shard-1 {HOST} {master.port} 1")
    assert host.triage() == set()
    assert "no Sentinel's quorum" in host.report


@on_every_server()
def test_triage_recognizes_bad_certificates(host):
    node, folder = host.server(host.expired_certificate()), host.folder / "etc/redis"
    host.wait_for_triage(CERTIFICATES)
    for name, titles in [("stranger", {CERTIFICATES}), (HOST, set())]:
        node.call(f"CONFIG SET tls-cert-file {folder}/{name}.crt tls-key-file {folder}/{name}.key")
        assert host.triage() == titles


@on_every_server()
def test_triage_recognizes_too_many_clients(host):
    node = host.server()
    node.call("CONFIG SET maxclients 1")
    for _ in range(10):  # how the connection fails depends on a race
        assert host.triage() == {"Too many clients"}, host.report


@on_every_server()
def test_triage_tells_full_memory_from_a_full_cache(host):
    node = host.server("maxmemory 8mb")
    with pytest.raises(redis.OutOfMemoryError):
        store(node, 1000, 10_000)
    assert host.triage() == {"Rejected commands"}
    node.call("CONFIG SET maxmemory-policy volatile-lru")
    assert host.triage() == {"Rejected commands"}
    node.call("CONFIG SET maxmemory-policy allkeys-lru")
    store(node, 1000, 10_000)
    assert host.triage() == set()


# ---- Redis is slow ----

FIND_STALLS, CLEAR_STALLS = block("slow_commands"), block("SLOWLOG RESET")


def fix(host, node, text):
    host.run(f"{inline(text)} && {inline('REWRITE')}", FAULTY_NODE=node)


def clear_stalls(host, node, **variables):
    def is_clear():
        host.run(CLEAR_STALLS, FAULTY_NODE=node)
        return not host.triage(**variables)

    until(is_clear, lambda: host.report)


@on_every_server()
def test_a_big_key_is_found_forbidden_and_freed_in_the_background(host):
    node = host.server("user app on nopass ~* +@all", "lazyfree-lazy-user-del no")
    for start in range(0, 200_000, 50_000):
        node.client.eval(
            f"for i = {start}, {start + 49_999} do redis.call('SADD', 'big', i) end", 0
        )
    node.call("SLOWLOG RESET")
    node.call("CONFIG SET slowlog-log-slower-than 1000")
    as_app = 'ADMIN_PASSWORD=x cli "$FAULTY_NODE" --user app SMEMBERS big | tail -n 2'
    host.run(as_app, FAULTY_NODE=node)
    assert host.triage(SLOW_MS=1) == {SLOW}
    found = host.run(FIND_STALLS, FAULTY_NODE=node, SLOW_MS=1)
    assert "s ago: SMEMBERS big" in found
    assert "VmSwap" in found
    assert re.search("Biggest +set found .*big", host.run(inline("--bigkeys"), FAULTY_NODE=node))

    forbid = block("ACL SETUSER")
    host.run(forbid, FAULTY_NODE=node, SLOW_COMMAND="smembers")
    assert "NOPERM" in host.run(as_app, FAULTY_NODE=node)
    assert "-smembers" in node.config.read_text()
    host.run(forbid.replace('"-$', '"+$'), FAULTY_NODE=node, SLOW_COMMAND="smembers")
    assert "NOPERM" not in host.run(as_app, FAULTY_NODE=node)

    host.run(inline("lazyfree"), FAULTY_NODE=node)
    node.call("DEL big")
    node.wait_for_field("lazyfreed_objects", 1)
    node.call("CONFIG SET slowlog-log-slower-than -1")
    clear_stalls(host, node, SLOW_MS=1)


@on_every_server()
def test_an_endless_script_and_a_pause_are_ended(host):
    node = host.server("busy-reply-threshold 10")
    with send_without_waiting(node, 'EVAL "while true do end" 0'):
        host.wait_for_triage(SLOW)
        assert "BUSY" in host.run(FIND_STALLS, FAULTY_NODE=node, status=None)
        host.run(inline("SCRIPT KILL"), FAULTY_NODE=node)
        host.wait_for_triage()

    with send_without_waiting(node, "BLPOP queue 0"):
        node.wait_for_field("blocked_clients", 1)
        assert host.triage() == set()
    node.call("CLIENT PAUSE 3600000 WRITE")
    with send_without_waiting(node, "SET k v"):
        host.wait_for_triage(SLOW)
        assert re.search("paused: addr=.* cmd=set", host.run(FIND_STALLS, FAULTY_NODE=node))
        host.run(inline("UNPAUSE"), FAULTY_NODE=node)
        until(lambda: node.client.get("k"))
        assert host.triage() == set()


@on_every_server()
def test_a_failover_that_waits_for_a_replica_is_aborted(host):
    master = host.server()
    replica = host.replica(master)
    until(lambda: (master.field("slave0") or {}).get("state") == "online")
    replica.process.send_signal(signal.SIGSTOP)
    master.client.set("ahead", 1)
    master.call("FAILOVER")
    with send_without_waiting(master, "SET k v"):
        until(lambda: host.triage(master) == {SLOW}, lambda: host.report)
        assert re.search(
            "(?s)paused: .*waiting-for-sync", host.run(FIND_STALLS, FAULTY_NODE=master)
        )
        host.run(inline("FAILOVER ABORT"), FAULTY_NODE=master)
        until(lambda: master.client.get("k"))
        assert host.triage(master) == set()


def slowed(calls, seconds):
    """Return a command that starts a server whose system calls of one kind are slow."""
    tracer = [needs("strace"), "-f", "--seccomp-bpf", "-o", os.devnull, "-e", f"trace={calls}"]
    tracer += ["-e", f"inject={calls}:delay_enter={round(seconds * 10**6)}"]
    if subprocess.run([*tracer, "true"], check=False).returncode:
        skip_or_fail("strace may not trace here", "ptrace")
    return [*tracer, "redis-server"]


@on_every_server()
def test_a_slow_fork_is_recognized(host):
    node = host.server("slowlog-log-slower-than -1", command=slowed("clone", 0.2))
    node.client.bgsave()
    assert host.triage(SLOW_MS="") == {SLOW}
    found = re.search(r"latest_fork_usec:(\d+)", host.run(FIND_STALLS, FAULTY_NODE=node))
    assert int(found[1]) >= 200_000
    fix(host, node, "save ''")
    assert 'save ""' in node.config.read_text()
    clear_stalls(host, node, SLOW_MS="")


@on_every_server()
def test_a_slow_disk_is_recognized(host):
    node = host.server("appendonly yes", command=slowed("fdatasync", 4))
    until(lambda: node.client.incr("n") and node.field("aof_delayed_fsync"), seconds=60)
    node.wait_for_log("The disk is slow")
    assert host.triage() == {SLOW}
    assert re.search("aof_delayed_fsync:[1-9]", host.run(FIND_STALLS, FAULTY_NODE=node))
    host.run(inline("appendfsync no"), FAULTY_NODE=node)
    clear_stalls(host, node)


# ---- A replica never finishes its sync ----

FIND_SYNC = block("SYNC_SOURCE=$(")


def recognize_sync(host, replica, text, in_log_of=None, also=()):
    host.wait_for_triage(SYNC, *also)
    assert f"`{text}" in PAGE or f"{text}`" in PAGE
    script = f"FAULTY_LOG={(in_log_of or replica).log}\n{FIND_SYNC}"
    until(lambda: text in host.run(script, FAULTY_NODE=replica), (in_log_of or replica).last_lines)


def fix_sync(host, replica, text):
    host.run(f"{FIND_SYNC}\n{inline(text)} && {inline('REWRITE')}", FAULTY_NODE=replica)


def check_that_sync_finishes(host, master, replica):
    host.run(inline("wait_until is_synced"), FAULTY_NODE=replica)
    host.wait_for_triage()
    assert replica.client.dbsize() == master.client.dbsize() > 0


@on_every_server()
def test_a_sync_that_overflows_the_output_buffer(host):
    limit = "client-output-buffer-limit replica 1mb 0 0"
    master = host.server(limit, "repl-backlog-size 16kb", "rdb-key-save-delay 500000")
    store(master, 500, 20_000)
    replica = host.replica(master, limit)

    def overflows():
        master.client.set("busy", bytes(MB // 2))
        return master.count_logged("Output buffer limits")

    until(overflows, master.last_lines)
    recognize_sync(host, replica, "overcoming of output buffer limits", in_log_of=master)
    fix_sync(host, replica, "client-output-buffer-limit")
    assert str(2**30) in str(master.client.config_get("client-output-buffer-limit"))

    def sync_again():
        # The child keeps the delay that it was forked with.
        master.call("CLIENT KILL TYPE replica")
        for child in psutil.Process(master.process.pid).children():
            with contextlib.suppress(psutil.NoSuchProcess):
                child.send_signal(signal.SIGUSR1)

    master.call("CONFIG SET rdb-key-save-delay 3000")
    before = master.count_logged("Output buffer limits")
    sync_again()
    until(lambda: replica.field("master_sync_in_progress") or replica.client.dbsize())
    for _ in range(60):
        overflows()
    check_that_sync_finishes(host, master, replica)
    assert master.count_logged("Output buffer limits") == before


@on_every_server()
def test_a_sync_that_times_out(host):
    master = host.server("rdb-key-save-delay 4000000")
    store(master, 1, 10)
    replica = host.server("repl-timeout 1")

    def times_out():
        if replica.field("master_link_status") != "down":  # a stalled replica misses its timeout
            replica.call("REPLICAOF NO ONE")
            replica.call(f"REPLICAOF {HOST} {master.port}")
        return "Timeout receiving" in replica.log.read_text()

    until(times_out, replica.last_lines)
    assert replica.count_logged("A sync times out")
    assert "Timeout receiving bulk data" in host.run(FIND_SYNC, FAULTY_NODE=replica)
    until(lambda: times_out() and host.triage() == {SYNC}, lambda: host.report)
    fix_sync(host, replica, "repl-timeout")
    check_that_sync_finishes(host, master, replica)


@on_every_server()
@pytest.mark.parametrize(
    ("password", "text"), sweep([("wrong", "Unable to AUTH"), ('""', "NOAUTH")])
)
def test_a_sync_with_a_wrong_password(host, password, text):
    master = host.server()
    store(master, 10, 10)
    replica = host.replica(master, f"masterauth {password}")
    replica.wait_for_log("A replica can't log in")
    recognize_sync(host, replica, text, also=["Change a password"])
    fix_sync(host, replica, "masterauth")
    check_that_sync_finishes(host, master, replica)
    assert re.search(f'auth "?{PASSWORD}', replica.config.read_text())


@pytest.mark.parametrize("advice_server", sweep([REDIS_7, VALKEY]), indirect=True)
def test_a_sync_from_a_newer_master(host):
    needs(REDIS_8)
    newer = [str(programs_folder(REDIS_8) / "redis-server")]
    master = host.server(command=newer)
    store(master, 10, 10)
    replica = host.replica(master)
    replica.wait_for_log("An unknown RDB version")
    recognize_sync(host, replica, "Can't handle RDB format version", also=["Upgrade"])
    replica.stop()
    replica.start(*newer)
    check_that_sync_finishes(host, master, replica)


@on_every_server()
def test_a_sync_that_the_replica_cannot_store(host):
    master, replica = host.server(), host.server()
    store(master, 20, 100_000)
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.prlimit(replica.process.pid, resource.RLIMIT_FSIZE, (MB, limits[1]))
    replica.call(f"REPLICAOF {HOST} {master.port}")
    replica.wait_for_log("The disk is full")
    recognize_sync(host, replica, "Write error or short write")
    resource.prlimit(replica.process.pid, resource.RLIMIT_FSIZE, limits)
    check_that_sync_finishes(host, master, replica)


# ---- An OOM kill or a failed fork ----

FIND_KILL, SAVE_AGAIN = block("dmesg"), block("has_saved")


def limit_memory(host, node, size):
    """Put a server into a memory cgroup inside ours, and return its folder if that is possible."""
    ours = re.search(r":memory:/(.*)", Path("/proc/self/cgroup").read_text(encoding="utf-8"))
    if not ours:
        return None
    group = Path("/sys/fs/cgroup/memory", ours[1], f"redislab-{node.process.pid}")

    def remove():
        node.stop()
        until(lambda: not (group / "cgroup.procs").read_text())
        group.rmdir()

    try:
        group.mkdir()
        host.cleanup.callback(remove)
        (group / "memory.limit_in_bytes").write_text(str(size))
        (group / "memory.swappiness").write_text("0")
        (group / "cgroup.procs").write_text(str(node.process.pid))
    except OSError:
        return None
    return group


def is_in_kernel_log(host, pid):
    return f"Killed process {pid} " in host.run("dmesg", status=None)


def assert_misconf(host, node):
    node.wait_for_field("rdb_last_bgsave_status", "err")
    with pytest.raises(redis.ResponseError, match="MISCONF"):
        node.client.set("k", "v")
    assert host.triage() == {FORK}
    assert "MISCONF" in host.report


@on_every_server()
def test_a_failed_fork(host):
    # The limit doesn't apply to root. The capability lets another user reach our files.
    as_user = NOBODY if os.geteuid() == 0 else ()
    access = ("--inh-caps=+dac_override", "--ambient-caps=+dac_override") if as_user else ()
    node = host.server("appendonly yes", command=[*as_user, *access, "redis-server"])
    prlimit = f'prlimit() {{ {" ".join(as_user)} "$(type -P prlimit)" "$@"; }}\n'
    host.run(f"{prlimit} prlimit --pid {node.process.pid} --nproc=1:")
    for command in ("BGSAVE", "BGREWRITEAOF"):
        with pytest.raises(redis.ResponseError):
            node.call(command)
    assert node.count_logged("A failed fork") >= 2
    assert_misconf(host, node)
    assert "fork: Resource temporarily unavailable" in host.run(
        FIND_KILL, FAULTY_NODE=node, status=None
    )
    host.run(SAVE_AGAIN, FAULTY_NODE=node, status=1)
    host.run(inline('" SAVE'), FAULTY_NODE=node)
    assert node.client.set("k", "v")

    host.run(prlimit + inline("prlimit"), FAULTY_NODE=node)
    host.run(SAVE_AGAIN, FAULTY_NODE=node)
    assert host.triage() == set()


@on_every_server()
def test_an_oom_kill_of_the_child(host):
    node = host.server("rdb-key-save-delay 2000000")
    group = limit_memory(host, node, 64 * MB)
    store(node, 400, 100_000)
    node.client.bgsave()
    (child,) = psutil.Process(node.process.pid).children()
    if group:
        Path(f"/proc/{child.pid}/oom_score_adj").write_text("1000", encoding="utf-8")
        with contextlib.suppress(redis.ResponseError):
            store(node, 400, 100_000)  # each write copies its pages
    else:
        child.kill()
    assert_misconf(host, node)
    assert node.count_logged("A child is killed")
    found = host.run(FIND_KILL, FAULTY_NODE=node, status=None)
    assert "terminated by signal 9" in found
    assert "Memory cgroup out of memory" in found or not is_in_kernel_log(host, child.pid)

    if group:
        (group / "memory.limit_in_bytes").write_text(str(256 * MB))
    node.call("CONFIG SET rdb-key-save-delay 0")
    host.run(SAVE_AGAIN, FAULTY_NODE=node)
    assert node.client.set("k", "v")
    assert host.triage() == set()


@on_every_server()
def test_an_oom_kill_of_the_server(host):
    node = host.server()
    if limit_memory(host, node, 64 * MB):
        with pytest.raises(redis.ConnectionError):
            store(node, 1000, 100_000)
    node.stop()
    is_known = is_in_kernel_log(host, node.process.pid)
    assert host.triage() == ({CRASH, FORK} if is_known else {CRASH})

    node.start()
    assert "maxmemory_policy:noeviction" in host.run(block("used_memory_human"), FAULTY_NODE=node)
    limit = f"{inline('SET maxmemory')} && {inline('REWRITE')}"
    host.run(limit, FAULTY_NODE=node, MEMORY_LIMIT="32mb")
    assert host.triage() == set()
    node.stop()
    assert host.triage() == {CRASH}
    limit_memory(host, node.start(), 64 * MB)
    with pytest.raises(redis.OutOfMemoryError):
        store(node, 1000, 100_000)


# ---- Two masters ----


def diverge(host, winner, loser):
    """Write to both masters, and back up the loser, as the page advises."""
    for node, key in ((winner, "kept"), (loser, "lost")):
        until(lambda n=node, k=key: "OK" in host.run(f"cli {n} SET {k} yes"))
    assert TWO_MASTERS in host.triage(), host.report
    host.run(f"back_up {loser} {host.folder}/loser.rdb")


def assert_only_the_backup_has_the_lost_write(host, loser):
    loser.wait_for_field("master_link_status", "up")
    assert loser.client.keys() == [b"kept"]
    assert b"lost" in (host.folder / "loser.rdb").read_bytes()


@on_every_server()
def test_two_masters_after_a_failover_by_hand(host):
    old = host.server("appendonly yes")
    new = host.replica(old)
    new.wait_for_field("master_link_status", "up")
    new.call("REPLICAOF NO ONE")
    diverge(host, new, old)
    old.call(f"REPLICAOF {HOST} {new.port}")
    assert_only_the_backup_has_the_lost_write(host, old)


@on_every_server()
def test_two_masters_under_sentinel(host):
    """One Sentinel promotes the replica, and can't log in to demote the master."""
    user = f"user watcher on >{PASSWORD} ~* &* +@all"
    old = host.server(user)
    new = host.replica(old, user)
    new.wait_for_field("master_link_status", "up")
    sentinel = host.sentinel(old, "sentinel auth-user mymaster watcher")
    until(
        lambda: (
            "master-link-status\nok" in host.run(f"sentinel {sentinel} SENTINEL REPLICAS mymaster")
        )
    )
    old.call("ACL DELUSER watcher")
    until(lambda: "OK" in host.run(f"sentinel {sentinel} SENTINEL FAILOVER mymaster"))
    until(lambda: "+switch-master" in sentinel.log.read_text(), sentinel.last_lines)

    stale = host.sentinel(old, "sentinel auth-user mymaster watcher")
    assert TWO_MASTERS in host.triage(sentinel, stale)
    assert "Sentinels disagree" in host.report
    views = []
    for each in (sentinel, stale):
        words = host.run(inline("SENTINEL MASTER"), S=each).splitlines()
        views.append(dict(zip(words[::2], words[1::2], strict=True)))
    assert max(views, key=lambda view: int(view["config-epoch"]))["port"] == str(new.port)
    diverge(host, new, old)

    for each in (sentinel, stale):
        each.call("SENTINEL DEBUG publish-period 200")
    old.call(f"ACL SETUSER {user.removeprefix('user ')}")
    old.call("CLIENT KILL TYPE normal")  # a Sentinel logs in only when it connects
    assert_only_the_backup_has_the_lost_write(host, old)


@on_every_server()
def test_two_masters_in_a_cluster(host):
    """The old master returns after a takeover, and trusts no node on the bus."""
    settings = (*CLUSTER, "appendonly yes")
    old, new = host.server(*settings), host.server(*settings)
    assert "Lost quorum" in host.triage()
    old.call("CLUSTER ADDSLOTSRANGE 0 16383")
    old.call(f"CLUSTER MEET {HOST} {new.port}")
    until(lambda: "OK" in host.run(f"cli {new} CLUSTER REPLICATE $(cli {old} CLUSTER MYID)"))
    host.wait_for_triage(NO_FAILOVER)  # no other master could vote
    old.call("CONFIG SET min-replicas-to-write 2")
    assert host.triage() == {"Rejected commands"}
    old.call("CONFIG SET min-replicas-to-write 0")
    assert old.client.dbsize() == 0
    old.stop()
    new.call("CLUSTER FAILOVER TAKEOVER")
    old.configure(f"tls-ca-cert-file {host.folder}/etc/redis/stranger.crt")
    old.start()

    def epoch(node):
        return int(
            re.search(r"my_epoch:(\d+)", host.run(inline("CLUSTER INFO"), CANDIDATE=node))[1]
        )

    assert epoch(new) > epoch(old)
    diverge(host, new, old)
    old.call(f"CONFIG SET tls-ca-cert-file {host.folder}/etc/redis/ca.crt")
    assert_only_the_backup_has_the_lost_write(host, old)


@on_every_server()
def test_the_masters_of_different_slots_are_no_problem_but_an_open_slot_is(host):
    first, second = host.server(*CLUSTER), host.server(*CLUSTER)
    first.call("CLUSTER ADDSLOTSRANGE 0 999 2000 2000")
    second.call("CLUSTER ADDSLOTSRANGE 1000 1999 2001 16383")
    first.call(f"CLUSTER MEET {HOST} {second.port}")
    host.wait_for_triage("Add a node")  # they have no replicas
    host.run(f"cli {first} -e CLUSTER SETSLOT 2000 MIGRATING $(id_of {second})")
    assert host.triage() == {"Add a node", "Close an open slot"}


# ---- TILT ----


@on_every_server()
def test_a_stalled_sentinel_reports_no_master_as_down_until_tilt_ends(host):
    master = host.server()
    sentinel = host.sentinel(master)
    host.wait_for_triage(NO_FAILOVER)  # there is no replica
    sentinel.stop()
    defaults = sentinel.start().call("SENTINEL DEBUG")
    assert [defaults[defaults.index(name) + 1] for name in (b"TILT-TRIGGER", b"TILT-PERIOD")] == [
        b"2000",
        b"30000",
    ]
    sentinel.call("SENTINEL DEBUG tilt-period 600000")
    sentinel.process.send_signal(signal.SIGSTOP)
    time.sleep(2.1)
    sentinel.process.send_signal(signal.SIGCONT)
    host.wait_for_triage(TILT)
    assert sentinel.count_logged("Sentinel is in TILT mode")
    found = host.run(block("grep tilt"), FAULTY_NODE=sentinel, status=None)
    assert re.search(r"(?s)sentinel_tilt:1.*\+tilt", found)
    wait = block("has_left_tilt")
    assert "gave up" in host.run(wait, FAULTY_NODE=sentinel, WAIT_LIMIT=0, status=None)

    master.stop()
    sentinel.call("SENTINEL SET mymaster down-after-milliseconds 100")
    ask = f"SENTINEL IS-MASTER-DOWN-BY-ADDR {HOST} {master.port} 0 *"
    time.sleep(0.5)  # several times what it would need
    assert sentinel.call(ask)[0] == 0
    sentinel.call("SENTINEL DEBUG tilt-trigger 600000 tilt-period 1")
    host.run(wait, FAULTY_NODE=sentinel)
    until(lambda: sentinel.call(ask)[0] == 1)
    master.start()
    host.wait_for_triage(NO_FAILOVER)
