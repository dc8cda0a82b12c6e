"""Client-visible behavior of masters and replicas, compared with real Redis."""

import time

import pytest

from tests.replication.comparison import ServerGroup, compare_both
from tests.replication.raw_peers import RawReplica
from tests.servers import HOST
from tests.waiting import TIMEOUT_SCALE

pytestmark = pytest.mark.redis


def test_read_only_replica_and_min_replicas_reject_writes() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        group.call("a", "SET k 1")
        group.until_same_offset("a", "b")
        writes = (
            *("SET k 2", "GET k", "DEL k", "EVAL \"return redis.call('set', 'k', 3)\" 0"),
            *(
                "EVAL \"return redis.call('get', 'k')\" 0",
                "EVAL \"return redis.pcall('set','k',1)\" 0",
            ),
            *('EVAL \'#!lua flags=no-writes\nreturn redis.call("get", "k")\' 0',),
            *(
                "EVAL '#!lua\nreturn 1' 0",
                "PUBLISH ch x",
                "PFCOUNT h",
                "SORT k STORE l",
                "SORT_RO k",
            ),
            *("MULTI", "SET k 4", "GET k", "EXEC", "MULTI", "GET k", "EXEC", "BLPOP l 1"),
            *("XREADGROUP GROUP g c STREAMS s >", "FUNCTION FLUSH", "FLUSHALL", "SCRIPT FLUSH"),
            *("GEORADIUS g 1 1 1 m", "GEORADIUS_RO g 1 1 1 m", "MIGRATE h 1 k 0 1", "SWAPDB 0 1"),
        )
        for line in writes:
            group.call("b", line)
        group.call("b", "CONFIG SET replica-read-only no")
        for line in writes[:4]:
            group.call("b", line)
        group.call("a", "GET k")
        group.call("a", "CONFIG SET min-replicas-to-write 1")
        group.until(lambda: group.field("a", "min_slaves_good_slaves") == "1", "")
        group.call("a", "SET k 5")
        group.call("a", "CONFIG SET min-replicas-to-write 2")
        for line in writes:
            group.call("a", line)
        group.note_info("a")
        group.call("a", "CONFIG SET min-replicas-max-lag 0")
        group.call("a", "SET k 6")
        group.note(group.field("a", "min_slaves_good_slaves"))

    compare_both(scenario)


def test_stale_replica_rejects_commands_with_masterdown() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a", "--replicaof", f"{HOST} 1", "--replica-serve-stale-data", "no")
        for line in (
            *("GET k", "SET k 1", "PING", "INFO nosuch", "CONFIG GET maxclients", "MULTI", "GET k"),
            *(
                "EXEC",
                "MULTI",
                "PING",
                "EXEC",
                "EVAL 'return 1' 0",
                "SUBSCRIBE ch",
                "UNSUBSCRIBE ch",
            ),
            *("EVAL '#!lua flags=allow-stale\nreturn 1' 0", "PUBLISH ch x", "DEBUG DIGEST"),
            *('EVAL \'#!lua flags=allow-stale\nreturn redis.call("get", "k")\' 0', "SELECT 1"),
            *("EVAL '#!lua\nreturn 1' 0", "SCRIPT LOAD 'return 1'", "FUNCTION LIST", "ECHO x"),
            *(
                "DBSIZE",
                "KEYS *",
                "FLUSHALL",
                "PING",
                "ACL WHOAMI",
                "CLIENT GETNAME",
                "SAVE",
            ),
            *("CONFIG SET replica-serve-stale-data yes", "GET k", "SET k 1"),
        ):
            group.call("a", line)

    compare_both(scenario)


def test_expired_keys_on_a_replica() -> None:
    """A replica hides expired keys but does not delete them."""

    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        group.call("a", "DEBUG SET-ACTIVE-EXPIRE 0")
        for line in (
            *("SET s x PX 30", "RPUSH l x", "PEXPIRE l 30", "HSET h f v", "PEXPIRE h 30"),
            *("SADD set x", "PEXPIRE set 30", "SET other 1", "SET gone x PX 30"),
        ):
            group.call("a", line)
        group.until_same_offset("a", "b")
        time.sleep(0.1)
        reads = (
            *("GET s", "EXISTS s l h", "TTL s", "PTTL l", "TYPE h", "DBSIZE", "STRLEN s", "LLEN l"),
            *("LRANGE l 0 -1", "HGETALL h", "SMEMBERS set", "SISMEMBER set x", "OBJECT ENCODING s"),
            *(
                "KEYS *",
                "RANDOMKEY",
                "SCAN 0 COUNT 100",
                "GETRANGE s 0 -1",
                "MGET s other",
                "TOUCH s",
            ),
            *(
                "SINTER set set",
                "EXPIRETIME s",
                "DUMP s",
                "SORT_RO l ALPHA",
                "BITCOUNT s",
                "DBSIZE",
            ),
            *(
                "EVAL \"return redis.call('get', 's')\" 0",
                "HRANDFIELD h",
                "XLEN s",
                "OBJECT FREQ s",
            ),
        )
        for line in reads:
            group.call("b", line)
        group.call("b", "CONFIG SET replica-read-only no")
        for line in (
            *("GET s", "DBSIZE", "APPEND s y", "GET s", "TTL s", "RPUSH l y", "LRANGE l 0 -1"),
            *("HSETNX h f w", "HGETALL h", "SETNX gone y", "SADD set y", "SMEMBERS set", "DBSIZE"),
            *(
                "SET mine x PX 50",
                "SET mine2 x",
                "PEXPIRE mine2 50000",  # it must still exist for the next command
                "EXPIRE mine2 -5",
                "TTL mine2",
            ),
        ):
            group.call("b", line)
        group.until(
            lambda: group.field("b", "slave_expires_tracked_keys") == "0",
            "the replica's own keys did not expire",
        )
        group.call("b", "DBSIZE")
        group.call("a", "GET s")
        group.call("a", "EXISTS l h set")
        group.until_same_offset("a", "b")
        group.call("b", "EXISTS s l h set gone")
        group.note(group.field("a", "expired_keys"))

    compare_both(scenario)


@pytest.mark.parametrize("line", ["REPLICAOF 127.0.0.1 1", "REPLICAOF NO ONE"])
@pytest.mark.parametrize("role", ["master", "replica"])
def test_blocked_clients_on_role_change(role: str, line: str) -> None:
    def scenario(group: ServerGroup) -> None:
        options = ("--replicaof", f"{HOST} 2") if role == "replica" else ()
        group.start("a", "--replica-read-only", "no", *options)
        calls = ("BLPOP l 0", "BZPOPMIN z 0", "XREAD BLOCK 0 STREAMS s $", "BLMOVE l m LEFT LEFT 0")
        if role == "master":
            calls = (*calls, "WAIT 1 0")
        waiting = {call: group.wire("a") for call in calls}
        for number, (call, wire) in enumerate(waiting.items(), 1):
            # One at a time, so that they are served in a known order
            wire.send(*call.encode().split())
            group.until(
                lambda n=number: group.field("a", "blocked_clients") == str(n), f"no {call}"
            )
        group.call("a", line)
        group.note(group.field("a", "blocked_clients"))
        group.query("a", "RPUSH l x y")
        for call, wire in waiting.items():
            wire.socket.settimeout(0.3)
            try:
                group.note(f"{call}: {wire.read()}")
                group.note(f"and then {wire.read()}")
            except OSError as end:
                group.note(f"{call}: {type(end).__name__}")

    compare_both(scenario)


def test_replica_feeds_monitor_pubsub_and_keyspace_events() -> None:
    """Replicated commands reach MONITOR, subscribers and keyspace notifications on a replica."""

    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a", "--notify-keyspace-events", "KEA")
        subscriber, monitor = group.wire("b"), group.wire("b")
        subscriber.send(b"PSUBSCRIBE", b"*")
        subscriber.read()
        monitor.call(b"MONITOR")
        for line in (
            *("SET k 1", "PUBLISH ch hello", "SELECT 3", "RPUSH l a", "LPOP l", "SELECT 0"),
            *("MULTI", "INCR k", "PUBLISH ch in", "EXEC", "EVAL \"redis.call('set', 'e', 1)\" 0"),
            *("SPUBLISH ch shard", "DEL k", "FLUSHALL", "PUBLISH ch end"),
        ):
            group.call("a", line)
        while True:
            message = subscriber.read()
            group.note(str(message.items))
            if message.items is not None and message.items[-1].text == b"end":
                break
        while True:
            text = (monitor.read().text or b"").decode()
            if '"INFO"' in text:
                continue
            group.note(text.split(" ", 1)[1])
            if '"end"' in text:
                break

    compare_both(scenario)


def test_replication_traffic_statistics() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        rates = [("a", "instantaneous_output_repl_kbps"), ("b", "instantaneous_input_repl_kbps")]
        for name, rate in rates:
            group.until(lambda name=name, rate=rate: group.field(name, rate) == "0.00", "not idle")
        for _ in range(20):
            group.query("a", f"SET k {'x' * 100_000}")
        for name, rate in rates:
            group.until(lambda name=name, rate=rate: float(group.field(name, rate)) > 1, rate)
        totals = [("a", "total_net_repl_output_bytes"), ("b", "total_net_repl_input_bytes")]
        for name, total in totals:
            group.note(f"{total} {int(group.field(name, total)) // 100_000}")

    compare_both(scenario)


def test_wait() -> None:
    """WAIT gives the same replies as in Redis, also on a timeout and inside MULTI."""

    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        group.until_online("a")
        group.call("a", "WAIT 0 0")
        for number in range(5):
            group.call("a", f"SET k {number}")
            group.call("a", "WAIT 1 5000")
        group.call("a", "WAIT 2 100")
        group.until_acknowledged("a")  # or the next periodic ACK would decide the counts below
        for line in ("MULTI", "SET k 9", "WAIT 1 0", "WAIT 2 0", "EXEC"):
            group.call("a", line)
        group.call("a", "WAIT 1 5000")
        waiting = group.wire("a")
        number = (waiting.call(b"CLIENT", b"ID").text or b"").decode()
        for mode in ("TIMEOUT", "ERROR"):
            waiting.call(b"SET", b"k", b"x")
            waiting.send(b"WAIT", b"3", b"0")
            group.until(lambda: group.field("a", "blocked_clients") == "1", "no blocked client")
            group.until_acknowledged("a")
            group.query("a", f"CLIENT UNBLOCK {number} {mode}")
            group.note(str(waiting.read()))
        waiting.send(b"WAIT", b"3", b"0")
        group.until(lambda: group.field("a", "blocked_clients") == "1", "no blocked client")
        group.call("b", "CLIENT KILL TYPE master")
        group.until_linked("b")
        group.note(group.field("a", "blocked_clients"))

    compare_both(scenario)


def test_failover() -> None:
    """FAILOVER swaps the roles of a master and its replica as in Redis."""

    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        group.start_replica("c", "a")
        group.until_online("a", 1)
        group.call("a", "SET k 1")
        group.until_same_offset("a", "b", "c")
        group.call("a", "FAILOVER TO 127.0.0.1 @b TIMEOUT 10000")
        group.until(lambda: group.field("b", "role") == "master", "no change of roles")
        group.until_linked("a")
        group.until_online("a")  # c reconnects after a disconnected it
        group.note_info("a")
        group.call("a", "SET k 2")
        group.call("b", "SET k 3")
        group.until_same_offset("a", "b")
        group.call("a", "GET k")
        group.call("b", "FAILOVER ABORT")
        group.call("c", f"REPLICAOF {HOST} @b")
        group.until_linked("c")
        group.note(group.field("b", "sync_full"))

    compare_both(scenario)


def test_failover_timeout_abort_and_force() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        with RawReplica(group.servers["a"]) as replica:
            group.until_online("a")
            group.call("a", "SET k 1")
            group.call("a", "FAILOVER TIMEOUT 3600000")
            group.note(group.field("a", "master_failover_state"))
            for line in ("FAILOVER", f"REPLICAOF {HOST} 1", "GET k"):
                group.call("a", line)
            writer = group.wire("a")
            writer.send(b"SET", b"k", b"2")
            with RawReplica(group.servers["a"], start=False) as other:
                other.handshake()
                group.note(repr(other.call(b"PSYNC", b"?", b"-1")))
            group.call("a", "FAILOVER ABORT")
            group.note(str(writer.read()))
            # In one packet, so that the write arrives before the timeout that releases it.
            writer.send_raw(b"FAILOVER TIMEOUT 1000\r\nSET k 2\r\n")
            group.note(f"{writer.read()} {writer.read()}")
            group.note(group.field("a", "master_failover_state"))
            group.call("a", "FAILOVER")
            group.call("a", "FAILOVER ABORT")
            group.call("a", "SET k 3")
            group.call("a", f"FAILOVER TO {HOST} 1 TIMEOUT 200 FORCE")
            group.until(lambda: group.field("a", "role") == "slave", "a was not demoted")
            group.note(group.field("a", "master_failover_state"))
            group.call("a", "FAILOVER ABORT")
            group.call("a", "SET k 4")
            group.note(group.field("a", "role"))
            replica.socket.close()

    compare_both(scenario)


def test_client_pause_on_master_and_replica() -> None:
    """A paused replica does not apply the stream, and a paused master does not expire keys."""

    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        group.call("a", "DEBUG SET-ACTIVE-EXPIRE 0")
        group.call("a", f"SET k 1 PX {200 * TIMEOUT_SCALE:.0f}")
        group.call("a", "CLIENT PAUSE 100000 WRITE")
        time.sleep(0.4 * TIMEOUT_SCALE)
        group.call("a", "GET k")
        group.call("a", "DBSIZE")
        group.call("a", "CLIENT UNPAUSE")
        group.call("a", "GET k")
        group.call("a", "DBSIZE")
        group.call("b", "CLIENT PAUSE 100000 WRITE")
        group.call("a", "SET k 2")
        time.sleep(0.2)
        group.call("b", "GET k")
        group.call("b", "CLIENT UNPAUSE")
        group.until_same_offset("a", "b")
        group.call("b", "GET k")

    compare_both(scenario)


def test_replica_ignores_maxmemory_by_default() -> None:
    def scenario(group: ServerGroup) -> None:
        low_memory = ("--maxmemory", "1", "--maxmemory-policy", "allkeys-random")
        group.start("a")
        for name in "bc":
            group.start_replica(name, "a", *low_memory)
        group.start_replica("d", "c")
        for number in range(20):
            group.query("a", f"SET before:{number} x")
        group.until_same_offset("a", "b", "c", "d")
        group.call("b", "DBSIZE")
        group.call("c", "CONFIG SET replica-ignore-maxmemory no")
        for number in range(20):
            group.query("a", f"LPUSH after:{number} x")
        group.call("a", "SET last x")
        group.until_same_offset("a", "b", "c", "d")
        for name in "abcd":
            group.call(name, "DBSIZE")
        group.note(group.field("b", "evicted_keys"))
        group.call("b", "REPLICAOF NO ONE")
        group.call("b", "SET k x")
        group.call("b", "DBSIZE")
        group.call("b", "CONFIG SET maxmemory 0")
        group.call("b", "SET k x")
        group.call("b", "CLIENT PAUSE 600000 WRITE")
        group.call("b", "CONFIG SET maxmemory 1")
        group.call("b", "DBSIZE")
        group.call("b", "CLIENT UNPAUSE")
        group.call("b", "GET k")
        group.call("b", "DBSIZE")

    compare_both(scenario)
