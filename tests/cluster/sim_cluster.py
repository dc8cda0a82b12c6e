"""A simulated cluster of six redislab nodes, joined with the commands that redis-cli sends."""

from redislab.cluster.slots import key_slot
from redislab.labs.caches import CacheLab

SLOT_RANGES = ((0, 5460), (5461, 10922), (10923, 16383))
NODE_TIMEOUT_MS = 1000


class SimCluster(CacheLab):
    """Three masters, `cache-1` to `cache-3`, and their replicas, `cache-4` to `cache-6`."""

    def __init__(self, seed=1, replicas=1, **config):
        directives = {"cluster-enabled": "yes", "cluster-node-timeout": NODE_TIMEOUT_MS, **config}
        super().__init__(caches=3 * (1 + replicas), config=directives, seed=seed)
        self.names = [each.name for each in self.caches]
        self.clients = {each: self.client(each, decode_responses=True) for each in self.names}
        self._raw_clients = {each: self.client(each, decode_responses=True) for each in self.names}
        for client in self._raw_clients.values():
            client.response_callbacks.clear()  # keep redis-py from parsing the replies
        for index, name in enumerate(self.names):
            self.cluster_command(name, "SET-CONFIG-EPOCH", index + 1)
        for name, share in zip(self.names, SLOT_RANGES, strict=False):
            self.cluster_command(name, "ADDSLOTSRANGE", *share)
        first = self.caches[0]
        for name in self.names[1:]:
            self.cluster_command(name, "MEET", first.host, first.port)
        self.until(self.all_nodes_met)
        self.ids = {name: self.cluster_command(name, "MYID") for name in self.names}
        for index, name in enumerate(self.names[3:]):
            self.cluster_command(name, "REPLICATE", self.ids[self.names[index % 3]])
        self.until(self.is_healthy)

    def cluster_command(self, name, *words):
        """Send a CLUSTER subcommand to a node and return the unparsed reply."""
        return self._raw_clients[name].execute_command("CLUSTER", *words)

    def until(self, condition, seconds=60):
        """Advance virtual time until a condition is true; the checks below send no messages."""
        deadline = self.now + seconds
        while not condition():
            assert self.now < deadline, f"condition not met after {seconds} s"
            self.run_for(0.1)

    def node(self, name):
        """Return the running node object."""
        return self._world.running(name)

    def all_nodes_met(self):
        """Return whether every node has completed its handshake with every other."""
        known = [self.node(name).cluster.members.values() for name in self.names]
        return all(
            len(members) == len(self.names) and not any(each.in_handshake for each in members)
            for members in known
        )

    def is_healthy(self):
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
        self.cluster_command(target, "SETSLOT", slot, "IMPORTING", self.ids[source])
        self.cluster_command(source, "SETSLOT", slot, "MIGRATING", self.ids[target])
        address = self.find(target)
        while keys := self.cluster_command(source, "GETKEYSINSLOT", slot, 10):
            words = ("MIGRATE", address.host, address.port, "", 0, 5000, "KEYS", *keys)
            assert self.clients[source].execute_command(*words) == "OK"
        for name in (target, source):
            self.cluster_command(name, "SETSLOT", slot, "NODE", self.ids[target])


def keys_of(shard, count):
    """Return `count` keys whose slots are in a shard's initial range."""
    first, last = SLOT_RANGES[shard]
    found = (f"key:{n}" for n in range(100 * count + 100))
    return [key for key in found if first <= key_slot(key.encode()) <= last][:count]
