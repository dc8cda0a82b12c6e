"""Follow "Lost quorum" on the guide's three hosts, with a survivor that was behind.

Afterward, every acknowledged write is in the deployment or in a copy.
"""

import re

import pytest

from tests.conventions.source_files import ROOT
from tests.hosts import guide
from tests.procedures.cluster_shell import PAGE
from tests.procedures.sentinel_hosts import Operator, booted_hosts, deployed
from tests.tiers import sweep
from tests.versions.advice import REDIS_8, VALKEY
from tests.waiting import TIMEOUT_SCALE

pytestmark = [pytest.mark.integration, pytest.mark.timeout(900 * TIMEOUT_SCALE)]

TEXT = (ROOT / "book/runbooks.md").read_text(encoding="utf-8")
TEXT = TEXT.partition("\n## Lost quorum\n")[2].partition("\n## ")[0]


def named(name, value):
    return {f"{name}:{number}": value for number in range(100)}


BEFORE = named("kept", "old") | named("overwritten", "old")
OVERWRITTEN = named("overwritten", "new")
MISSED = named("missed", "new") | OVERWRITTEN
AFTER = named("after", "new")
WAIT_FOR_WRITES = "wait_until master_is_up && wait_until accepts_writes $(master)"


def quoted(words):
    assert f"`{words}`" in TEXT
    return words


class Drill:
    """The rules that hold for both kinds of deployment. The first host survives."""

    ports: tuple[int, ...]

    def __init__(self, operator):
        self.operator, self.step = operator, operator.step
        self.survivor, *self.missing = operator.hosts
        self.copies = {}

    def write(self, host, node, values):
        pairs = " ".join(f"{key} {value}" for key, value in values.items())
        replies = self.step(host, f"printf 'SET %s %s\\n' {pairs} | cli {node} -c")
        assert replies.split().count("OK") == len(values), replies

    def fall_behind(self):
        self.write(self.survivor, self.node, BEFORE)
        for host in self.operator.hosts:
            for port in self.ports:
                self.step(host, f"wait_until has_no_rewrite $ME:{port}")
        self.operator.power_off(self.survivor)
        self.write(self.missing[0], self.wait_for_failover(), MISSED)
        for host in self.missing:
            self.operator.power_off(host)
        self.operator.boot(self.survivor)
        for port in self.ports:
            self.step(self.survivor, f"wait_until is_loaded $ME:{port}")

    @property
    def node(self):
        return f"{self.survivor.address}:{self.ports[0]}"

    def copy(self, host):
        output = self.step(host, "safety_copy " + " ".join(f"$ME:{x}" for x in self.ports))
        self.copies[host] = re.findall(r"read_copy (\S+)", output)
        assert len(self.copies[host]) == len(self.ports), output

    def let_in(self, host):
        # These hosts have no kernel command line, so their services are disabled for one boot.
        enabled = host.home.parents[1] / "units/multi-user.target.wants"
        masked = enabled.rename(enabled.with_name("masked"))
        self.operator.boot(host)
        host.plug(is_connected=False)
        self.copy(host)
        for port in self.ports:
            folder = f"/var/lib/redis/{port}"
            host.run(f"mv {folder} {folder}.old; install -d -m 750 -o redis -g redis {folder}")
        host.run(f"rm {quoted('/etc/redis/*.started')}")
        self.edit_files(host)
        self.operator.power_off(host)
        masked.rename(enabled)
        self.operator.boot(host)

    def edit_files(self, host):
        """Change a returning host's configuration."""

    def found(self, host, command, values):
        """Return the keys for which a command that reads them all prints these values."""
        replies = self.step(host, command.format(" ".join(values))).splitlines()
        return {key for key, reply in zip(values, replies, strict=True) if reply == values[key]}

    def in_deployment(self, values):
        read = f"printf 'GET %s\\n' {{}} | cli {self.node} -c | only_replies"
        return self.found(self.survivor, read, values)

    def follow(self):
        """Return the keys whose last acknowledged value is in the deployment, and in a copy."""
        self.fall_behind()
        self.copy(self.survivor)
        self.promote()
        self.write(self.survivor, self.node, AFTER)
        assert self.in_deployment(MISSED) == set(), "the survivor wasn't behind"
        for host in self.missing:
            self.let_in(host)
        self.finish()
        acknowledged, in_copies = BEFORE | MISSED | AFTER, set()
        for host in self.missing:
            for file in self.copies[host]:
                self.step(host, f"put_back {file} {self.node}")
                in_copies |= self.found(host, f"read_copy {file} MGET {{}}", acknowledged)
        return self.in_deployment(acknowledged), in_copies


class SentinelDrill(Drill):
    ports = (6379,)

    def wait_for_failover(self):
        self.step(self.missing[0], WAIT_FOR_WRITES)
        return "$(master)"

    def point_sentinel(self, host):
        monitor = f"{quoted('sentinel monitor')} mymaster"
        host.run(
            f"sed -i -e 's/^{monitor} [^ ]*/{monitor} {self.survivor.address}/'"
            f" -e '/{quoted('known-')}/d' -e '/{quoted('-epoch')}/d' /etc/redis/26379.conf"
        )

    def send(self, *commands):
        self.step(self.survivor, " && ".join(f"cli $ME:6379 -e {quoted(x)}" for x in commands))

    def promote(self):
        self.survivor.run("systemctl stop redis-26379")
        self.send("REPLICAOF NO ONE", "CONFIG SET min-replicas-to-write 0", "CONFIG REWRITE")
        self.point_sentinel(self.survivor)
        self.survivor.run("systemctl start redis-26379")
        self.step(self.survivor, WAIT_FOR_WRITES)
        # "A crash" would start a missing host, which then wipes the survivor.
        for check in ("check_sentinel", "triage"):
            report = self.step(self.survivor, f"! {check}")
            assert "Keep the missing hosts off" in report
            assert "A crash" not in report

    def edit_files(self, host):
        self.point_sentinel(host)
        line = f"{quoted('replicaof')} {self.survivor.address} 6379"
        host.run(f"sed -i -e '$a {line}' -e '/^replicaof /d' /etc/redis/6379.conf")

    def finish(self):
        for host in self.missing:
            self.step(host, "wait_until is_synced $ME:6379")
        self.send("CONFIG SET min-replicas-to-write 1", "CONFIG REWRITE")
        self.step(self.survivor, "wait_until check_sentinel")
        assert self.operator.roles()[0] is self.survivor


class ClusterOperator(Operator):
    def preamble(self):
        return re.search(r"(?ms)^```bash\n(.*?)^```", PAGE)[1]


class ClusterDrill(Drill):
    """The survivor has the first shard's master and the third's replica. The second has no node."""

    ports = (7001, 7002)

    def wait_for_failover(self):
        self.step(self.missing[0], "SEED_NODE=$ME:7001; wait_until is_master $ME:7002")
        self.step(self.missing[0], "SEED_NODE=$ME:7001; wait_until try_writes")
        return "$ME:7001"

    def promote(self):
        self.step(
            self.survivor,
            f"""set -e
            cli $ME:7002 -e {quoted("CLUSTER FAILOVER TAKEOVER")}
            wait_until sees_as master $ME:7002 $ME:7001
            missing=$(cli $ME:7001 {quoted("CLUSTER NODES")} | grep @ | grep -vF " $ME:")
            for id in $(cut -d' ' -f1 <<< "$missing"); do
              for port in 7001 7002; do cli $ME:$port -e {quoted("CLUSTER FORGET")} $id; done
            done
            cli $ME:7001 -e {quoted("CLUSTER ADDSLOTSRANGE")} $(
              awk 'NF > 8 {{ sub(/-/, " ", $9); print $9 }}' <<< "$missing")
            wait_until all_have_state_ok""",
        )

    def finish(self):
        first, second, third = guide.ADDRESSES
        join, replicate = self.operator.section("Add a node")
        self.step(self.survivor, join, NEW_NODE=f"{second}:7001")
        for replica, master in [
            (f"{second}:7002", f"{first}:7001"),
            (f"{third}:7001", f"{first}:7002"),
            (f"{third}:7002", f"{second}:7001"),
        ]:
            for block in (join, replicate):
                self.step(self.survivor, block, NEW_NODE=replica, MASTER=master)
        [rebalance] = self.operator.section("Rebalance")
        self.step(self.survivor, "wait_until nodes_agree")
        self.step(self.survivor, rebalance, MASTER=f"{second}:7001", WEIGHT=1)
        switch = self.operator.section("Planned switchover")[0]
        self.step(self.survivor, switch, MASTER=f"{first}:7002", REPLICA=f"{third}:7001")
        self.step(self.survivor, "wait_until check_cluster")


def sentinel(server, folder):
    with deployed("sentinel", server, folder) as operator:
        return SentinelDrill(operator).follow()


def cluster(server, folder):
    with booted_hosts(server, folder) as (*hosts, workstation):
        deployment = guide.Cluster(hosts, workstation)
        deployment.install("valkey" if server == VALKEY else "redis")
        deployment.wait_for(deployment.is_ready)
        return ClusterDrill(ClusterOperator("cluster", server, hosts, workstation)).follow()


CASES = [(drill, server) for drill in (sentinel, cluster) for server in (REDIS_8, VALKEY)]


@pytest.mark.parametrize(
    ("drill", "advice_server"), sweep(CASES, always=CASES[:1]), indirect=["advice_server"]
)
def test_every_write_is_in_the_deployment_or_in_a_copy(drill, advice_server, tmp_path):
    in_deployment, in_copies = drill(advice_server, tmp_path)
    only_in_copies = set(BEFORE | MISSED | AFTER) - in_deployment
    print(f"{len(in_deployment)} in the deployment, {len(only_in_copies)} only in copies")  # noqa: T201
    assert only_in_copies <= in_copies
    assert only_in_copies <= set(OVERWRITTEN)
    assert only_in_copies, "the page says that put_back leaves an older value"
