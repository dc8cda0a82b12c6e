"""Helpers for tests of a master and its replicas."""

from tests.procedures.harness import store_existing_keys
from tests.procedures.lab_shell import wait

RATE = 5


def send(lab, node, *commands, password=None):
    for command in commands:
        reply = lab.cli(command, node, password=password)
        assert not reply.startswith("(error)"), (node, command, reply)


def wait_for_sync(lab):
    wait(lab, lambda state: state.linked and state.in_sync)


def wait_for_writes(lab, writer):
    """Wait until more writes are acknowledged, which shows that the client has a master."""
    count = len(writer.acknowledged)
    wait(lab, lambda _: len(writer.acknowledged) >= count + RATE)


def wait_for_key(lab, nodes, key):
    for node in nodes:
        client = lab.client(node)
        wait(lab, lambda _, client=client: client.exists(key))


def restart_cleanly(lab, node):
    lab.cli("SHUTDOWN SAVE", node)
    wait(lab, lambda state: not state.node(node).up)
    lab.restart(node)


def full_syncs(lab, nodes):
    return sum(lab.client(node).info("stats")["sync_full"] for node in nodes)


def fill(lab, servers):
    """Store the existing keys on the first server, and wait until all of them have the keys."""
    client = lab.client(servers[0])
    wait(lab, lambda _: client.info("replication").get("min_slaves_good_slaves", 1))
    store_existing_keys(client)
    client.set("filled", 1)
    wait_for_key(lab, servers, "filled")
