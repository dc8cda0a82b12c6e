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
)
from tests.book.stack.runbooks import (
    blocks,
    operated_stack,
    printed_variables,
)
from tests.procedures.harness import procedure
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
        refused = operator.run(replace, MASTER, SNAPSHOT=folder / "shard-2.rdb", **roles)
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
