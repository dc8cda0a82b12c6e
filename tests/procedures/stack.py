"""The runbooks of the take-home stack, run block by block as book/runbooks-stack.md has them.

They need the stack's files and scripts, so only the real programs can run them.
"""

import re
import time

from tests.book.stack.deployment import (
    KEYS,
    PASSWORD,
    PROXY_HOSTS,
    SENTINEL_HOSTS,
    STACK_FOLDER,
    Deployment,
)
from tests.book.stack.runbooks import (
    Operator,
    blocks,
    copied_keys,
    operated_stack,
    printed_variables,
)
from tests.procedures.harness import Outcome, procedure
from tests.versions.advice import REDIS_8, VALKEY
from tests.waiting import until

REAL = ("redis",)
SHARD, MASTER, REPLICAS = "shard-1", 21, (24, 27)


@procedure("stack-switchover", worlds=REAL, in_ci=[VALKEY])
def switchover(_world, pause):
    move, stop, start, _ = blocks("Planned switchover")
    with operated_stack(pause) as operator:
        stack = operator.stack
        # CLIENT PAUSE doesn't hold pings, and now one is due during every failover.
        stack.ask(MASTER, "CONFIG", "SET", "repl-ping-replica-period", 1)
        operator.step(move, SHARD=SHARD)
        stats = stack.ask(operator.master(SHARD), "INFO", "stats")
        assert (stats["sync_full"], stats["sync_partial_ok"]) == (0, 2), stats
        operator.step(stop, MASTER)
        assert all(stack.ask(proxy, "SET", key, 1) for proxy in PROXY_HOSTS for key in KEYS)
        operator.step(start, MASTER)
        writes = operator.finish()
        assert operator.master(SHARD) in REPLICAS
        return writes


@procedure(
    "stack-crash",
    warning="crash loses the writes that had not reached the promoted replica",
    worlds=REAL,
)
def crash(_world, pause):
    look, start = blocks("A crash")
    drop_in = (STACK_FOLDER / "redis-server.override.conf").read_text(encoding="utf-8")
    restart_after = int(re.search(r"(?m)^RestartSec=(\d+)$", drop_in)[1])
    with operated_stack(pause) as operator:
        crashed = operator.crash(MASTER)
        until(lambda: operator.master(SHARD) != MASTER, "no failover", seconds=90)
        assert time.monotonic() - crashed < restart_after, "systemd would have restarted it"
        operator.step(look, SHARD=SHARD)
        operator.step(start, MASTER)
        writes = operator.finish()
        assert all(crashed - 1 < at < crashed + 1 for at in operator.lost.values())
        return writes


def with_master(text: str, stack: Deployment, shard: str, master: int) -> str:
    """Return a Sentinel's file with another master for a shard, and no replicas."""
    address = "{} {}".format(*stack.address(master))
    text = re.sub(rf"(?m)^(sentinel monitor {shard}) \S+ \d+", rf"\1 {address}", text)
    return re.sub(rf"(?m)^sentinel known-replica {shard} .*\n", "", text)


def promote_by_hand(operator: Operator, shard: str, replicas: tuple[int, ...]) -> int:
    """Follow step 3 of "Lost quorum" for one shard, and return its new master."""
    stack = operator.stack
    master = max(replicas, key=lambda host: stack.ask(host, "INFO")["slave_repl_offset"])
    stack.ask(master, "REPLICAOF", "NO", "ONE")
    for host in replicas:
        if host != master:
            stack.ask(host, "REPLICAOF", *stack.address(master))
        stack.ask(host, "CONFIG", "REWRITE")
    file = stack.path(33, "sentinel.conf")
    file.write_text(with_master(file.read_text(), stack, shard, master))
    operator.step("move-shard.sh {} {} {}".format(shard, *stack.address(master)), *PROXY_HOSTS)
    return master


def rebuild_server(operator: Operator, host: int, master: int) -> set[str]:
    """Follow step 4 of "Lost quorum" on a server, and return the keys in its copy."""
    stack = operator.stack
    copied = operator.step("stack_stop_server && stack_copy_server", host).output
    operator.step("mv /var/lib/redis/appendonlydir /var/aside", host)
    file = stack.path(host, "redis.conf")
    text = re.sub(r"(?m)^replicaof .*\n", "", file.read_text())
    file.write_text(text + "replicaof {} {}\n".format(*stack.address(master)))
    stack.start(host)
    return copied_keys(stack, host, copied)


@procedure(
    "stack-lost-quorum",
    warning="writes that had not reached the replica are lost",
    worlds=REAL,
)
def lost_quorum(_world: str, pause: float) -> Outcome:
    """The page has no blocks. In place of a fence, each host stays off until it is rebuilt."""
    survivors = {SHARD: REPLICAS, "shard-2": (25,)}
    dead_servers = {MASTER: SHARD, 22: "shard-2", 28: "shard-2"}
    with operated_stack(pause) as operator:
        stack = operator.stack
        crashed = operator.crash(31, 32, *dead_servers)
        for host in (*REPLICAS, 25):
            copied = operator.step("stack_copy_server", host, CLIENTS_PASSWORD=PASSWORD).output
            assert copied_keys(stack, host, copied) >= {*stack.ask(host, "KEYS", "write:*")}

        operator.step("systemctl stop redis-sentinel", 33)
        masters = {name: promote_by_hand(operator, name, at) for name, at in survivors.items()}
        operator.step("systemctl start redis-sentinel", 33)
        stack.ask(25, "CONFIG", "SET", "min-replicas-to-write", 0)
        operator.expect_writes()

        copies = [rebuild_server(operator, at, masters[name]) for at, name in dead_servers.items()]
        for host in (31, 32):
            stack.install(host, STACK_FOLDER / "sentinel.conf")
            file = stack.path(host, "sentinel.conf")
            for shard, master in masters.items():
                file.write_text(with_master(file.read_text(), stack, shard, master))
            operator.step("systemctl start redis-sentinel", host)
        until(lambda: stack.ask(22, "INFO")["master_link_status"] == "up", "no sync", seconds=60)
        stack.ask(25, "CONFIG", "SET", "min-replicas-to-write", 1)

        writes = operator.finish()
        assert set(operator.lost) <= set().union(*copies)
        assert {shard: operator.master(shard) for shard in masters} == masters
        for host in SENTINEL_HOSTS:
            assert stack.ask(host, "SENTINEL", "CKQUORUM", SHARD).startswith("OK 3 usable")
        assert all(crashed - 1 < at < crashed + 1 for at in operator.lost.values())
        return writes


@procedure("stack-password-change", worlds=REAL)
def password_change(_world, pause):
    add = blocks("Change a password")[0]
    with operated_stack(pause) as operator:
        stack = operator.stack
        # A server that is down stops the first step, before it has changed another server.
        operator.crash(29)
        users = stack.ask(MASTER, "ACL", "LIST")
        refused = operator.run(add, NODES="servers", ACCOUNT="default", NEW="too-early")
        assert "repeat this step" in refused.output
        assert stack.ask(MASTER, "ACL", "LIST") == users
        stack.start(29)
        operator.change_passwords()
        operator.expect_writes()
        outage = operator.outage()

        # Restarts show what the files hold, and a failover needs every one of the passwords.
        for host in (*SENTINEL_HOSTS, *REPLICAS):
            stack.kill(host)
            stack.start(host)
        operator.settle()
        operator.retry(blocks("Planned switchover")[0], SHARD=SHARD)
        for host in SENTINEL_HOSTS:
            # The full syncs have outlasted down-after-milliseconds, so a refused login would show.
            quorum = stack.ask(host, "SENTINEL", "CKQUORUM", SHARD)
            assert quorum.startswith("OK 3 usable"), quorum
        operator.expect_only_new_passwords()
        return operator.finish()._replace(outage_s=outage)


@procedure(
    "stack-restore",
    warning="A restore discards every write that the shard has accepted since the backup.",
    worlds=REAL,
    in_ci=[REDIS_8],
)
def restore(_world, pause):
    back_up, plan, stop, replace, wait, start = blocks("Back up and restore")
    with operated_stack(pause) as operator:
        stack = operator.stack
        folder = stack.folder / "backup"
        began = time.monotonic()
        operator.step(back_up, FOLDER=folder)
        damaged = stack.ask(MASTER, "KEYS", "*")
        stack.ask(MASTER, "DEL", *damaged)
        stack.ask(MASTER, "SET", "mistake", 1)
        roles = printed_variables(operator.step(plan, SHARD=SHARD, FOLDER=folder).output)
        operator.step(stop, *REPLICAS, **roles)
        until(lambda: not stack.good_replicas(MASTER), "the master still accepts writes")
        discarded = {*damaged, *stack.ask(MASTER, "KEYS", "*")}
        # A block that was copied before the checksum existed gets it from the pasted line.
        copied = 'stack_restore "$FILE" "$MASTER" "$REPLICAS"'
        refused = operator.run(copied, MASTER, FILE=folder / "shard-2.rdb", **roles)
        assert "may be another shard's" in refused.output
        roles |= {"SNAPSHOT": folder / f"{SHARD}.rdb", "CLIENTS_PASSWORD": PASSWORD}
        assert "\nOK: " in operator.step(replace, MASTER, **roles).output
        operator.step(wait, **roles)
        operator.step(start, *REPLICAS)
        writes = operator.finish()
        assert [stack.ask(host, "EXISTS", "mistake") for host in (MASTER, *REPLICAS)] == [0] * 3
        assert [key for key, at in operator.lost.items() if at <= began] == []
        assert set(operator.lost) - discarded == set()
        return writes
