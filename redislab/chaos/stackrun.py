"""Run a fault schedule on a `StackLab` (proxies, shards, Sentinels) while clients write.

After the last fault, everything is repaired and the stack must recover within a time limit: every
shard has one master that all Sentinels name and all proxies send to, one proxy holds the virtual
IP, and the clients write again. During the run, two proxies that can reach each other must not both
hold the virtual IP for long.

A client does not know which server acknowledged a write. In `sim`, the record of the key's copies
shows it (`losses.py`). In the other worlds, a lost write is explained if one of the servers that a
proxy sent it to was replaced.
"""

from typing import Any, cast

import redis

from redislab.chaos.checks import SentinelChecks
from redislab.chaos.monitor import Monitor
from redislab.chaos.run import SERVER_CONFIG, Run
from redislab.chaos.schedule import Action, Setup
from redislab.chaos.sentinelmonitor import SentinelMonitor
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.lost_writes import LostWrite, MasterTerm, explain_proxied_loss
from redislab.labs.core.writer import Write
from redislab.labs.proxy.load import Load, Request
from redislab.labs.stack.lab import StackLab
from redislab.worlds.floating_ip import ARP_TIMEOUT_SECONDS
from redislab.worlds.sim.journal import BYTES_MAX

# Allows for delayed VRRP advertisements and for one that is lost.
_MAX_DUPLICATE_IP_SECONDS = 8.0
# A Sentinel retries its script after 30 s, then after 60 and 120 more.
_SCRIPT_RETRY_SECONDS = 210.0


def stack_settle_seconds(setup: Setup) -> float:
    """Return the time limit for recovery after the last fault, in seconds."""
    return setup.settle_seconds + _SCRIPT_RETRY_SECONDS + ARP_TIMEOUT_SECONDS


class StackRun(Run):
    """The execution of one schedule on a `StackLab`. Its writers are loads; it has no readers."""

    lab: StackLab
    writers: list[Load]
    _step_seconds_real = 0.5
    _journal_bytes_max = BYTES_MAX

    @property
    def loads(self) -> list[Load]:
        """The clients, which are also the `writers`."""
        return self.writers

    def _make_lab(self, options: dict[str, Any]) -> None:
        setup = self.schedule.setup
        assert isinstance(setup, Setup), "the schedule is for a stack"
        self._setup = setup
        self._claimed_since: float | None = None
        self._sentinel_monitor: SentinelMonitor | None = None
        self.lab = StackLab(
            proxies=setup.proxies,
            shards=setup.shards,
            replicas=setup.replicas,
            sentinels=setup.sentinels,
            quorum=setup.quorum,
            down_after_ms=setup.down_after_ms,
            failover_timeout_ms=setup.failover_timeout_ms,
            garp_refresh_s=10,
            world=cast("WorldName", self._world),
            seed=self.schedule.seed,
            config=SERVER_CONFIG,
            **options,
        )

    def _make_monitor(self) -> Monitor:
        monitor = super()._make_monitor()
        checks = {shard: SentinelChecks(self.failures, self.notes) for shard in self.lab.shards}
        self._sentinel_monitor = SentinelMonitor(self.lab, self._setup, checks, self.failures)
        return monitor

    def _start_clients(self) -> None:
        setup = self._setup
        self.writers = [self.lab.load("set", rate=setup.write_rate, at=at) for at in setup.clients]

    def _acknowledgments(self) -> list[bool]:
        return [request.ok for load in self.loads for request in load.requests]

    @property
    def _settle_seconds(self) -> float:
        return stack_settle_seconds(self._setup)

    @property
    def _failovers(self) -> int:
        """The number of elections won."""
        return sum(event.kind == "+elected-leader" for event in self.lab.events)

    def _master_history(self) -> tuple[MasterTerm, ...]:
        return tuple(term for shard in self.lab.shards for term in self.lab.master_history(shard))

    def _act(self, action: Action) -> None:
        """Apply an action, first notifying the Sentinel monitor if it ends a node's process."""
        if action.do in {"kill", "power_off", "restart"} and self._sentinel_monitor is not None:
            self._sentinel_monitor.on_exit(action.a)
        super()._act(action)

    def _check_nodes(self) -> None:
        self._check_address()
        if self._sentinel_monitor is not None:
            self._sentinel_monitor.check_nodes()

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
        elif lab.now - self._claimed_since > _MAX_DUPLICATE_IP_SECONDS:
            self._fail(f"{' and '.join(holders)} are connected, but both hold the address")
            self._claimed_since = float("inf")

    # -- final checks ----------------------------------------------------------------------------

    def _recovery_problem(self, since: float) -> str:
        now = self.lab.snapshot()
        if now.settled and all(
            any(each.ok and each.sent > since for each in load.requests[-5:]) for load in self.loads
        ):
            return ""
        unsettled = [each.name for each in now.shards if not each.settled]
        return (
            f"the lab has not recovered: shards {', '.join(unsettled) or 'ok'},"
            f" address held by {', '.join(now.holders) or 'no node'}"
        )

    def _lost_writes(self) -> list[LostWrite]:
        terms = {shard: self.lab.master_history(shard) for shard in self.lab.shards}
        found = []
        for load in self.loads:
            try:
                lost_requests = load.lost()
            except redis.RedisError as failure:
                self._fail(f"a shard does not respond after recovery: {failure}")
                continue
            for request in lost_requests:
                lost = self._explain_request(request, terms[request.shard])
                if lost.reason == "unexplained":
                    self._fail(str(lost))
                found.append(lost)
        return found

    def _check_replicas(self) -> None:
        """Do nothing: the Sentinel lab's run compares replicas with their master."""

    def _explain_request(self, request: Request, terms: list[MasterTerm]) -> LostWrite:
        """Explain a lost write from the servers that may have received it."""
        assert request.ended is not None, "the write was acknowledged"
        if self._monitor is not None:
            return self._monitor.evidence.explain(request.key, request.ended)
        write = Write(request.key, 0, request.sent, request.ended, acknowledged=True, node="")
        targets = self.lab.targets(request.shard, request.sent, request.ended)
        # No restarts: with the run's AOF, a write that a killed process loses is a violation.
        return explain_proxied_loss(write, targets, terms, ())
