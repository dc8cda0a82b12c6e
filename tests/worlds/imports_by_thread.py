"""Use each part of the world "live", and print every module that loads off the main thread.

`test_imports.py` runs this in a new process, where nothing has been imported yet.
"""

import contextlib
import socket
import sys
import threading
from pathlib import Path

import redis

from redislab.deployment import Deployment

CALLS = Path(__file__).parents[1] / "differential/calls"
DISRUPTIVE = {"shutdown", "replicaof", "slaveof", "failover"}


class Recorder:
    """An import finder that finds nothing."""

    def find_spec(self, name, *_):
        if threading.current_thread() is not threading.main_thread():
            sys.stdout.write(f"{name}\n")


def send(address, line):
    """Send an inline command on a connection of its own, since it may block or subscribe."""
    with socket.create_connection(address) as connection, contextlib.suppress(OSError):
        connection.sendall(f"{line}\r\n".encode())
        connection.shutdown(socket.SHUT_WR)
        connection.recv(1)


def send_every_command(node):
    """Send each command and subcommand that a node has, with as many arguments as it needs."""
    with redis.Redis(node.host, node.port, protocol=2, decode_responses=True) as client:
        client.response_callbacks.clear()
        commands = client.execute_command("COMMAND")
    assert commands
    for name, arity, *_ in (each for command in commands for each in (command, *command[9])):
        if name not in DISRUPTIVE:
            words = name.split("|")
            send((node.host, node.port), " ".join(words + ["1"] * (abs(arity) - len(words))))


def send_recorded_calls(node):
    """Send the first call of each command in the differential tests, which is usually valid."""
    for file in sorted(CALLS.glob("*.txt")):
        lines = file.read_text(encoding="utf-8").splitlines()
        for command, line in {x.split()[0]: x for x in reversed(lines) if x[:1].isupper()}.items():
            if command.lower() not in DISRUPTIVE and file.stem not in {"acl", "clients"}:
                send((node.host, node.port), line)


def use_a_server():
    with Deployment(topology="single", config={"appendonly": "yes"}) as deployment:
        lab = deployment.lab
        [node] = lab.nodes.values()
        send_recorded_calls(node)
        send_every_command(node)
        lab.kill(node)
        lab.restart(node)
        for line in ("XADD stream * f v", 'EVAL "return cjson.encode({1})" 0', "SAVE", "INFO all"):
            assert "ERR" not in (reply := lab.cli(line)), reply
        lab.cli("DEBUG RELOAD")


def use_a_proxy():
    with Deployment(topology="ring") as deployment:
        keys = " ".join(map(str, range(100)))
        for line in ("SET a 1", f"MGET {keys}", f"DEL {keys}"):
            send((deployment.addresses.host, deployment.addresses.port), line)


def use_sentinel():
    with Deployment(topology="sentinel", tls=True) as deployment:
        deployment.faults.failover()
        send_every_command(deployment.lab.sentinels[0])


def use_a_cluster():
    with Deployment(topology="cluster", replicas=0) as deployment:
        send_every_command(deployment.lab.owner("a"))


if __name__ == "__main__":
    sys.meta_path.insert(0, Recorder())
    for use in (use_a_server, use_sentinel, use_a_cluster, use_a_proxy):
        use()
