"""A seeded state machine that mixes `lab.*` and `faults.*` on every topology.

The model knows only who holds each cut, delay and pause, and what the user has changed on purpose.
"""

from collections import Counter
from itertools import product
from random import Random

import pytest
import redis

from redislab import ReplicationLab
from redislab.deployment import Deployment, Faults
from redislab.deployment.topologies import TOPOLOGIES, with_defaults
from redislab.labs.core.faults.table import COMMAND_FAULTS
from redislab.labs.scenarios.scenario import Scenario
from redislab.worlds.proxies import CLIENT_OPTIONS
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

STEPS = 14
ALWAYS = [*product(TOPOLOGIES, [0]), *product(["single"], [1, 8, 19])]
USER = "user"
REFUSALS = (RuntimeError, ValueError)
ARGUMENTS = {
    "failover": lambda random: {"wait": random.random() < 0.5},
    "partition": lambda random: {"side": random.choice(["client", "replicas", "master"])},
    "latency": lambda random: {"seconds": random.choice([0.02, 0.05])},
}


class Machine:
    def __init__(self, lab, seed):
        self.lab, self.random = lab, Random(seed)
        self.faults, self.open = Faults(lab), []
        self.cuts, self.delays, self.pauses = set(), {}, set()
        self.removed, self.policy, self.value = set(), "noeviction", None
        self.steps, self.outages = [], 0

    def run(self):
        self.write()
        rules = [self.inject] * 5 + [self.end] * 3 + [self.cut, self.delay, self.pause, self.kill]
        rules += [
            self.heal_links,
            self.resume,
            self.promote,
            self.configure,
            self.remove,
            self.heal,
        ]
        for rule in [*self.random.choices(rules, k=STEPS), self.heal]:
            self.steps.append(rule.__name__)
            rule()
            self.check_network_and_pauses()

    # -- what the model knows --

    def servers(self, state="running"):
        names = [name for name in self.lab.nodes if name.startswith(("redis", "cache"))]
        return [name for name in names if self.lab.backend.state(name) == state]

    def is_healthy(self):
        return not (self.open or self.cuts or self.pauses or self.delays or self.outages)

    def release(self, is_released):
        self.cuts = {each for each in self.cuts if not is_released(each[0])}
        self.delays = {key: x for key, x in self.delays.items() if not is_released(key[0])}
        self.pauses = {each for each in self.pauses if not is_released(each[0])}

    def check_network_and_pauses(self):
        alive = {*self.servers(), *self.servers("paused")}
        self.pauses = {each for each in self.pauses if each[1] in alive}
        assert {frozenset(each) for each in self.lab.cuts} == {x for _, x in self.cuts}, self.steps
        assert set(self.servers("paused")) == {node for _, node in self.pauses}, self.steps
        expected = Counter()
        for (_, node), seconds in self.delays.items():
            expected[node] += seconds
        delays = {node: seconds for _, node, seconds in self.lab.delays if seconds}
        assert delays == pytest.approx(dict(expected)), self.steps

    # -- faults.* --

    def inject(self):
        row = self.random.choice([each for each in COMMAND_FAULTS if not each.needs_url])
        name = row.method
        arguments = ARGUMENTS.get(name, lambda _: row.example)(self.random)
        self.steps.append((name, arguments))
        master = self.faults.masters()[0]
        waits = {"failover", "force_failover", "switchover", "slow_restart"}
        if name in waits and self.outages + len(self.cuts):
            return  # the outcome depends on timing, and the wait may be long
        try:
            fault = getattr(self.faults, name)(**arguments)
        except REFUSALS:
            return
        self.open.append(fault)
        self.outages += name not in {"latency", "full_memory", "cold_cache", "switchover"}
        self.value = None if row.loses_data else self.value
        if name == "freeze":
            self.pauses.add((fault, master))
        elif name == "restart_node":
            self.pauses = {each for each in self.pauses if each[1] != master}
        elif name == "latency":
            self.delays |= {(fault, node): arguments["seconds"] / 2 for node in self.lab.nodes}
        elif name == "partition":
            self.cuts |= {(fault, link) for link in self.links_of(arguments["side"], master)}
        else:  # the model predicts those four, and only checks that the others' effects end
            for each in self.lab._injector.ledger.effects:
                if each.holder == fault.number > 0:
                    self.hold(fault, each)

    def hold(self, fault, effect):
        if effect.kind == "cut":
            self.cuts.add((fault, frozenset(effect.hosts)))
        elif effect.kind == "pause":
            self.pauses.add((fault, effect.hosts[0]))
        elif effect.kind == "delay":
            key = (fault, effect.hosts[1])
            self.delays[key] = self.delays.get(key, 0) + effect.seconds

    def links_of(self, side, master):
        if side == "client":
            return [frozenset(["client", node]) for node in self.lab.nodes]
        if side == "master":
            others = set(self.lab.nodes) - {master} - self.removed
        else:  # a dead replica may or may not be known, so the lab says which ones there are
            others = {b for a, b in self.lab.cuts if a == master and b.startswith("redis")}
            others &= set(self.lab.roles.replicas_of(master))
        return [frozenset([master, other]) for other in others]

    def end(self):
        if self.open:
            fault = self.open.pop(self.random.randrange(len(self.open)))
            fault.close()
            self.release(lambda holder: holder is fault)

    def heal(self):
        self.faults.heal()
        self.release(lambda _: True)
        self.open, self.outages = [], 0
        assert {name for name in self.lab.nodes if self.lab.backend.state(name) != "running"} == (
            self.removed
        ), self.steps
        for name in self.servers():
            assert self.setting(name, "maxmemory") == "0", self.steps
            assert self.setting(name, "maxmemory-policy") == self.policy, self.steps
        masters = [name for name in self.servers() if "role:master" in self.cli("INFO", name)]
        assert sorted(self.faults.masters()) == sorted(masters), self.steps
        if self.value is not None and len(masters) < len(self.servers()):
            assert self.value in [self.cli("--raw GET key", name) for name in masters], self.steps
        self.write()

    # -- lab.* --

    def pick(self):
        return self.random.choice(self.servers() or [None])

    def cut(self):
        if node := self.pick():
            self.lab.cut("client", node)
            self.cuts.add((USER, frozenset(["client", node])))

    def delay(self):
        if node := self.pick():
            self.lab.delay("client", node, 0.1)
            self.delays[USER, node] = 0.1

    def heal_links(self):
        self.lab.heal()
        self.cuts, self.delays = set(), {}

    def pause(self):
        if node := self.random.choice([*self.servers(), *self.servers("paused"), None]):
            self.lab.pause(node)
            self.pauses.add((USER, node))
            self.outages += 1

    def resume(self):
        for node in self.servers("paused")[:1]:
            self.lab.resume(node)
            self.pauses = {each for each in self.pauses if each[1] != node}

    def kill(self):
        if node := self.random.choice([*self.servers(), None]):
            self.value = None if self.outages else self.value  # it may have had the last copy
            self.lab.kill(node)
            self.outages += 1

    def promote(self):
        """Fail over by hand, and write a key that only the new master has."""
        if isinstance(self.lab, ReplicationLab) and self.is_healthy() and len(self.servers()) > 1:
            [old] = self.faults.masters()
            new = next(name for name in self.servers() if name != old)
            self.lab.kill(old)
            self.lab.promote(new)
            assert self.faults.masters() == [new]
            self.outages += 1
            self.write()

    def configure(self):
        if hasattr(self.lab, "configure") and not self.outages:
            self.policy = self.random.choice(["volatile-lru", "volatile-ttl"])
            assert not self.lab.configure({"maxmemory-policy": self.policy})

    def remove(self):
        spare = [name for name in self.servers() if name not in self.faults.masters()]
        if self.is_healthy() and not self.removed and len(spare) == 2:
            self.lab.remove(spare[0])
            self.removed.add(spare[0])
            self.heal()

    # -- commands, all of which a scenario records --

    def cli(self, line, node):
        return self.lab.cli(line, node)

    def setting(self, node, name):
        return self.cli(f"--raw CONFIG GET {name}", node).split()[1]

    def write(self):
        self.value = f"step-{len(self.steps)}"
        replies = [self.cli(f"SET key {self.value}", name) for name in self.faults.masters()]
        assert "OK" in replies, (replies, self.steps)
        self.lab.run_for(0.05)


def arguments_of(topology):
    spare = {"replicas": 2} if topology in {"replication", "sentinel"} else {}
    sizes = {"sentinel": {"sentinels": 3}, "stack": {"shards": 1}, "ring": {"shards": 2}}
    return with_defaults(topology, spare | sizes.get(topology, {}))


def outcome(lab):
    events = [(each.node, each.kind, each.detail) for each in lab.journal.events]
    return events, [round(each.time, 1) for each in lab.journal.events], lab.faults.active


@pytest.mark.parametrize(("topology", "seed"), sweep(product(TOPOLOGIES, range(30)), ALWAYS))
def test_heal_undoes_exactly_the_faults_and_a_replay_equals_the_run(topology, seed):
    with TOPOLOGIES[topology].lab_class("sim", seed=seed, **arguments_of(topology)) as lab:
        machine = Machine(lab, seed)
        machine.run()
        machine.inject()
        if topology == "caches":  # it has no scenarios
            return
        with Scenario.from_json(lab.scenario().to_json()).play() as replay:
            (events, times, active), expected = outcome(replay), outcome(lab)
            assert (events, active) == (expected[0], expected[2]), machine.steps
            assert times == pytest.approx(expected[1], abs=0.11), machine.steps


@pytest.mark.integration
@pytest.mark.parametrize(
    ("topology", "seed"), sweep(product(TOPOLOGIES, range(3)), [("replication", 0)])
)
def test_the_url_leads_to_the_real_master(topology, seed):
    with Deployment(topology, **arguments_of(topology)) as deployment:

        class WithUrl(Machine):
            def write(self):
                super().write()
                kind = redis.RedisCluster if topology == "cluster" else redis.Redis
                options = CLIENT_OPTIONS if topology in {"ring", "stack"} else {}
                with kind(*deployment.endpoint.address, **options) as client:
                    assert client.set("through-the-url", self.value)
                replies = [self.cli("--raw GET through-the-url", x) for x in self.faults.masters()]
                assert self.value in replies, self.steps

        WithUrl(deployment.lab, seed).run()
