"""Execute a fault schedule: run the clients, inject each fault on time, check at every step.

After the last fault, everything is repaired (links healed, nodes started, clocks corrected), and
the lab must recover within the setup's `settle_seconds`. Finally, each lost acknowledged write is
reported with its cause; a loss without a known cause is a failure (`losses.py`). The specifics for
each lab are in `sentinelrun.py`, `clusterrun.py` and `stackrun.py`.
"""

import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Awaitable, Callable
from dataclasses import asdict, dataclass
from typing import Any, cast

from redislab.chaos.checks import Failure
from redislab.chaos.clients import Reader
from redislab.chaos.monitor import Monitor
from redislab.chaos.probe import Probe
from redislab.chaos.schedule import REPL_TIMEOUT_S, Action, ClusterSetup, Schedule, Setup
from redislab.labs.cluster.lab import ClusterLab
from redislab.labs.core.lost_writes import LostWrite, MasterTerm
from redislab.labs.core.writer import Write
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.stack.lab import StackLab
from redislab.worlds.base import WorldError
from redislab.worlds.sim.world import SimWorld

# The interval between checks, in virtual and in real seconds.
STEP_SECONDS = {"sim": 0.1}
STEP_SECONDS_REAL = 0.25
# The interval between checks for recovery after the last fault.
SETTLE_STEP_SECONDS = 1.0
# The journal size for a run whose journal is not kept.
_MESSAGES_KEPT = 10_000

SERVER_CONFIG = {
    "save": "",
    "appendonly": "yes",
    "appendfsync": "everysec",
    "repl-timeout": str(REPL_TIMEOUT_S),
    "repl-ping-replica-period": "1",
}


def plural(number: int, noun: str) -> str:
    """Return "1 fault" or "2 faults"."""
    return f"{number} {noun}{'' if number == 1 else 's'}"


@dataclass(frozen=True, slots=True)
class Report:
    """The result of running a schedule.

    Attributes:
        schedule: The schedule that was run.
        world: The world that it ran in.
        failures: The violated invariants.
        notes: Occurrences of flaws that the real program is known to have.
        lost: The lost acknowledged writes, with their causes.
        writes, acknowledged: The number of writes, and how many of them were acknowledged.
        reads: The number of answered reads.
        failovers: The number of elections won.
        reigns: The master history: which node became a master, and when.
        settled_s: Seconds from the last fault until recovery; None if the lab never recovered.
        settle_max_s: The time limit for the recovery, in seconds.
        virtual_s, wall_s: The duration on the lab's clock and on the wall clock.
    """

    schedule: Schedule
    world: str
    failures: tuple[Failure, ...]
    notes: tuple[Failure, ...]
    lost: tuple[LostWrite, ...]
    writes: int
    acknowledged: int
    reads: int
    failovers: int
    reigns: tuple[MasterTerm, ...]
    settled_s: float | None
    settle_max_s: float
    virtual_s: float
    wall_s: float

    @property
    def is_good(self) -> bool:
        """Whether nothing failed."""
        return not self.failures

    def lost_by(self, reason: str) -> int:
        """Return the number of writes that were lost for one reason."""
        return sum(each.reason == reason for each in self.lost)

    def line(self) -> str:
        """Return a one-line summary of the report."""
        lost = [
            f"{count} {reason}"
            for reason in dict.fromkeys(each.reason for each in self.lost)
            if (count := self.lost_by(reason))
        ]
        settled = (
            "did not recover" if self.settled_s is None else f"recovered in {self.settled_s:.1f} s"
        )
        return (
            f"seed {self.schedule.seed}: {'ok' if self.is_good else 'FAILED'},"
            f" {plural(self.schedule.faults, 'fault')}, {plural(self.failovers, 'failover')},"
            f" {self.acknowledged} of {plural(self.writes, 'write')} acknowledged,"
            f" lost {', '.join(lost) or 'none'}; {settled}"
            f" ({self.wall_s:.1f} s wall time)"
        )

    def to_dict(self) -> dict[str, Any]:
        """Return the report as plain data for JSON."""
        return asdict(self)


class Run(ABC):
    """The execution of one schedule in one world.

    Args:
        schedule: The schedule to run.
        world: The world to run it in.
        keep_journal: Whether to keep all messages for later inspection (`sim`).
        options: Further arguments for the lab.

    Attributes:
        lab: The lab, which runs until `close`.
        failures: The violations so far.
        notes: Occurrences of known flaws.
        writers, readers: The clients.
    """

    lab: SentinelLab | ClusterLab | StackLab
    _step_seconds_real = STEP_SECONDS_REAL
    _journal_bytes_max: int | None = None

    def __init__(
        self, schedule: Schedule, world: str = "sim", *, keep_journal: bool = False, **options: Any
    ) -> None:
        self.schedule = schedule.for_world(world)
        self.failures: list[Failure] = []
        self.notes: list[Failure] = []
        self._began = time.perf_counter()
        self._world = world
        setup = schedule.setup
        if world == "sim":
            options.setdefault("messages_max", None if keep_journal else _MESSAGES_KEPT)
            options.setdefault("bytes_max", self._journal_bytes_max)
        self._make_lab(options)
        self._monitor = self._make_monitor() if world == "sim" else None
        self._due: deque[Action] = deque()
        self._begun = 0.0
        self._on_action: Callable[[Action], object] = lambda _action: None
        self._drifted: dict[str, None] = {}
        self._step = STEP_SECONDS.get(world, self._step_seconds_real)
        self.writers: list[Any] = []
        self.readers: list[Reader] = []
        self._start_clients()
        self._probes = start_probes(self._monitor, setup)

    # -- lab-specific hooks ----------------------------------------------------------------------

    @abstractmethod
    def _make_lab(self, options: dict[str, Any]) -> None:
        """Create the lab and the state that its checks need."""

    def _make_monitor(self) -> Monitor:
        """Start watching the servers of a lab in `sim`."""
        return Monitor(self.lab, self.failures)

    @abstractmethod
    def _start_clients(self) -> None:
        """Start the clients, and add them to `writers` and `readers`."""

    def _acknowledgments(self) -> list[bool]:
        """Return, for each write that was sent, whether it was acknowledged."""
        return [write.acknowledged for writer in self.writers for write in writer.writes]

    @property
    def _settle_seconds(self) -> float:
        """The time limit for recovery after the last fault."""
        return self.schedule.setup.settle_seconds

    @abstractmethod
    def _check_nodes(self) -> None:
        """Check the current state of the nodes."""

    @abstractmethod
    def _recovery_problem(self, since: float) -> str:
        """Return why the lab has not recovered since the faults ended, or "" if it has."""

    @abstractmethod
    def _lost_writes(self) -> list[LostWrite]:
        """Return the lost acknowledged writes, recording a failure for each unexplained one."""

    @abstractmethod
    def _check_replicas(self) -> None:
        """Check, after writes have stopped, that every replica has its master's data."""

    @abstractmethod
    def _master_history(self) -> tuple[MasterTerm, ...]:
        """Return which node became a master, and when."""

    @property
    @abstractmethod
    def _failovers(self) -> int:
        """The number of elections won."""

    # -- the run ---------------------------------------------------------------------------------

    def close(self) -> None:
        """Close the lab."""
        self.lab.close()

    def run(self, on_action: Callable[[Action], object] = lambda _action: None) -> Report:
        """Run the schedule, wait for the recovery, and return the report.

        Args:
            on_action: Called with each action before it is applied.
        """
        begun = self.lab.now
        self._begun, self._on_action = begun, on_action
        self._due.extend(self.schedule.actions)
        while self._due:
            self._run_until(begun + self._due[0].at)
            self._act_next()
        self._run_until(begun + self.schedule.seconds)
        settled = self._settle()
        for client in (*self.writers, *self.readers, *self._probes):
            client.stop()
        lost = self._lost_writes() if settled is not None else []
        if settled is not None:
            self._check_replicas()
        for reader in self.readers:
            for key, value in reader.wrong:
                self._fail(f"a read of {key} returned the wrong value {value}")
        acknowledgments = self._acknowledgments()
        return Report(
            self.schedule,
            self._world,
            tuple(self.failures),
            tuple(self.notes),
            tuple(lost),
            len(acknowledgments),
            sum(acknowledgments),
            sum(reader.reads for reader in self.readers),
            self._failovers,
            self._master_history(),
            settled,
            self._settle_seconds,
            self.lab.now - begun,
            time.perf_counter() - self._began,
        )

    def _start_writers_and_readers(
        self, make_read_client: Callable[[str], tuple[Any, Callable[[str], Awaitable[Any]]]]
    ) -> None:
        """Start a writer on each client host, and a reader of its keys.

        Args:
            make_read_client: Returns an asyncio client on a host, and the function that reads a
                key with it.
        """
        setup = self.schedule.setup
        self.writers = [self.lab.writer(rate=setup.write_rate, at=host) for host in setup.clients]
        self.readers = [
            Reader(self.lab, *make_read_client(host), writer, rate=setup.read_rate, at=host)
            for writer, host in zip(self.writers, setup.clients, strict=True)
        ]

    def _run_until(self, moment: float) -> None:
        lab = self.lab
        while lab.now < moment:
            lab.run_for(min(self._step, moment - lab.now))
            self._check()

    def _check(self) -> None:
        """Check the invariants of the nodes, and those of the monitor if there is one."""
        self._check_nodes()
        if self._monitor is not None:
            self._monitor.check_nodes()

    def _act_next(self) -> None:
        """Report and apply the next action of the schedule."""
        action = self._due.popleft()
        self._on_action(action)
        self._act(action)

    def _act(self, action: Action) -> None:
        """Apply a fault or a repair to the lab, then check the invariants."""
        if action.do == "drift":
            self._drifted[action.a] = None
        elif action.do == "power_off" and self._monitor is not None:
            self._monitor.key_checker.power_off(action.a)
        try:
            action.apply(self.lab)
        except WorldError as failure:
            self._fail(f"{action.code()}: {failure}")
        self._check()

    def _settle(self) -> float | None:
        """Repair all faults and wait for recovery; return the seconds taken, or None on timeout."""
        lab = self.lab
        lab.heal()
        for name in self._drifted:
            Action(0.0, "drift", name).apply(lab)
        for name in lab.nodes:
            state = lab.backend.state(name)
            if state == "paused":
                lab.resume(name)
            elif state != "running":
                self._act(Action(0.0, "restart", name))
        began, longest = lab.now, self._settle_seconds
        problem = ""
        while lab.now - began <= longest:
            self._run_until(lab.now + SETTLE_STEP_SECONDS)
            problem = self._recovery_problem(began)
            if not problem:
                return float(lab.now - began)
        self._fail(f"{longest:g} s after the last fault, {problem}")
        return None

    def _stalled_writer(self, since: float) -> str:
        """Describe a client that has not resumed writing after `since`; "" if all have."""
        for writer in self.writers:
            if not any(each.acknowledged and each.sent > since for each in writer.writes[-5:]):
                return f"{writer.name} has not resumed writing: {writer.writes[-1].error}"
        return ""

    def _explain(self, write: Write) -> LostWrite:
        """Explain a lost write in `sim`, from the record of its copies."""
        assert self._monitor is not None, "the world is sim"
        assert write.ended is not None, "the write was acknowledged"
        return self._monitor.evidence.explain(write.key, write.ended, write.node)

    def _node(self, name: str) -> Any:
        """Return the node object in `sim`, or None while it is not running."""
        return cast("SimWorld", self.lab.backend).running(name)

    def _fail(self, message: str) -> None:
        """Record a failure at the lab's current time."""
        self.failures.append(Failure(self.lab.now, message))


def start_probes(monitor: Monitor | None, setup: Setup | ClusterSetup) -> list[Probe]:
    """Start the client that checks WAIT, if the setup asks for it and the world is `sim`."""
    if monitor is None or setup.probe_rate <= 0:
        return []
    return [Probe(monitor, rate=setup.probe_rate, replicas=setup.replicas)]
