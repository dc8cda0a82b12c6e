"""Step 3 of "Two masters", on a host that also has another shard with a stopped loser."""

from contextlib import contextmanager
from subprocess import CompletedProcess

from tests.procedures.slips.drill import Drill
from tests.procedures.troubleshooting import block, new_host


def contents(node):
    return {key: node.client.get(key) for key in node.client.scan_iter()}


class TwoMasters:
    """A loser after step 2. As after a restart, only its keys relate it to the winner."""

    def __init__(self, host):
        self.host = host
        self.winner, self.loser, copy = self._split("ours")
        self.other_winner, _, self.other_copy = self._split("theirs")
        self.right = {"LOSER": str(self.loser), "WINNER": str(self.winner), "LOSER_COPY": copy}
        self.expected = contents(self.winner)

    def mistyped(self, argument, slip):
        if argument == "LOSER_COPY":
            return self.other_copy if slip == "another shard's file" else None
        if slip != "another node":
            return None
        return str(self.winner if argument == "LOSER" else self.other_winner)

    def run(self, arguments):
        script = block("rejoin_loser") + "echo $?"
        output = self.host.run(script, status=None, **arguments)
        return CompletedProcess(script, int(output.split()[-1]), output, "")

    def state(self):
        files = [self.loser.config, *self.loser.data.rglob("*")]
        stored = {path: path.read_bytes() for path in files if path.is_file()}
        return stored, contents(self.winner), contents(self.other_winner)

    def finish(self):
        wrong = [
            key.decode()
            for found in (contents(self.winner), contents(self.loser))
            for key in found | self.expected
            if found.get(key) != self.expected.get(key)
        ]
        copy = {"LOSER_COPY": self.right["LOSER_COPY"]}
        read = block("read_copy").strip()
        if self.host.run(f"{read} MGET ours:both ours:own", **copy).split() != ["old", "loser"]:
            wrong.append("the loser's keys")
        return wrong

    def _split(self, shard):
        winner, loser = self.host.server(), self.host.server()
        for node, name in ((winner, "winner"), (loser, "loser")):
            node.client.mset({f"{shard}:both": "old", f"{shard}:own": name})
        copy = self.host.run(block("stop_loser"), LOSER=loser, WINNER=winner).split()[-1]
        loser.process.wait()
        return winner, loser, copy


@contextmanager
def two_masters(_folder):
    with new_host() as host:
        yield TwoMasters(host)


DRILLS = {"rejoin_loser": Drill(two_masters)}
