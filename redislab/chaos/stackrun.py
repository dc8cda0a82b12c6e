"""Run a fault schedule on the full stack, with clients writing through the virtual IP.

After the last fault, everything is repaired and the stack must recover within a time limit: every
shard has one master that all Sentinels name and all proxies send to, one proxy holds the virtual
IP, and the clients write again. During the run, two proxies that can reach each other must not both
hold the virtual IP for long.

A client does not know which server acknowledged a write. In `sim`, the record of the key's copies
shows it (`losses.py`). In the other worlds, a lost write is explained if one of the servers that a
proxy sent it to was replaced.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from typing import Any, cast

import redis

from redislab.chaos.checks import Failure, SentinelChecks
from redislab.chaos.monitor import Monitor
from redislab.chaos.run import CONFIG, STEP_SECONDS, Report, start_probes
from redislab.chaos.schedule import Action, Schedule, Setup
from redislab.chaos.sentinelmonitor import SentinelMonitor
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.lost_writes import LostWrite, MasterTerm, explain_loss
from redislab.labs.core.writer import Write
from redislab.labs.proxy.load import Request
from redislab.labs.stack.lab import StackLab
from redislab.worlds.base import WorldError
from redislab.worlds.floating_ip import ARP_TIMEOUT_SECONDS

_STEP_SECONDS = 0.5
_SETTLE_STEP_SECONDS = 1.0
# Allows for delayed VRRP advertisements and for one that is lost.
_CLAIMED_SECONDS_MAX = 8.0
# A Sentinel retries its script after 30 s, then after 60 and 120 more.
_SCRIPT_SECONDS = 210.0


def stack_settle_seconds(setup: Setup) -> float:
    """Return the time limit for recovery after the last fault, in seconds."""
    return setup.settle_seconds + _SCRIPT_SECONDS + ARP_TIMEOUT_SECONDS


class StackRun:
    """The execution of one schedule on a `StackLab`; see `redislab.chaos.run.Run`.

    Args:
        schedule: The schedule to run.
        world: The world to run it in.
        keep_journal: Whether to keep all messages for later inspection (`sim`).
        options: Further arguments for the lab.

    Attributes:
        lab: The lab, which runs until `close`.
    """

    def __init__(
        self, schedule: Schedule, world: str = "sim", *, keep_journal: bool = False, **options: Any
    ) -> None:
        self.schedule = schedule.for_world(world)
        self.failures: list[Failure] = []
        self.notes: list[Failure] = []
        self._world = world
        self._began = time.perf_counter()
        self._claimed_since: float | None = None
        setup = schedule.setup
        assert isinstance(setup, Setup), "the schedule is for a stack"
        self._settle_seconds = stack_settle_seconds(setup)
        if world == "sim":
            options.setdefault("messages_max", None if keep_journal else 10_000)
        self.lab = StackLab(
            proxies=setup.proxies,
            shards=setup.shards,
            replicas=setup.replicas,
            sentinels=setup.sentinels,
            quorum=setup.quorum,
            down_after_ms=setup.down_after_ms,
            failover_timeout_ms=setup.failover_timeout_ms,
            garp_refresh_s=10,
            world=cast("WorldName", world),
            seed=schedule.seed,
            config=CONFIG,
            **options,
        )
        self._monitor: Monitor | None = None
        self._sentinel_monitor: SentinelMonitor | None = None
        if world == "sim":
            self._monitor = Monitor(self.lab, self.failures)
            checks = {shard: SentinelChecks(self.failures, self.notes) for shard in self.lab.shards}
            self._sentinel_monitor = SentinelMonitor(self.lab, setup, checks, self.failures)
        self.loads = [self.lab.load("set", rate=setup.write_rate, at=at) for at in setup.clients]
        self._probes = start_probes(self._monitor, setup)

    def close(self) -> None:
        """Close the lab."""
        self.lab.close()

    def run(self, on_action: Callable[[Action], object] = lambda _action: None) -> Report:
        """Run the schedule and return the report, calling `on_action` before each action."""
        lab, begun = self.lab, self.lab.now
        for action in self.schedule.actions:
            self._run_until(begun + action.at)
            on_action(action)
            if action.do == "power_off" and self._monitor is not None:
                self._monitor.key_checker.power_off(action.a)
            if action.do in {"kill", "power_off", "restart"} and self._sentinel_monitor is not None:
                self._sentinel_monitor.on_exit(action.a)
            try:
                action.apply(lab)
            except WorldError as failure:
                self._fail(f"{action.code()}: {failure}")
            self._check_nodes()
        self._run_until(begun + self.schedule.seconds)
        settled = self._settle()
        for load in self.loads:
            load.stop()
        for probe in self._probes:
            probe.stop()
        terms = {shard: lab.master_history(shard) for shard in lab.shards}
        lost = list(self._lost(terms)) if settled is not None else []
        requests = [request for load in self.loads for request in load.requests]
        return Report(
            self.schedule,
            self._world,
            tuple(self.failures),
            tuple(self.notes),
            tuple(lost),
            len(requests),
            sum(request.ok for request in requests),
            0,
            sum(event.kind == "+elected-leader" for event in lab.events),
            tuple(term for each in terms.values() for term in each),
            settled,
            self._settle_seconds,
            lab.now - begun,
            time.perf_counter() - self._began,
        )

    # -- internals -------------------------------------------------------------------------------

    def _run_until(self, moment: float) -> None:
        step = STEP_SECONDS.get(self._world, _STEP_SECONDS)
        while self.lab.now < moment:
            self.lab.run_for(min(step, moment - self.lab.now))
            self._check_address()
            self._check_nodes()

    def _check_nodes(self) -> None:
        for monitor in (self._sentinel_monitor, self._monitor):
            if monitor is not None:
                monitor.check_nodes()

    def _check_address(self) -> None:
        """Check that two proxies that can reach each other do not both hold the IP for long."""
        lab, holders = self.lab, self.lab.holders
        cuts = set(lab.cuts)
        claimed = any(
            (a, b) not in cuts and (b, a) not in cuts for a in holders for b in holders if a < b
        )
        if not claimed:
            self._claimed_since = None
        elif self._claimed_since is None:
            self._claimed_since = lab.now
        elif lab.now - self._claimed_since > _CLAIMED_SECONDS_MAX:
            self._fail(f"{' and '.join(holders)} hear each other, and both have the address")
            self._claimed_since = float("inf")

    def _settle(self) -> float | None:
        """Repair all faults and wait for recovery; return the seconds taken, or None on timeout."""
        lab = self.lab
        lab.heal()
        for name in lab.nodes:
            state = lab.backend.state(name)
            if state == "paused":
                lab.resume(name)
            elif state != "running":
                lab.restart(name)
                self._check_nodes()
        began, longest = lab.now, self._settle_seconds
        while lab.now - began <= longest:
            self._run_until(lab.now + _SETTLE_STEP_SECONDS)
            now = lab.snapshot()
            if now.settled and all(
                any(each.ok and each.sent > began for each in load.requests[-5:])
                for load in self.loads
            ):
                return lab.now - began
        unsettled = [each.name for each in now.shards if not each.settled]
        self._fail(
            f"{longest:g} s after the last fault not all is well:"
            f" shards {', '.join(unsettled) or 'ok'}, "
            f"address at {', '.join(now.holders) or 'nobody'}"
        )
        return None

    def _lost(self, terms: dict[str, list[MasterTerm]]) -> Iterator[LostWrite]:
        for load in self.loads:
            try:
                gone = load.lost()
            except redis.RedisError as failure:
                self._fail(f"a shard does not answer in the end: {failure}")
                continue
            for request in gone:
                lost = self._explain(request, terms[request.shard])
                if lost.reason == "unexplained":
                    self._fail(str(lost))
                yield lost

    def _explain(self, request: Request, terms: list[MasterTerm]) -> LostWrite:
        """Explain a lost write from the servers that may have received it."""
        assert request.ended is not None, "the write was acknowledged"
        if self._monitor is not None:
            return self._monitor.evidence.explain(request.key, request.ended)
        found = []
        for name in self.lab._targets(request.shard, request.sent, request.ended):
            write = Write(request.key, 0, request.sent, request.ended, acknowledged=True, node=name)
            found.append(explain_loss(write, terms))
        return next((each for each in found if each.reason != "unexplained"), found[0])

    def _fail(self, message: str) -> None:
        self.failures.append(Failure(self.lab.now, message))
