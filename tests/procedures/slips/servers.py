"""Drills for the functions of book/runbooks-replication.md, which Sentinel's page uses too."""

import shlex
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from subprocess import CompletedProcess

from redislab import ReplicationLab
from tests.procedures.harness import EXISTING_KEYS
from tests.procedures.lab_shell import address, lab_shell
from tests.procedures.replication import (
    AOF,
    INCR_FILE,
    data_folder,
    fill,
    section,
    send,
    wait_for_key,
)
from tests.procedures.slips.drill import Drill


class Servers:
    """A master and its replicas. The arguments of a scene are the variables of its block."""

    replicas = 1
    config = AOF | {"appendfsync": "always"}

    def __init__(self, lab, shell, folder):
        self.lab, self.shell, self.folder = lab, shell, folder
        self.nodes = list(lab.nodes.values())
        self.host = self.nodes[0]
        self.expected = dict(EXISTING_KEYS)
        fill(lab, self.nodes)
        shell.locate(self.nodes)
        shell.set(SERVERS=self.nodes)
        self.folders = [Path(data_folder(lab, node)) for node in self.nodes]
        self.configs = [Path(lab.client(node).info()["config_file"]) for node in self.nodes]
        self.right = {
            "SERVERS": " ".join(map(address, self.nodes)),
            "DIR": str(self.folders[0]),
            "CONF": str(self.configs[0]),
        }
        self.wrong = {
            ("SERVERS", "another node"): address(self.nodes[-1]),
            ("DIR", "another shard's file"): str(self.folders[-1]),
            ("CONF", "another shard's file"): str(self.configs[-1]),
        }
        self.block = self.prepare()

    def prepare(self):
        """Take the steps before the function's, and return its block."""
        raise NotImplementedError

    def resume(self):
        """Take the steps after it."""

    def mistyped(self, argument, slip):
        return self.wrong.get((argument, slip))

    def run(self, arguments):
        values = "".join(f"{name}={shlex.quote(value)}\n" for name, value in arguments.items())
        ok, self.output = self.shell.run(f"(\n{values}{self.block})", on=self.host)
        return CompletedProcess(self.block, int(not ok), self.output, "")

    def running(self):
        return [node for node in self.nodes if self.lab.backend.state(node.name) == "running"]

    def values(self, node):
        client = self.lab.client(node, decode_responses=True)
        keys = client.keys()
        return dict(zip(keys, client.mget(keys), strict=True)) if keys else {}

    def state(self):
        return (
            [
                (self.values(x), self.lab.client(x).info().get("master_port"))
                for x in self.running()
            ],
            [sorted(folder.glob("restor*")) for folder in self.folders],
            [config.read_text() for config in self.configs],
        )

    def finish(self):
        self.resume()
        self.shell.set(SERVERS=self.running())
        self.shell.step("wait_until check_replication")
        found = [self.values(node) for node in self.running()]
        return [key for key, value in self.expected.items() for x in found if x.get(key) != value]


class Restore(Servers):
    """The server saves nothing by itself, so the way back depends on `replace_data`."""

    config = {"appendonly": "no", "save": ""}  # noqa: RUF012

    def prepare(self):
        back_up, replace, *_ = section("Back up and restore")
        self.file, other = self.folder / "backup.rdb", self.folder / "other.rdb"
        self.shell.set(BACKUP_SOURCE=self.host, BACKUP_FILE=self.file)
        self.shell.step(back_up)
        with ReplicationLab("redis", replicas=0) as lab:
            send(lab, lab.master, "SET other 1", "SAVE")
            other.write_bytes(Path(data_folder(lab, lab.master), "dump.rdb").read_bytes())
        self.lab.client(self.host).set("late", 1)
        wait_for_key(self.lab, self.nodes, "late")
        self.right["BACKUP_FILE"] = str(self.file)
        self.wrong["BACKUP_FILE", "another shard's file"] = str(other)
        return replace

    def resume(self):
        """Nothing tells a stranger's snapshot from ours, so take the page's way back after one."""
        _, replace, start, undo = section("Back up and restore")
        ok, _ = self.shell.run(start, on=self.host)
        assert ok == (str(self.file) in self.output)
        if not ok:
            for block in (undo, replace, start):
                self.shell.step(block, on=self.host)
            self.expected["late"] = "1"


class RollBack(Servers):
    def prepare(self):
        save, _, stop, roll_back, _ = section("Upgrade")
        for block in (save, stop):
            for node in self.nodes:
                self.shell.step(block, on=node)
        return roll_back

    def resume(self):
        for node in self.nodes:
            assert "OK: " in self.shell.step(section("Upgrade")[-1], on=node)


class Repoint(Servers):
    """The master has died, and one replica lags, because it can't log in."""

    replicas = 2

    def prepare(self):
        old, self.other, self.new = self.nodes
        send(self.lab, self.other, "CONFIG SET masterauth wrong", "CLIENT KILL TYPE master")
        self.lab.client(old).set("late", 1)
        self.expected["late"] = "1"
        wait_for_key(self.lab, [self.new], "late")
        self.lab.kill(old)
        self.shell.set(NEW_MASTER=self.new)
        self.shell.step(section("A crash")[2])
        self.right = {"OTHER_REPLICA": address(self.other), "NEW_MASTER": address(self.new)}
        self.wrong = {
            ("OTHER_REPLICA", "another node"): address(self.new),
            ("NEW_MASTER", "another node"): address(old),
        }
        # The old master returns empty, because nobody has fenced it.
        self.lab.restart(old, wipe=True)
        return 'repoint "$OTHER_REPLICA" "$NEW_MASTER"'

    def resume(self):
        self.lab.client(self.other).config_set("masterauth", "")
        self.lab.kill(self.nodes[0])


class Rejoin(Servers):
    def prepare(self):
        fence, _, promote, _, rejoin = section("A crash")
        old, new = self.nodes
        self.shell.set(NEW_MASTER=new)
        self.shell.step(fence, on=old)
        self.shell.step(promote)
        self.right["NEW_MASTER"] = address(new)
        self.wrong["NEW_MASTER", "another node"] = address(old)
        return rejoin


class Repair(Servers):
    def prepare(self):
        repair, _ = section("Repair the AOF")
        self.lab.kill(self.host)
        assert "doesn't have the only copy" in self.shell.run(repair, on=self.host)[1]
        self.lab.kill(self.nodes[1])
        with (self.folders[0] / INCR_FILE).open("ab") as file:
            file.write(b"*1\r\n?damage\r\n")
        return repair

    def resume(self):
        self.shell.step(section("Repair the AOF")[1], on=self.host)


@contextmanager
def scene(kind, folder):
    config = kind.config | {"repl-diskless-sync-delay": 0}
    with (
        ReplicationLab("redis", replicas=kind.replicas, config=config) as lab,
        lab_shell(lab, 0) as shell,
    ):
        yield kind(lab, shell, folder)


DRILLS = {
    "replace_data": Drill(partial(scene, Restore)),
    "roll_back": Drill(partial(scene, RollBack)),
    "repoint": Drill(partial(scene, Repoint), [("NEW_MASTER", "another node")]),
    "rejoin_as_replica": Drill(partial(scene, Rejoin)),
    "repair_aof": Drill(partial(scene, Repair)),
}
