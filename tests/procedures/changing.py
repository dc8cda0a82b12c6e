"""Helpers for tests that stop, move and restart the nodes of a cluster."""

from tests.procedures.cluster import wait

AOF = {"appendonly": "yes"}
REWRITING = ("aof_rewrite_in_progress", "aof_rewrite_scheduled")


def info(lab, node):
    with lab.client(node) as client:
        return client.info()


def shut_down(lab, node, how="SAVE"):
    # After a full sync, Redis refuses to exit until it has written its first AOF.
    wait(lab, lambda _: not any(map(info(lab, node).get, REWRITING)))
    lab.cli(f"SHUTDOWN {how}", node)
    wait(lab, lambda _: lab.backend.state(str(node)) != "running")


def is_up(lab, node):
    return "cluster_state:ok" in lab.cli("CLUSTER INFO", node)


def wait_for_link(lab, replica):
    wait(lab, lambda _: "master_link_status:up" in lab.cli("INFO replication", replica))


def slots_of(lab, node):
    [line] = [each for each in lab.cli("CLUSTER NODES", node).splitlines() if "myself" in each]
    return line.split()[8:]


def move(lab, old):
    """Start a stopped node's files at a new address."""
    return start_from(lab, lab.files(old), spare_node(lab))


def spare_node(lab):
    node = lab.start_node()
    lab.kill(node)
    return node


def start_from(lab, files, node):
    lab.put_files(files, node)
    lab.restart(node)
    return node
