"""The runbooks for Cluster on the guide's three hosts, with their units, TLS and passwords.

With TESTS_SYSTEMD=1, the hosts run the real systemd.
"""

import re
import shlex
import shutil

import pytest

from tests.hosts.application import KEYS_PER_MEGABYTE
from tests.hosts.conftest import new_host  # noqa: F401 - a fixture
from tests.hosts.guide import ADDRESSES, CLIENT, Cluster
from tests.prerequisites import needs
from tests.procedures.cluster_shell import PAGE, blocks
from tests.versions.advice import VALKEY

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1800)]

BACKUP, UPGRADE = "Back up and restore", "Rolling upgrade"
DEBIAN = "/usr/bin/redis"
PREAMBLE = re.search(r"(?ms)^```bash\n(.*?)^```", PAGE)[1]
NODES = [f"{address}:{port}" for port in (7001, 7002) for address in ADDRESSES]


class Operator:
    """Runs blocks on the host of the node `on`, in a shell that has only the variables given."""

    def __init__(self, deployment):
        self.deployment, self.hosts = deployment, deployment.hosts

    def run(self, script, on=NODES[0], **variables):
        variables = {"BACKUP_FOLDER": "backup"} | variables
        values = "".join(f"{name}={shlex.quote(value)}\n" for name, value in variables.items())
        host = self.hosts[ADDRESSES.index(on.partition(":")[0])]
        return host.run(f"set +eu\n{PREAMBLE}{values}{script}")

    def follow(self, title, *numbers, **variables):
        return "".join(self.run(blocks(title)[number - 1], **variables) for number in numbers)

    def refuses(self, title, number, **variables):
        return self.run(f"! {{ {blocks(title)[number - 1]} }} 2>&1", **variables)

    def shards(self):
        """Return each master with its replica."""
        lines = [x.split() for x in self.run("cli $SEED_NODE CLUSTER NODES").splitlines() if x]
        address = {line[0]: line[1].partition("@")[0] for line in lines}
        return {address[line[3]]: address[line[0]] for line in lines if line[3] != "-"}

    def install(self, product):
        for host in ADDRESSES:
            self.run(
                f"""
                sed -i 's|^SERVER=.*|SERVER={product}-server CLI={product}-cli|' /etc/redis-admin.sh
                sed -i "s|^ExecStart=[^ ]*|ExecStart=$(type -P {product}-server)|" \\
                  /etc/systemd/system/redis-700?.service""",
                on=host,
            )

    def share(self, folder):
        for source in self.hosts:
            for host in self.hosts:
                if host is not source and (source.home / folder).exists():
                    shutil.copytree(source.home / folder, host.home / folder, dirs_exist_ok=True)

    def add_replicas(self, masters):
        others = [node for node in NODES if node not in masters]
        for node, master in zip(others, masters[1:] + masters[:1], strict=True):
            self.run(f"systemctl start redis-{node[-4:]}", on=node)
            self.follow("Add a node", 1, 2, NEW_NODE=node, MASTER=master, SEED_NODE=master)
        self.check()

    def check(self):
        assert "OK: all 6 nodes answer" in self.run("wait_until check_cluster")
        assert int(self.deployment.run_application("count 1")) == KEYS_PER_MEGABYTE


def upgrade_and_go_back(operator):
    operator.follow(BACKUP, 1)
    operator.share("backup")
    for host in ADDRESSES:
        operator.follow(UPGRADE, 1, on=host)
    operator.install("valkey")
    for host in ADDRESSES:
        operator.run("systemctl daemon-reload", on=host)
    saved = operator.shards()
    for master, replica in saved.items():
        operator.follow(UPGRADE, 2, 3, on=replica, MASTER=master, REPLICA=replica)
        operator.follow(UPGRADE, 4, on=master, MASTER=master)
    assert "OK: all 6 nodes run" in operator.follow(UPGRADE, 5, NEW_VERSION=VALKEY)

    operator.install(DEBIAN)
    assert operator.refuses(UPGRADE, 7).count(f"runs {VALKEY}, not redis-7.0.") == 6
    for host in ADDRESSES:
        operator.follow(UPGRADE, 6, on=host)
    for node in [*saved, *saved.values()]:
        operator.follow(BACKUP, 3, on=node, NODE_TO_EMPTY=node)
    masters = NODES[:3]
    for master, old in zip(masters, saved, strict=True):
        operator.follow(BACKUP, 4, on=master, RESTORED_MASTER=master, SAVED_MASTER=old)
    assert operator.follow(BACKUP, 5, RESTORED_MASTERS=" ".join(masters)).count("values are") == 3
    operator.add_replicas(masters)
    assert "OK: all 6 nodes run redis-7.0." in operator.follow(UPGRADE, 7)


def move_a_big_key(operator):
    slot = operator.run("cli $SEED_NODE CLUSTER KEYSLOT big").strip()
    operator.run("cli $SEED_NODE -c -e SETRANGE big 25000000 x")
    target = next(x for x in NODES[:3] if slot not in operator.run(f"claimed_by {x}").split())
    assert ' MB: "big"' in operator.refuses(
        "Close an open slot", 2, SLOT=slot, TARGET_MASTER=target
    )
    operator.follow("Close an open slot", 2, SLOT=slot, TARGET_MASTER=target, BIG_KEY_MB="100")
    assert operator.run(f"cli {target} STRLEN big") == "25000001\n"


def lose_and_remove_a_replica(operator):
    master, node = next(iter(operator.shards().items()))
    node_id = operator.run(f"id_of {node} && systemctl stop redis-7002", on=node).strip()
    operator.run(f"is_flagged() {{ ! nodes | grep -x {node}; }}; wait_until is_flagged")
    operator.follow("A crash", 3, 4, on=node, DEAD_NODE=node, DEAD_ID=node_id)
    operator.follow("Add a node", 1, 2, NEW_NODE=node, MASTER=master)
    assert "still in" in operator.refuses("Remove a node", 2, on=master, LEAVING_NODE=master)
    output = operator.follow("Remove a node", 1, 2, on=node, LEAVING_NODE=node)
    operator.run(re.search(r"before it starts: (.*)", output)[1], on=node)
    operator.run("test -s /var/lib/redis/7002/nodes.conf", on=node)
    operator.run("empty_node $LEAVING_NODE && systemctl start redis-7002", node, LEAVING_NODE=node)
    operator.follow("Add a node", 1, 2, NEW_NODE=node, MASTER=master)


@pytest.mark.exhaustive(
    repeats="tests/procedures/test_cluster_history.py::test_going_back_to_redis_7_restores_the_backup"
)
@pytest.mark.parametrize("advice_server", [VALKEY], indirect=True)
def test_the_runbooks_keep_every_key_on_the_guides_hosts(new_host):  # noqa: F811
    needs(f"{DEBIAN}-server")
    deployment = Cluster([new_host(address) for address in ADDRESSES], new_host(CLIENT))
    deployment.install(DEBIAN)
    deployment.wait_for(deployment.is_ready)
    deployment.run_application("store 1")
    operator = Operator(deployment)
    for procedure in (upgrade_and_go_back, move_a_big_key, lose_and_remove_a_replica):
        procedure(operator)
        operator.check()
    operator.follow("Change a password", 1, 3, ACCOUNT="exporter", NEW_PASSWORD="new")
    output = operator.refuses("Change a password", 1, ACCOUNT="exporter", NEW_PASSWORD="a b")
    assert "a password needs" in output
