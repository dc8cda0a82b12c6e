"""The faults that clients go through: the table's cases, and seeded random schedules.

A schedule is a text such as "sentinel: SWITCHOVER; 1; LATENCY 1500; 9; HEAL". After the deployment
come commands for the control port, and seconds to wait. `NO-FAILOVER` lengthens the servers'
timeouts, so that a stall stays a stall. Clients are judged from the end of the last `HEAL`, or
without one, from when there is a new master.
"""

from dataclasses import dataclass
from random import Random

DEPLOYMENTS = ("sentinel", "cluster", "url")
NO_FAILOVER = "NO-FAILOVER"
SEEDS = range(12)

# The first stall is just longer than the recommended timeouts, and the second than most defaults.
_STALLS = f"{NO_FAILOVER}; FREEZE; 1.6; HEAL; 2; FREEZE; 6; HEAL"
CASES = {
    "sentinel-kill": "sentinel: CRASH",
    "sentinel-hang": "sentinel: FREEZE",
    "sentinel-hang-both": "sentinel: FREEZE sentinel-1; FREEZE",
    "sentinel-stall": f"sentinel: {_STALLS}",
    "sentinel-switchover": "sentinel: SWITCHOVER",
    "sentinel-forced": "sentinel: FORCE-FAILOVER",
    "cluster-kill": "cluster: CRASH",
    "cluster-hang": "cluster: FREEZE",
    "cluster-stall": f"cluster: {_STALLS}",
    "cluster-switchover": "cluster: SWITCHOVER",
    "url-stall": f"url: {_STALLS}",
    "url-switchover": "url: SWITCHOVER",
    "url-lost-reply": "url: LOSE-REPLY",
}

# Besides single commands, a program's callers can send only these, in the cases below.
BATCHES = ("pipelines", "transactions")
BATCH_CASES = ("cluster-stall", "cluster-kill")

# A client that learns of a failover only from an event can miss it in these.
MISSED_FAILOVERS = (
    "sentinel: SWITCHOVER; 1; LATENCY 1500; 9; HEAL",
    "sentinel: PARTITION-SENTINELS; 3; SWITCHOVER; 3; HEAL",
)

# A schedule has at most one of each group. A planned change needs a working master, so it comes
# before an outage.
_CHANGES = {
    "sentinel": ("SWITCHOVER", "FORCE-FAILOVER"),
    "cluster": ("SWITCHOVER", "RESHARD"),
    "url": ("SWITCHOVER", "FORCE-FAILOVER"),
}
_OUTAGES = ("FREEZE", "FREEZE", "CRASH", "RESTART-NODE", "PARTITION master")
_NETWORK = ("LATENCY 300", "LATENCY 1200", "LATENCY 1500", "PARTITION")
_SENTINELS = ("PARTITION-SENTINELS", "FREEZE sentinel-1")
_BRIEF = {"SWITCHOVER", "RESTART-NODE"}  # the next fault has to come soon to overlap
_SECONDS = (0.3, 1, 1.6, 3, 5, 9)


@dataclass(frozen=True)
class Schedule:
    """A deployment, as the programs call it, and the steps: commands, and seconds to wait."""

    deployment: str
    steps: tuple[str | float, ...]

    @classmethod
    def parse(cls, text: str) -> Schedule:
        """Read a schedule, or the name of a case. Raises ValueError for anything else."""
        deployment, _, rest = CASES.get(text, text).partition(":")
        words = [each.strip() for each in rest.split(";") if each.strip()]
        if deployment.strip().lower() not in DEPLOYMENTS or not words:
            raise ValueError(
                f"expected a schedule such as 'cluster: FREEZE; 1.6; HEAL', for one of"
                f" {', '.join(DEPLOYMENTS)}, not {text!r}"
            )
        return cls(deployment.strip().lower(), tuple(map(_step, words)))

    @property
    def heals(self) -> bool:
        """Whether its faults end."""
        return self.steps[-1] == "HEAL"

    def __str__(self) -> str:
        steps = (each if isinstance(each, str) else f"{each:g}" for each in self.steps)
        return f"{self.deployment}: {'; '.join(steps)}"


def random_schedule(seed: int) -> Schedule:
    """Return two or three faults that overlap, and then end. Seeds take turns among deployments."""
    random, deployment = Random(seed), DEPLOYMENTS[seed % len(DEPLOYMENTS)]
    groups = [_CHANGES[deployment], _OUTAGES, _NETWORK, *[_SENTINELS] * (deployment == "sentinel")]
    chosen = random.sample(groups, random.choice((2, 3)))
    if _OUTAGES in chosen and _CHANGES[deployment] in chosen:
        first, second = sorted(map(chosen.index, (_OUTAGES, _CHANGES[deployment])))
        chosen[first], chosen[second] = _CHANGES[deployment], _OUTAGES
    steps: list[str | float] = [NO_FAILOVER] if random.random() < 1 / 3 else []
    for group in chosen:
        fault = random.choice(group)
        steps += [fault, random.choice(_SECONDS[:3] if fault in _BRIEF else _SECONDS)]
    return Schedule(deployment, (*steps, "HEAL"))


def published_schedules() -> list[str]:
    """Return the schedules that the recommended settings have to pass."""
    return [*(str(random_schedule(seed)) for seed in SEEDS), *MISSED_FAILOVERS]


def _step(text: str) -> str | float:
    if text.replace(".", "", 1).isdecimal():
        return float(text)
    command, *arguments = text.split()
    return " ".join([command.upper(), *arguments])
