"""Generate a fault schedule from a seed: random incidents, each with faults and their repair.

Generation does not depend on what happens in a run, so a schedule is the same in every world.
"""

from collections.abc import Callable
from dataclasses import replace
from itertools import combinations
from random import Random

from redislab.chaos.schedule import Action, ActionName, ClusterSetup, Schedule, Setup
from redislab.cluster.slots import key_slot
from redislab.worlds.base import BOTH

# The mean time between the starts of two incidents, in seconds.
GAP_SECONDS = 10.0
# The minimum and maximum duration of an incident, sampled log-uniformly.
SPAN_SECONDS = (0.5, 60.0)
DELAY_SECONDS_MAX = 1.5
DRIFT_MAX = 0.05  # 5%; a cheap crystal is a thousand times better
JUMP_SECONDS_MAX = 60.0


SLOTS_MOVED_MAX = 40
# The writes per second of the client that checks WAIT (`probe.py`).
PROBE_RATE = 1.0
MIGRATE_TIMEOUT_SECONDS = 2.0


def generate_schedule(seed: int, seconds: float, lab: str = "sentinel") -> Schedule:
    """Generate the schedule for a seed.

    Args:
        seed: The random seed, which determines the whole schedule.
        seconds: The length of the schedule.
        lab: The kind of lab, one of `redislab.chaos.schedule.LABS`.
    """
    generator = _make_generator(seed, seconds, lab)
    return Schedule(seed, seconds, generator.setup, tuple(generator.generate()))


def incidents(seed: int, seconds: float, lab: str = "sentinel") -> list[tuple[float, str]]:
    """Return the start time and kind, such as "lone_master", of each incident of a seed."""
    generator = _make_generator(seed, seconds, lab)
    generator.generate()
    return generator.incidents


def _make_generator(seed: int, seconds: float, lab: str) -> _IncidentGenerator:
    if lab == "cluster":
        random = Random(f"schedule/{lab}/{seed}")
        return _IncidentGenerator(random, random_cluster_setup(random), seconds)
    random = Random(f"schedule/{seed}")
    setup = random_setup(random)
    if lab == "stack":
        setup = replace(setup, lab=lab, shards=random.choice((1, 2, 3)), proxies=2)
    return _IncidentGenerator(random, setup, seconds)


def random_setup(random: Random) -> Setup:
    """Return a random Sentinel setup, usually two replicas and three Sentinels; short timeouts."""
    sentinels = random.choice((3, 3, 3, 5))
    return Setup(
        replicas=random.choice((1, 2, 2, 2, 3)),
        sentinels=sentinels,
        quorum=random.choice((sentinels // 2 + 1,) * 4 + (1, sentinels)),
        down_after_ms=random.choice((1_000, 2_000, 5_000)),
        failover_timeout_ms=random.choice((6_000, 10_000, 20_000)),
        parallel_syncs=random.choice((1, 1, 2)),
        probe_rate=PROBE_RATE,
    )


def random_cluster_setup(random: Random) -> ClusterSetup:
    """Return a random cluster setup, usually three masters with a replica each; short timeout."""
    return ClusterSetup(
        masters=random.choice((3, 3, 3, 4, 5)),
        replicas=random.choice((1, 1, 2)),
        node_timeout_ms=random.choice((1_000, 2_000, 5_000)),
        probe_rate=PROBE_RATE,
    )


class _IncidentGenerator:
    """Generates the incidents of one schedule."""

    def __init__(self, random: Random, setup: Setup | ClusterSetup, seconds: float) -> None:
        self.random = random
        self.setup = setup
        self.seconds = seconds
        self.nodes = setup.nodes
        self.hosts = [*self.nodes, *setup.clients]
        self.actions: list[Action] = []
        self.incidents: list[tuple[float, str]] = []
        # The time until which each node is affected by a fault that would conflict with another
        # one.
        self._busy: dict[str, float] = {}

    def generate(self) -> list[Action]:
        """Generate all actions, in chronological order."""
        kinds: list[tuple[int, Callable[[float, float], None]]] = [
            (6, self._kill),
            (4, self._pause),
            (2, self._power_off),
            (4, self._cut),
            (3, self._isolate),
            (3, self._split),
            (2, self._slow),
            (2, self._swizzle),
            (1, self._drift),
            (1, self._jump),
        ]
        if self.setup.lab == "stack":  # the Sentinel lab already covers clock faults
            kinds = kinds[:-2]
        elif self.setup.lab == "cluster":
            kinds += [(12, self._reshard), (3, self._fail_over)]
            kinds += [(6, self._troubled_reshard), (2, self._rival_replicas)]
            kinds += [(2, self._lagging_handover)]
        if self.setup.sentinel_names:
            kinds += [(2, self._rival_sentinels)]
        kinds += [(3, self._lagging_failover), (3, self._lone_master)]
        weights = [weight for weight, _ in kinds]
        now = self.random.expovariate(1 / GAP_SECONDS)
        while now < self.seconds:
            _, incident = self.random.choices(kinds, weights)[0]
            self.incidents.append((now, incident.__name__.lstrip("_")))
            incident(now, min(self.seconds, now + self._random_duration()))
            now += self.random.expovariate(1 / GAP_SECONDS)
        return sorted(self.actions, key=lambda action: action.at)

    # -- nodes -----------------------------------------------------------------------------------

    def _kill(self, begin: float, end: float) -> None:
        """Kill a random node, and restart it at `end`."""
        self._take_down_random_node(begin, end, "kill", "restart")

    def _pause(self, begin: float, end: float) -> None:
        """Suspend a random node, and resume it at `end`."""
        self._take_down_random_node(begin, end, "pause", "resume")

    def _power_off(self, begin: float, end: float) -> None:
        """Cut a random node's power, and restart it at `end`."""
        self._take_down_random_node(begin, end, "power_off", "restart")

    def _take_down_random_node(
        self, begin: float, end: float, fault: ActionName, repair: ActionName
    ) -> None:
        """Take down a node that has no other fault, preferring servers."""
        share = self.random.random()
        pool = self.setup.sentinel_names if share >= 0.65 else self.setup.servers
        if isinstance(self.setup, Setup) and self.setup.proxy_names and share > 0.75:
            pool = self.setup.proxy_names
        pool = pool or self.setup.servers
        free = [name for name in pool if self._busy.get(name, 0.0) < begin]
        if free:
            name = self.random.choice(free)
            self._busy[name] = end
            self._add_action(begin, fault, name)
            self._add_action(end, repair, name)

    # -- links -----------------------------------------------------------------------------------

    def _cut(self, begin: float, end: float) -> None:
        """Cut one link, in one or both directions."""
        a, b = self.random.sample(self.hosts, 2)
        direction = self.random.choice((BOTH, "a->b", "b->a"))
        self.actions.append(Action(_round_to_ms(begin), "cut", a, b, direction))
        self._add_action(end, "heal", a, b)

    def _isolate(self, begin: float, end: float) -> None:
        """Cut every link of one node, sometimes in only one direction."""
        lone = self.random.choice(self.nodes)
        direction = self.random.choice((BOTH, BOTH, "a->b", "b->a"))
        for other in self.hosts:
            if other != lone:
                self.actions.append(Action(_round_to_ms(begin), "cut", lone, other, direction))
                self._add_action(end, "heal", lone, other)

    def _split(self, begin: float, end: float) -> None:
        """Partition all hosts into two groups."""
        hosts = self.random.sample(self.hosts, len(self.hosts))
        size = self.random.randint(1, len(hosts) - 1)
        for a in hosts[:size]:
            for b in hosts[size:]:
                self._add_action(begin, "cut", a, b)
                self._add_action(end, "heal", a, b)

    def _slow(self, begin: float, end: float) -> None:
        """Delay some links of one host."""
        lone = self.random.choice(self.hosts)
        others = [host for host in self.hosts if host != lone]
        for other in self.random.sample(others, self.random.randint(1, len(others))):
            seconds = _round_to_ms(self.random.uniform(0.01, DELAY_SECONDS_MAX))
            jitter = _round_to_ms(self.random.uniform(0.0, seconds))
            slow = Action(_round_to_ms(begin), "delay", lone, other, seconds=seconds, jitter=jitter)
            self.actions.append(slow)
            self._add_action(end, "heal", lone, other)

    def _swizzle(self, begin: float, end: float) -> None:
        """Cut several links in sequence, and heal them in a different order."""
        links = list(combinations(self.hosts, 2))
        chosen = self.random.sample(links, self.random.randint(3, min(10, len(links))))
        middle = (begin + end) / 2
        for a, b in chosen:
            self._add_action(self.random.uniform(begin, middle), "cut", a, b)
            self._add_action(self.random.uniform(middle, end), "heal", a, b)

    # -- clocks ----------------------------------------------------------------------------------

    def _drift(self, begin: float, end: float) -> None:
        """Make a random node's clock run fast or slow until `end`."""
        name = self.random.choice(self.nodes)
        rate = round(1 + self.random.uniform(-DRIFT_MAX, DRIFT_MAX), 4)
        self.actions.append(Action(_round_to_ms(begin), "drift", name, rate=rate))
        self._add_action(end, "drift", name)

    def _jump(self, begin: float, end: float) -> None:
        """Step a random node's clock forward or backward."""
        seconds = _round_to_ms(self.random.uniform(-JUMP_SECONDS_MAX, JUMP_SECONDS_MAX))
        name = self.random.choice(self.nodes)
        self.actions.append(Action(_round_to_ms(begin), "jump", name, seconds=seconds))

    # -- clusters --------------------------------------------------------------------------------

    def _reshard(self, begin: float, end: float) -> None:
        """Move some slots that clients have written to by then to a random node's shard."""
        self._move_slots(begin, self.random.choice(self.setup.servers))

    def _move_slots(self, at: float, name: str, **options: float) -> None:
        # Some of the keys are not written yet, so that clients run into open migrations.
        written = int((at + 2) * self.setup.write_rate) + 1
        slots = {
            key_slot(f"write-{1 + self.random.randrange(self.setup.writers)}:{number}".encode())
            for number in self.random.choices(
                range(written), k=self.random.randint(1, SLOTS_MOVED_MAX)
            )
        }
        all_options = {"slots": sorted(slots), **options}
        self.actions.append(Action(_round_to_ms(at), "reshard", name, options=all_options))

    def _fail_over(self, begin: float, end: float) -> None:
        """Request a manual failover on a random node, which works if it is a replica by then."""
        failover_mode = self.random.choice(("", "", "", "force"))
        options = {"how": failover_mode} if failover_mode else {}
        name = self.random.choice(self.setup.servers)
        self.actions.append(Action(_round_to_ms(begin), "failover", name, options=options))

    # -- races -----------------------------------------------------------------------------------
    # Independent faults rarely line up like this. Roles are guessed, because they change in a run.

    def _troubled_reshard(self, begin: float, end: float) -> None:
        """Migrate slots over slow links, and cut those links or take down a node midway."""
        target = self._shard()[0]
        others = [name for name in self.setup.servers if name != target]
        strikes = min(self.seconds, begin + self.random.uniform(0.0, 2.0))
        end = min(self.seconds, max(end, strikes + MIGRATE_TIMEOUT_SECONDS + 0.5))
        for other in others:
            self._delay(begin, end, target, other, self.random.uniform(0.05, 0.3))
        self._move_slots(begin, target, timeout=MIGRATE_TIMEOUT_SECONDS)
        if self.random.random() < 0.6:
            direction = self.random.choice((BOTH, "a->b", "b->a"))
            self.actions += [
                Action(_round_to_ms(strikes), "cut", target, b, direction) for b in others
            ]
        else:
            self._take_down(strikes, end, self.random.choice((target, self._shard()[0])))

    def _lagging_failover(self, begin: float, end: float) -> None:
        """Let one replica fall behind, then take down its master."""
        master, *replicas = self._shard()
        fails = min(self.seconds, begin + self.random.uniform(1.0, 4.0))
        end = self._after_failover(fails, end)
        for replica in self.random.sample(replicas, min(1, len(replicas))):
            self._add_action(begin, "cut", master, replica)
            self._add_action(end, "heal", master, replica)
        self._take_down(fails, end, master)

    def _lone_master(self, begin: float, end: float) -> None:
        """Cut a master and one client off from all others, until it has been replaced."""
        side = (self._shard()[0], self.random.choice(self.setup.clients))
        end = self._after_failover(begin, end)
        for a in side:
            for b in [host for host in self.hosts if host not in side]:
                self._add_action(begin, "cut", a, b)
                self._add_action(end, "heal", a, b)

    def _rival_sentinels(self, begin: float, end: float) -> None:
        """Take down a master while Sentinel links are slow, so that several become candidates."""
        end = self._after_failover(begin, end)
        for a, b in combinations(self.setup.sentinel_names, 2):
            self._delay(begin, end, a, b, self.random.uniform(0.05, 0.4))
        self._take_down(begin, end, self._shard()[0])

    def _rival_replicas(self, begin: float, end: float) -> None:
        """Make two replicas that cannot reach each other start elections at the same moment."""
        replicas = [name for group in self.setup.groups for name in group[1:]]
        a, b = self.random.sample(replicas, 2)
        self._add_action(begin, "cut", a, b)
        for name in (a, b):
            for master, *_ in self.setup.groups:
                self._delay(begin, end, name, master, self.random.uniform(0.1, 0.2))
        for name in (a, b):
            self.actions.append(
                Action(_round_to_ms(begin), "failover", name, options={"how": "force"})
            )
        self._add_action(end, "heal", a, b)

    def _lagging_handover(self, begin: float, end: float) -> None:
        """Ask for a manual failover while the replica's link to its master is slow."""
        master, replica, *_ = self._shard()
        failover_at = min(self.seconds, begin + 1.0)
        self._delay(begin, min(self.seconds, end + 3.0), master, replica, 0.4)
        self.actions.append(Action(_round_to_ms(failover_at), "failover", replica))

    def _shard(self) -> list[str]:
        """Return the servers of a random shard, starting with a guess at its master."""
        group = self.random.choice(self.setup.groups)
        return group if self.random.random() < 0.6 else self.random.sample(group, len(group))

    def _after_failover(self, begin: float, end: float) -> float:
        """Extend an incident so that a failover has the time to finish."""
        setup = self.setup
        timeout_ms = setup.down_after_ms if isinstance(setup, Setup) else setup.node_timeout_ms
        min_duration = 2 * timeout_ms / 1000 + self.random.uniform(2.0, 8.0)
        return min(self.seconds, max(end, begin + min_duration))

    def _take_down(self, begin: float, end: float, name: str) -> None:
        """Kill, power off or pause a node until `end`, unless it has a fault already."""
        fault_pairs: list[tuple[ActionName, ActionName]] = [
            ("kill", "restart"),
            ("power_off", "restart"),
        ]
        fault, repair = self.random.choice([*fault_pairs, ("pause", "resume")])
        if self._busy.get(name, 0.0) < begin:
            self._busy[name] = end
            self._add_action(begin, fault, name)
            self._add_action(end, repair, name)

    def _delay(self, begin: float, end: float, a: str, b: str, seconds: float) -> None:
        """Add latency and jitter to the link between two hosts until `end`."""
        seconds = _round_to_ms(seconds)
        self.actions.append(
            Action(_round_to_ms(begin), "delay", a, b, seconds=seconds, jitter=seconds)
        )
        self._add_action(end, "heal", a, b)

    # -- helpers ---------------------------------------------------------------------------------

    def _add_action(self, at: float, do: ActionName, a: str, b: str = "") -> None:
        self.actions.append(Action(_round_to_ms(at), do, a, b))

    def _random_duration(self) -> float:
        shortest, longest = SPAN_SECONDS
        span: float = shortest * (longest / shortest) ** self.random.random()
        return span


def _round_to_ms(seconds: float) -> float:
    return round(seconds, 3)
