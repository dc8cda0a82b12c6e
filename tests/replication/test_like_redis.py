"""Replication replies, INFO and log lines, compared with real Redis."""

import time

import pytest

from tests.replication.comparison import ServerGroup, compare_both
from tests.replication.raw_peers import RawReplica
from tests.servers import HOST

pytestmark = pytest.mark.redis


def test_info_and_role_in_every_state() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start("b")
        group.note_info("a")
        group.call("a", "SET k 1")
        group.call("b", f"REPLICAOF {HOST} @a")
        group.until_linked("b")
        group.call("a", "SET k 2")
        group.until_same_offset("a", "b")
        group.note_info("a", "b")
        group.start_replica("c", "b")
        group.call("a", "SET k 3")
        group.until_same_offset("a", "b", "c")
        group.note_info("b", "c")
        group.call("b", "REPLICAOF NO ONE")
        group.until_same("master_replid", "b", "c")
        group.until_linked("c")
        group.until(lambda: group.field("a", "connected_slaves") == "0", "replica still connected")
        group.note_info("a", "b", "c")
        group.call("b", "SET k 4")
        group.until_same_offset("b", "c")
        group.note_info("b", "c")
        group.call("a", f"REPLICAOF {HOST} @c")
        group.until_linked("a")
        group.until_same_offset("a", "b", "c")
        group.note_info("a", "c")
        group.call("c", f"REPLICAOF {HOST} 1")
        group.until_logged("c", "Connection refused", times=2)
        group.note_info("c", "a")
        for name in "abc":
            group.note(f"{group.field(name, 'sync_full')} {group.field(name, 'sync_partial_ok')}")
            group.note(group.field(name, "sync_partial_err"))

    compare_both(scenario)


def test_role_change_log_lines() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start("b")
        group.call("a", "SET k 1")
        group.call("b", "PING")  # after a reply, the startup lines are in the log
        group.skip_log("a", "b")

        def call_and_note_logs(line: str, name: str = "b", *, links: bool = True) -> None:
            group.call(name, line)
            time.sleep(0.2)
            if links:
                group.until_linked("b")
                group.until_online("a")
                group.until_linked("b")  # at first, b may not have noticed that a closed the link
            else:
                group.until(lambda: group.field("a", "connected_slaves") == "0", "b is connected")
            if line == f"REPLICAOF {HOST} 1":
                group.until_logged("b", "Connection refused")
            time.sleep(0.2)
            group.note_log("a", "b")

        call_and_note_logs(f"REPLICAOF {HOST} @a")
        call_and_note_logs(f"REPLICAOF {HOST} @a")
        call_and_note_logs(f"REPLICAOF {HOST.upper()} @a")
        call_and_note_logs("CLIENT KILL TYPE master")
        call_and_note_logs("CLIENT KILL TYPE replica", "a")
        call_and_note_logs("REPLICAOF NO ONE", links=False)
        call_and_note_logs("REPLICAOF no one", links=False)
        call_and_note_logs(f"REPLICAOF {HOST} @a")
        with group.cron_paused("b"):  # or timing would decide how many retries are logged
            call_and_note_logs(f"REPLICAOF {HOST} 1", links=False)
            call_and_note_logs("REPLICAOF NO ONE", links=False)
        group.call("a", f"REPLICAOF {HOST} @b")
        group.until_linked("a")
        group.until_online("b")
        time.sleep(0.2)
        group.note_log("a", "b")

    compare_both(scenario)


EDGE_CASE_COMMANDS = (
    *("REPLICAOF", "REPLICAOF x", "REPLICAOF x y", "REPLICAOF x 65536", "REPLICAOF x -1"),
    *("REPLICAOF NO NO", "SLAVEOF x 1.5", "SLAVEOF NO ONE", "ROLE x"),
    *("REPLCONF", "REPLCONF x", "REPLCONF x y", "REPLCONF 'x\r\n' y", "REPLCONF listening-port x"),
    *(
        "REPLCONF listening-port 1 nosuch 2",
        "REPLCONF capa nosuch",
        "REPLCONF capa EOF capa psync2",
    ),
    *("REPLCONF rdb-only 2", "REPLCONF rdb-only x", "REPLCONF rdb-only 0"),
    *(
        "REPLCONF rdb-filter-only nosuch",
        'REPLCONF rdb-filter-only "\'"',
        f"REPLCONF ip-address {'x' * 256}",
    ),
    *(f"REPLCONF ip-address {'x' * 255}", "REPLCONF LISTENING-PORT 7 Ip-Address h"),
    *("PSYNC", "PSYNC x", "PSYNC x y", "PSYNC ? -1 FAILOVER", "SYNC x"),
    *("WAIT", "WAIT x", "WAIT x y", "WAIT 0 x", "WAIT 0 -1", "WAIT 0 0", "WAIT -1 0", "WAIT 1 1"),
    *("FAILOVER x", "FAILOVER ABORT", "FAILOVER TO", "FAILOVER TO x", "FAILOVER TO x y"),
    *("FAILOVER TO x 1", "FAILOVER FORCE", "FAILOVER TIMEOUT", "FAILOVER TIMEOUT x"),
    *("FAILOVER TIMEOUT 0", "FAILOVER TIMEOUT -1", "FAILOVER TO x 1 FORCE", "FAILOVER ABORT x"),
    *("FAILOVER FORCE TIMEOUT 10", "FAILOVER TO x 1 TO x 1", "FAILOVER FORCE FORCE"),
    *("FAILOVER TO x 1 TIMEOUT 10 FORCE", "FAILOVER TIMEOUT 1 TIMEOUT 1"),
    *("CLIENT KILL TYPE nosuch", "CLIENT KILL TYPE master", "CLIENT LIST TYPE replica"),
    *(
        "CONFIG SET replicaof x",
        "CONFIG GET replicaof",
        "CONFIG GET slaveof",
    ),
    *("CONFIG SET repl-backlog-size 100", "CONFIG GET repl-backlog-size"),
    *(
        "CONFIG SET min-slaves-to-write 0",
        "CONFIG GET min-slaves-to-write",
        "CONFIG SET repl-timeout 0",
    ),
    *("DEBUG REPLICATE", "MULTI", "WAIT 0 0", "WAIT 5 0", "ROLE", "REPLCONF capa eof", "EXEC"),
)


@pytest.mark.parametrize("role", ["master", "replica", "replica without master"])
def test_invalid_and_edge_case_arguments(role: str) -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        if role == "replica":
            group.start_replica("b", "a")
        elif role == "replica without master":
            group.start("b", "--replicaof", f"{HOST} 1")
        else:
            group.start("b")
        for line in EDGE_CASE_COMMANDS:
            group.call("b", line)

    compare_both(scenario)


def test_replica_logs_failing_commands_from_its_master() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        group.call("a", "SET k 1")
        for line in (
            "NOSUCH x",
            "SET k",
            "LPUSH k x",
            "INCR k x",
            "HSET k f",
            "EXEC",
            "SETRANGE k x y",
        ):
            group.call("a", f"DEBUG REPLICATE {line}")
        group.call("a", "SET k 2")
        group.until_same_offset("a", "b")
        group.call("b", "GET k")
        group.note(group.field("b", "unexpected_error_replies"))
        group.note_log("b", only="CRITICAL")

    compare_both(scenario)


def test_commands_sent_by_a_replica() -> None:
    """A replication connection cannot carry replies, so a replica that causes one is dropped."""

    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.skip_log("a")
        for line in (
            *(b"GET k", b"SET k 1", b"PING", b"REPLICAOF NO ONE", b"REPLICAOF x 1", b"SYNC"),
            *(b"PSYNC ? -1", b"REPLCONF GETACK *", b"REPLCONF ACK x", b"REPLCONF ACK 1 2"),
            *(b"REPLCONF ACK 99999999999999999999", b"REPLCONF ACK -5", b"REPLCONF nosuch x"),
            *(b"TIME x", b"NOSUCH", b"REPLCONF capa eof", b"SUBSCRIBE ch", b"MULTI", b"QUIT"),
        ):
            with RawReplica(group.servers["a"]) as replica:
                replica.send(*line.split())
                replica.send(b"REPLCONF", b"ACK", b"12345678")
                group.until(
                    lambda: (
                        "offset=12345678" in group.field("a", "slave0")
                        or group.field("a", "connected_slaves") == "0"
                    ),
                    "the replica was neither acknowledged nor disconnected",
                )
                group.note(f"{line.decode()}: {group.field('a', 'connected_slaves')}")
            group.until(lambda: group.field("a", "connected_slaves") == "0", "")
            group.note_log("a", only="Replica generated|CRITICAL.*(?<!syntax error)' after")

    compare_both(scenario)


def test_client_list_and_kill_for_replication_links() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        group.until_online("a")
        group.note(group.field("a", "connected_clients"))
        group.note(group.field("b", "connected_clients"))
        for name, kind in (("a", "replica"), ("a", "normal"), ("b", "master"), ("b", "normal")):
            text = (group.query(name, f"CLIENT LIST TYPE {kind}").text or b"").decode()
            for line in text.splitlines():
                fields = dict(word.split("=", 1) for word in line.split())
                compared = ("flags", "db", "sub", "multi", "cmd", "user", "resp", "name")
                group.note(f"{name} {kind} " + " ".join(f"{key}={fields[key]}" for key in compared))
                if kind == "master":
                    group.note(fields["addr"])
        group.call("a", "CLIENT KILL TYPE replica")
        group.until(lambda: group.field("a", "sync_partial_ok") == "1", "")
        group.until_linked("b")
        group.call("b", "CLIENT KILL TYPE master")
        group.until(lambda: group.field("a", "sync_partial_ok") == "2", "")
        group.until_linked("b")
        # Killed inside a transaction, the replica drops at once and gets all of it on reconnect.
        for line in ("MULTI", "SET k 1", "CLIENT KILL TYPE replica", "SET k 2", "ROLE", "EXEC"):
            group.call("a", line)
        group.until(lambda: group.field("a", "sync_partial_ok") == "3", "")
        group.until_linked("b")
        group.until_same_offset("a", "b")
        group.call("b", "GET k")
        group.call("b", f"CLIENT KILL {HOST}:@a")
        group.call("b", "CLIENT KILL USER default SKIPME yes")

    compare_both(scenario)


def test_replication_config_get_and_set() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("c", "a")
        for line in (
            *("CONFIG GET replicaof", "CONFIG SET masterauth secret", "CONFIG SET masteruser me"),
            *("CONFIG GET masteruser", "CONFIG SET masterauth ''", "CONFIG GET masterauth"),
            *(f"REPLICAOF {HOST} 7", "CONFIG GET replicaof", "REPLICAOF NO ONE"),
            *("CONFIG GET replicaof", "CONFIG SET repl-diskless-load nosuch"),
            *("CONFIG SET replica-priority 7", "INFO nosuch", "CONFIG SET replica-announced no"),
        ):
            group.call("c", line)
        group.call("c", f"REPLICAOF {HOST} 7")
        group.note_info("c")

    compare_both(scenario)


def test_replica_auth_and_announced_address() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a", "--requirepass", "secret")
        group.start("b", "--masterauth", "wrong", "--replica-announce-ip", "10.1.2.3")
        group.call("b", f"REPLICAOF {HOST} @a")
        group.until_logged("b", "Unable to AUTH to MASTER", times=2)
        # The password comes last, because the replica may connect as soon as it is right.
        group.call("b", "CONFIG SET replica-announce-port 77")
        group.call("b", "CONFIG SET masterauth secret")
        group.until_linked("b")
        group.query("a", "AUTH secret")
        group.until_online("a")
        group.note_info("a")
        group.call("a", "FAILOVER TO 10.1.2.3 78")
        group.call("a", "ACL SETUSER copier on >pass +psync +replconf +ping")
        group.call("b", "CONFIG SET masteruser copier")
        group.call("b", "CONFIG SET masterauth pass")
        group.call("a", "CLIENT KILL TYPE replica")
        group.until(lambda: group.field("a", "connected_slaves") == "1", "")
        group.until_linked("b")
        clients = (group.query("a", "CLIENT LIST TYPE replica").text or b"").decode()
        group.note(str("user=copier" in clients))

    compare_both(scenario)


def test_psync_with_invalid_id_or_offset() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a")
        group.start_replica("b", "a")
        group.call("a", "SET k 1")
        group.until_same_offset("a", "b")
        name, offset = (
            group.field("a", "master_replid"),
            int(group.field("a", "master_repl_offset")),
        )
        group.skip_log("a")
        for requested_id, requested_offset in (
            *((name, offset + 1), (name.upper(), offset + 1), (name, 1), (name, 0), (name, -1)),
            *((name, offset + 2), (name, 2**62), (name, -(2**63)), ("?", offset), ("??", 1)),
            *(("x" * 40, 1), ("0" * 40, -1), ("0" * 40, 1), ("", 1), ("x", 1), (name[:39], 1)),
        ):
            with RawReplica(group.servers["a"], start=False) as replica:
                replica.handshake()
                replica.synchronize(requested_id, requested_offset)
                group.note(f"{requested_id} {requested_offset}: {replica.answer.decode()}")
            group.until(
                lambda: group.field("a", "connected_slaves") == "1", "replica still connected"
            )
            group.note_log("a", only="resync|PSYNC")
        for field in ("sync_full", "sync_partial_ok", "sync_partial_err"):
            group.note(group.field("a", field))

    compare_both(scenario)


def test_invalid_ack_offsets() -> None:
    """Any numeric offset is accepted, and the acknowledged offset never decreases."""

    def scenario(group: ServerGroup) -> None:
        group.start("a")
        with RawReplica(group.servers["a"]) as replica:
            group.until_online("a")
            group.call("a", "SET k 1")
            for offset in (b"5", b"-5", b"x", b"", b"4", b"99999999999999999999", b"1000000"):
                replica.send(b"REPLCONF", b"ACK", offset)
            group.until(lambda: "offset=1000000," in group.field("a", "slave0"), "ACK not recorded")
            group.call("a", "WAIT 1 100")
            group.call("a", "FAILOVER TIMEOUT 300")
            group.until(
                lambda: group.field("a", "master_failover_state") == "no-failover", "timeout"
            )
            group.note_info("a", acknowledged=False)
            replica.send(b"REPLCONF", b"ACK", b"9223372036854775807")
            group.until(lambda: "offset=9223372036854775807," in group.field("a", "slave0"), "")
            group.call("a", "SET k 2")

    compare_both(scenario)


def test_paused_cron_stops_pings_and_reconnects_but_not_a_failover_timeout() -> None:
    def scenario(group: ServerGroup) -> None:
        group.start("a", "--repl-ping-replica-period", "1")
        group.start("b")
        with RawReplica(group.servers["a"]):
            group.until_online("a")
            with group.cron_paused("a"), group.cron_paused("b"):
                group.call("a", "SET k 1")
                offset = group.field("a", "master_repl_offset")
                group.call("b", f"REPLICAOF {HOST} 1")
                group.until_logged("b", "Connection refused")
                group.call("a", "FAILOVER TIMEOUT 100")
                group.until_logged("a", "Replica never caught up")
                time.sleep(1.5)  # gives a PING or a retry time to happen
                assert group.field("a", "master_repl_offset") == offset
                group.note_log("b", only="Connection refused")
            group.until(lambda: group.field("a", "master_repl_offset") != offset, "no PING")
            group.until_logged("b", "Connection refused")

    compare_both(scenario)
