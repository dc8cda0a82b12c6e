"""The functions of book/runbooks-cluster.md that destroy data, on two real masters."""

import shutil
from contextlib import contextmanager
from subprocess import CompletedProcess

from tests.procedures.changing import restore
from tests.procedures.cluster import SLOT, SLOT_KEYS
from tests.procedures.cluster_events import DATA, STRAY_KEY, filled, open_a_slot, strand_a_key
from tests.procedures.cluster_shell import TIMEOUT, BlockError
from tests.procedures.slips.drill import Drill

BACKUP = "Back up and restore"
MASTERS = {"redis-1": "redis-1", "redis-2": "redis-2"}
NODE, FILE = "another node", "another shard's file"


class Scene:
    """A subclass prepares the cluster, and sets `right`, and `wrong` by argument and slip."""

    function: str
    replicas = 0

    def __init__(self, lab, operator):
        self.lab, self.operator, self.address = lab, operator, operator.address
        self.prepare()

    @classmethod
    @contextmanager
    def set_up(cls, _folder):
        with filled(replicas=cls.replicas) as (lab, operator):
            yield cls(lab, operator)

    def mistyped(self, argument, slip):
        return self.wrong.get((argument, slip))

    def run(self, arguments):
        command = " ".join([self.function, *(f'"${name}"' for name in arguments)])
        try:
            return CompletedProcess(command, 0, self.operator.run(command, **arguments), "")
        except BlockError as error:
            return CompletedProcess(command, 1, error.output, "")

    def state(self):
        files = (x for x in self.operator.folder.rglob("*") if x.is_file() and x.name != "output")
        state = [{path: path.read_bytes() for path in files}]
        for node in self.lab.nodes:
            if self.lab.backend.state(node) == "running":
                with self.lab.client(node) as client:
                    keys = [key for key in client.scan_iter() if not key.startswith(b"runbook:")]
                    # For a key that the node doesn't serve, the error stands in for the value.
                    pipeline = client.pipeline(transaction=False)
                    for key in sorted(keys):
                        pipeline.execute_command("ASKING").get(key)
                    values = [*map(repr, pipeline.execute(raise_on_error=False))]
                    state += [client.info()["run_id"], sorted(keys), values]
        return state

    def finish(self):
        self.go_on()
        first = self.operator.variables["SEED_NODE"]
        with self.lab.client(first=first, socket_timeout=TIMEOUT) as client:
            return [repr(key) for key, value in DATA.items() if client.get(key) != value]


class Removal(Scene):
    function, replicas = "empty_node", 1

    def prepare(self):
        self.operator.follow("Remove a node", 1, LEAVING_NODE="redis-3")
        self.right = {"LEAVING_NODE": self.address("redis-3")}
        self.wrong = {("LEAVING_NODE", NODE): self.address("redis-1")}

    def go_on(self):
        self.operator.run("try_writes")


class Restore(Scene):
    """Both nodes are empty, and the snapshot of redis-2 has a stray key."""

    function = "restore_master"

    def prepare(self):
        operator, (one, two) = self.operator, map(self.address, MASTERS)
        strand_a_key(operator)
        operator.follow(BACKUP, 1, BACKUP_FOLDER="backup")
        mixed = shutil.copytree(operator.folder / "backup", operator.folder / "mixed")
        shutil.copy(mixed / f"{one}.rdb", mixed / f"{two}.rdb")
        for node in MASTERS:
            operator.follow(BACKUP, 3, NODE_TO_EMPTY=node)
        self.right = {"RESTORED_MASTER": two, "BACKUP_FOLDER": "backup", "SAVED_MASTER": two}
        self.wrong = {("RESTORED_MASTER", NODE): one, ("SAVED_MASTER", NODE): one}
        self.wrong["BACKUP_FOLDER", FILE] = "mixed"

    def go_on(self):
        """Go on as if nothing had happened. If a block stops, repeat the restore, as it says."""
        try:
            self.operator.follow(BACKUP, 4, RESTORED_MASTER="redis-1", SAVED_MASTER="redis-1")
            self.operator.follow(BACKUP, 5, RESTORED_MASTERS=" ".join(MASTERS))
        except BlockError:
            assert self.operator.variables["BACKUP_FOLDER"] == "backup"
            restore(self.operator, MASTERS, MASTERS)


class StraySlots(Restore):
    """As in the middle of `restore_master`: redis-2 has loaded its snapshot, and claims `SLOT`."""

    function = "drop_stray_slots"

    def prepare(self):
        super().prepare()
        operator = self.operator
        operator.follow(BACKUP, 4, RESTORED_MASTER="redis-1", SAVED_MASTER="redis-1")
        operator.run(
            'drop_stray_slots() { :; }; restore_master "$SAVED" "$FOLDER" "$SAVED"',
            FOLDER="backup",
            SAVED="redis-2",
        )
        self.right = {"RESTORED_MASTER": self.address("redis-2"), "SLOT": str(SLOT)}
        self.wrong = {("RESTORED_MASTER", NODE): self.address("redis-1"), ("SLOT", FILE): "16383"}

    def go_on(self):
        self.operator.follow(BACKUP, 5, RESTORED_MASTERS=" ".join(MASTERS))
        assert self.lab.client("redis-1").get(STRAY_KEY) is None


class BusyKey(Scene):
    """Both ends of an open slot have a key. Only the operator can tell which copy is stale."""

    function = "drop_stale_copy"

    def prepare(self):
        lab, operator = self.lab, self.operator
        bystander, target = lab.add_master(), lab.find("redis-2")
        open_a_slot(operator)
        source = lab.client("redis-1")
        source.migrate(target.host, target.port, SLOT_KEYS[-1], 0, timeout=30_000, copy=True)
        source.set(SLOT_KEYS[-1], "stale")
        [only_copy, *_] = operator.run(f"keys_in_slot $END {SLOT} | sort", END=target).splitlines()
        output = operator.refuses("Close an open slot", 2, SLOT=SLOT, TARGET_MASTER=target)
        [key] = [line for line in output.splitlines() if line.startswith('"')]
        self.right = {"STALE_MASTER": self.address("redis-1"), "KEY": key}
        self.wrong = {("STALE_MASTER", NODE): self.address(bystander), ("KEY", FILE): only_copy}

    def go_on(self):
        # The stale copy was the last key on the source.
        self.operator.follow("Close an open slot", 2, may_skip=["MIGRATE"])


DRILLS = {scene.function: Drill(scene.set_up) for scene in (Removal, Restore, StraySlots, BusyKey)}
