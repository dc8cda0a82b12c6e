"""A simulated cluster of six redislab nodes, joined with the commands that redis-cli sends."""

from redislab.cluster.slots import key_slot
from redislab.labs.caches import CacheLab

SHARES = ((0, 5460), (5461, 10922), (10923, 16383))
TIMEOUT_MS = 1000


class Town(CacheLab):
    """Three masters, `cache-1` to `cache-3`, and their replicas, `cache-4` to `cache-6`."""

    def __init__(self, seed=1, replicas=1, **config):
        directives = {"cluster-enabled": "yes", "cluster-node-timeout": TIMEOUT_MS, **config}
        super().__init__(caches=3 * (1 + replicas), config=directives, seed=seed)
        self.names = [each.name for each in self.caches]
        self.clients = {each: self.client(each, decode_responses=True) for each in self.names}
        self._askers = {each: self.client(each, decode_responses=True) for each in self.names}
        for client in self._askers.values():
            client.response_callbacks.clear()  # keep redis-py from parsing the replies
        for place, name in enumerate(self.names):
            self.tell(name, "SET-CONFIG-EPOCH", place + 1)
        for name, share in zip(self.names, SHARES, strict=False):
            self.tell(name, "ADDSLOTSRANGE", *share)
        first = self.caches[0]
        for name in self.names[1:]:
            self.tell(name, "MEET", first.host, first.port)
        self.until(self.is_complete)
        self.ids = {name: self.tell(name, "MYID") for name in self.names}
        for place, name in enumerate(self.names[3:]):
            self.tell(name, "REPLICATE", self.ids[self.names[place % 3]])
        self.until(self.is_well)

    def tell(self, name, *words):
        """Send a CLUSTER subcommand to a node and return the unparsed reply."""
        return self._askers[name].execute_command("CLUSTER", *words)

    def until(self, condition, seconds=60):
        """Advance virtual time until a condition is true; the checks below send no messages."""
        ends = self.now + seconds
        while not condition():
            assert self.now < ends, f"condition not met after {seconds} s"
            self.run_for(0.1)

    def node(self, name):
        """Return the running node object."""
        return self._world.running(name)

    def is_complete(self):
        """Return whether every node has completed its handshake with every other."""
        known = [self.node(name).cluster.members.values() for name in self.names]
        return all(
            len(members) == len(self.names) and not any(each.in_handshake for each in members)
            for members in known
        )

    def is_well(self):
        """Return whether all running nodes are ok and every replica's master link is up."""
        running = [self.node(name) for name in self.names if self._world.state(name) == "running"]
        return all(
            each.cluster.is_ok
            and (each.cluster.myself.is_master or each.replication.replicaside.connected)
            for each in running
        )

    def master_of(self, slot, by="cache-2"):
        """Return the name of a slot's owner, as the node `by` sees it."""
        owner = self.node(by).cluster.owners[slot]
        return next((name for name, each in self.ids.items() if owner and each == owner.name), None)

    def move(self, slot, source, target):
        """Move a slot with its keys, as `redis-cli --cluster reshard` does."""
        self.tell(target, "SETSLOT", slot, "IMPORTING", self.ids[source])
        self.tell(source, "SETSLOT", slot, "MIGRATING", self.ids[target])
        there = self.find(target)
        while keys := self.tell(source, "GETKEYSINSLOT", slot, 10):
            words = ("MIGRATE", there.host, there.port, "", 0, 5000, "KEYS", *keys)
            assert self.clients[source].execute_command(*words) == "OK"
        for name in (target, source):
            self.tell(name, "SETSLOT", slot, "NODE", self.ids[target])


def keys_of(share, count):
    """Return `count` keys whose slots are in a shard's initial range."""
    first, last = SHARES[share]
    found = (f"key:{n}" for n in range(100 * count + 100))
    return [key for key in found if first <= key_slot(key.encode()) <= last][:count]
