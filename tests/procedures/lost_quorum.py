"""Follow "Lost quorum" for Sentinel and for Cluster on the guide's hosts, which have a firewall."""

import os
import re
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

from redislab.worlds.programs import SERVER_ENV_VAR
from tests.hosts import guide
from tests.procedures.cluster_shell import PAGE
from tests.procedures.harness import EXISTING_KEYS, Outcome, procedure
from tests.procedures.sentinel_hosts import Operator, booted_hosts, deployed
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY
from tests.versions.packages import ADVICE_SERVERS, programs_folder

TITLE = "Lost quorum"


def keys_named(name, tags=("",)):
    return {f"{tag}{name}:{number}" for tag in tags for number in range(100)}


MISSED, NEW = keys_named("missed"), keys_named("new")


def write(operator, host, node, keys):
    """Store keys, through a Cluster's redirects too, and check that each was acknowledged."""
    replies = operator.step(
        host, f"printf 'SET %s 1\\n' {' '.join(map(repr, keys))} | cli {node} -c"
    )
    assert replies.split().count("OK") == len(keys), replies


class Drill:
    """The steps that both runbooks share. It remembers the copies whose paths they print."""

    def __init__(self, operator, pause=0):
        self.operator, self.pause = operator, pause
        self.copies, self.variables = [], {}
        self.copy_block, self.fence_block, *self.blocks = operator.section(TITLE)

    def step(self, host, block, **variables):
        output = self.operator.step(host, block, **self.variables | variables)
        self.copies += [(host, file) for file in re.findall(r"read_copy (\S+)", output)]
        time.sleep(self.pause)  # a slow operator
        return output

    def refuses(self, host, block, reason, **variables):
        ok, output = self.operator.run(host, block, **self.variables | variables)
        assert not ok, output
        assert re.search(f"Stopped: .*{reason}", output), output

    def copy(self, host):
        times = re.findall(r"from (\d{4}-.* UTC)", self.step(host, self.copy_block))
        self.variables["SINCE"] = times[0]

    def fence(self, host, *missing):
        self.step(host, self.fence_block, MISSING=" ".join(each.address for each in missing))

    def let_in(self, returning, *hosts):
        for host in hosts:
            self.step(host, self.lift_block, RETURNING=returning.address)

    def move_aside(self, host, *, has_lost=False):
        """Take step 4a, or what "Two masters" makes of it. Return the folder of the old files."""
        block = (
            re.sub(r"require_idle_host .*\n", "", self.move_block) if has_lost else self.move_block
        )
        return re.search(r"-> '(/var/lib/redis/old-\w+)/", self.step(host, block))[1]

    def copied_keys(self, *hosts):
        """Return the keys of all copies on these hosts."""
        read = "read_copy {} --scan"
        outputs = [
            self.operator.step(x, read.format(file)) for x, file in self.copies if x in hosts
        ]
        return set("".join(outputs).split())


class SentinelDrill(Drill):
    def __init__(self, operator, pause=0):
        super().__init__(operator, pause)
        self.promote_block, self.move_block, self.lift_block, self.start_block = self.blocks

    def promote(self, survivor):
        self.step(survivor, self.promote_block)
        self.variables["MASTER_HOST"] = survivor.address
        write(self.operator, survivor, "$ME:6379", NEW)

    def rebuild(self, host, live, missing=()):
        self.move_aside(host)
        self.refuses(host, self.move_block, "are already in")
        self.let_in(host, *live)
        if missing:
            self.refuses(host, self.start_block, f"doesn't fence {missing[0].address}")
            self.fence(host, *missing)
        self.step(host, self.start_block)

    def rebuild_both(self, survivor, first, second):
        self.rebuild(first, [survivor], [second])
        self.rebuild(second, [survivor, first])

    def assert_healthy(self, master, keys):
        assert self.operator.roles()[0] is master
        assert "OK: " in self.step(master, "wait_until check_sentinel")
        for host in self.operator.hosts:
            assert self.step(host, "fence_warnings") == ""
            assert self.operator.keys(host) == keys


def miss_a_failover(operator):
    """Leave a survivor that lacks `MISSED`, and two dead hosts that have a higher epoch."""
    survivor, *others = operator.hosts
    operator.power_off(survivor)
    operator.step(others[0], operator.section("A crash")[0])
    write(operator, others[0], '"$(master $S)"', MISSED)
    for host in others:
        operator.step(
            host,
            f"has_all() {{ cli $ME:6379 EXISTS {' '.join(MISSED)} | grep 100; }}"
            "; wait_until has_all",
        )
    for host in others:
        operator.power_off(host)
    operator.boot(survivor)
    operator.step(survivor, "wait_until is_loaded $ME:6379")
    return survivor, *others


def current_server():
    """Return the name of the server that the fixture `advice_server` has chosen."""
    program = os.environ.get(SERVER_ENV_VAR)
    found = (x for x in ADVICE_SERVERS if program and Path(program).parent == programs_folder(x))
    return next(found, REDIS_7)


@procedure(
    "sentinel-lost-quorum",
    warning="Writes that had not reached the survivor are lost",
    worlds=("redis",),
    in_ci=[REDIS_8],
)
def dead_hosts_boot_after_the_promotion(world, pause):
    with (
        tempfile.TemporaryDirectory() as folder,
        deployed("sentinel", current_server(), Path(folder)) as operator,
    ):
        drill = SentinelDrill(operator, pause)
        survivor, first, second = miss_a_failover(operator)
        began = time.monotonic()
        drill.copy(survivor)
        drill.fence(survivor, first)
        drill.refuses(survivor, drill.promote_block, f"doesn't fence {second.address}")
        drill.fence(survivor, second)
        drill.promote(survivor)
        outage_s = round(time.monotonic() - began, 2)
        for host in (first, second):
            operator.boot(host)
        assert "WARNING: this host fences" in drill.step(survivor, "fence_warnings")
        drill.refuses(survivor, drill.move_block, "Go to the returning host")
        drill.refuses(first, drill.start_block, "hasn't been moved aside")
        drill.rebuild_both(survivor, first, second)
        drill.assert_healthy(survivor, {*EXISTING_KEYS, *NEW})
        assert drill.copied_keys(first) >= MISSED
        assert drill.copied_keys(second) >= MISSED
        return Outcome(len(MISSED | NEW), len(MISSED), len(EXISTING_KEYS), outage_s)


class ClusterOperator(Operator):
    def preamble(self):
        return re.search(r"(?ms)^```bash\n(.*?)^```", PAGE)[1]


class ClusterDrill(Drill):
    """The guide's first host has the first shard's master, and the third shard's replica."""

    def __init__(self, operator):
        super().__init__(operator)
        self.list_block, self.promote_block, self.forget_block, _, *rebuild = self.blocks
        self.move_block, self.lift_block, self.return_block, self.start_block = rebuild

    def promote(self, survivor):
        """Promote every replica that the page lists, and return whether all slots are served."""
        self.variables["SEED_NODE"] = f"{survivor.address}:7001"
        self.refuses(survivor, self.forget_block, "promote it first")
        for replica in re.findall(
            r"(?m)^  (\S+) has \d+ keys", self.step(survivor, self.list_block)
        ):
            self.step(survivor, self.promote_block, REPLICA=replica)
        ok, output = self.operator.run(survivor, self.forget_block, **self.variables)
        assert ok or "a shard has no node left" in output, output
        return ok

    def start_replica(self, host, port, master):
        self.step(host, self.start_block, PORT=port)
        for block in self.operator.section("Add a node"):
            self.step(host, block, NEW_NODE=f"{host.address}:{port}", MASTER=master)

    def rebuild_both(self, survivor, second, third, *, has_lost=False):
        """Bring the second shard's master back with its files, and the other nodes empty."""
        old = self.move_aside(second, has_lost=has_lost)
        self.let_in(second, survivor)
        self.refuses(second, self.return_block, "doesn't fence", PORT=7001, OLD=old)
        self.fence(second, third)
        self.refuses(second, self.start_block, "some slots have no master", PORT=7001)
        self.refuses(second, self.return_block, "start it empty", PORT=7002, OLD=old)
        self.step(second, self.return_block, PORT=7001, OLD=old)
        self.start_replica(second, 7002, f"{survivor.address}:7001")
        self.move_aside(third, has_lost=has_lost)
        self.let_in(third, survivor, second)
        self.start_replica(third, 7001, f"{survivor.address}:7002")
        self.start_replica(third, 7002, f"{second.address}:7001")

    def keys(self, host):
        """Check the cluster, and return the keys of its masters."""
        assert "OK: all 6 nodes" in self.step(host, "wait_until check_cluster")
        keys = self.step(host, "for node in $(nodes master); do cli $node --scan; done").split()
        return {key for key in keys if not key.startswith("runbook:")}


@contextmanager
def deployed_cluster(server, folder):
    """Yield a `ClusterDrill` on a healthy cluster that has the existing keys."""
    with booted_hosts(server, folder) as (*hosts, workstation):
        deployment = guide.Cluster(hosts, workstation)
        deployment.install("valkey" if server == VALKEY else "redis")
        deployment.wait_for(deployment.is_ready)
        operator = ClusterOperator("cluster", server, hosts, workstation)
        operator.step(hosts[0], "wait_until check_cluster")
        write(operator, hosts[0], "$SEED_NODE", EXISTING_KEYS)
        operator.step(hosts[0], "for node in $(nodes slave); do wait_until is_synced $node; done")
        yield ClusterDrill(operator)
