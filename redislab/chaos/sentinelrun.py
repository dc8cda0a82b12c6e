"""Run a fault schedule on a Sentinel lab, then check its recovery and explain lost writes.

After the faults, every Sentinel must name the same master, every other server must follow it, and
clients must be able to write again.
"""

from collections.abc import Awaitable, Callable
from typing import Any, cast

import redis

from redislab.chaos.checks import SentinelChecks
from redislab.chaos.observations import query_sentinels
from redislab.chaos.run import SERVER_CONFIG, SETTLE_STEP_SECONDS, Run
from redislab.chaos.schedule import REPL_TIMEOUT_S, Action, Setup
from redislab.chaos.sentinelmonitor import SentinelMonitor
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.lost_writes import LostWrite, MasterTerm, explain_loss
from redislab.labs.core.writer import mget_in_batches
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.snapshot import SentinelSnapshot
from redislab.worlds.base import OBSERVER


class SentinelRun(Run):
    """The execution of a schedule on a `SentinelLab`."""

    lab: SentinelLab

    def _make_lab(self, options: dict[str, Any]) -> None:
        schedule, setup = self.schedule, self.schedule.setup
        assert isinstance(setup, Setup), "the schedule is for a Sentinel lab"
        self.checks = SentinelChecks()
        self.failures, self.notes = self.checks.failures, self.checks.notes
        self.lab = SentinelLab(
            replicas=setup.replicas,
            sentinels=setup.sentinels,
            quorum=setup.quorum,
            down_after_ms=setup.down_after_ms,
            failover_timeout_ms=setup.failover_timeout_ms,
            parallel_syncs=setup.parallel_syncs,
            world=cast("WorldName", self._world),
            seed=schedule.seed,
            config=SERVER_CONFIG,
            **options,
        )
        self._sentinels = [handle.name for handle in self.lab.sentinels]
        self._lines: dict[str, int] = {}
        self._sentinel_monitor: SentinelMonitor | None = None
        if self._world == "sim":
            checks = {self.lab.service: self.checks}
            self._sentinel_monitor = SentinelMonitor(self.lab, setup, checks, self.failures)

    def _start_clients(self) -> None:
        self._start_writers_and_readers(self._make_read_client)

    def _make_read_client(self, host: str) -> tuple[Any, Callable[[str], Awaitable[Any]]]:
        client: Any = self.lab.async_client(at=host, decode_responses=True)
        return client, client.get

    @property
    def _failovers(self) -> int:
        """The number of elections won."""
        return len(self.checks.leaders)

    def _master_history(self) -> tuple[MasterTerm, ...]:
        return tuple(self.lab.master_history())

    def _check_nodes(self) -> None:
        if self._sentinel_monitor is not None:
            self._sentinel_monitor.check_nodes()
            return
        self._read_logs()
        self.checks.check_states(self.lab.now, query_sentinels(self.lab))

    def _act(self, action: Action) -> None:
        """Apply an action, first notifying the checks if it ends a node's process."""
        if action.do in {"kill", "power_off", "restart"}:
            self.checks.on_exit(action.a)
        super()._act(action)

    def _read_logs(self) -> None:
        """Pass the Sentinels' new log lines to the invariant checks."""
        for name in self._sentinels:
            fresh = self.lab.backend.log_lines(name, self._lines.get(name, 0))
            self._lines[name] = self._lines.get(name, 0) + len(fresh)
            for line in fresh:
                self.checks.on_log_line(name, line)

    # -- final checks ----------------------------------------------------------------------------

    def _recovery_problem(self, since: float) -> str:
        now = self.lab.snapshot()
        if not now.settled:
            return f"the lab has not recovered: {_summary(now)}"
        # A link to a master that has restarted looks up until the replica notices.
        if len({each.info.get("master_replid") for each in now.nodes}) > 1:
            return "a replica is not in its master's replication history"
        return self._stalled_writer(since)

    def _lost_writes(self) -> list[LostWrite]:
        terms = self.lab.master_history()
        found: list[LostWrite] = []
        try:
            for writer in self.writers:
                found += [
                    self._explain(write) if self._world == "sim" else explain_loss(write, terms)
                    for write in writer.missing()
                ]
        except redis.RedisError as failure:
            self._fail(f"the master does not respond after recovery: {failure}")
        for each in found:
            if each.reason == "unexplained":
                self._fail(str(each))
        return found

    def _check_replicas(self) -> None:
        """Check, after writes have stopped, that every replica has its master's data."""
        keys = [write.key for writer in self.writers for write in writer.writes]
        values_by_node: dict[str, list[Any]] = {}
        try:
            self.lab.wait_until(_is_in_sync, REPL_TIMEOUT_S, every=SETTLE_STEP_SECONDS)
            for node in self.lab.servers:
                values_by_node[node.name] = mget_in_batches(
                    self.lab.client(node, at=OBSERVER), keys
                )
        except TimeoutError:
            now = self.lab.snapshot()
            lags = ", ".join(f"{each.name} {each.behind}" for each in now.followers)
            self._fail(f"replicas do not catch up (bytes behind: {lags}); {_summary(now)}")
            return
        except redis.RedisError as failure:
            self._fail(f"the data cannot be compared: {failure}")
            return
        master = self.lab.master.name
        for name, values in values_by_node.items():
            mismatches = sum(a != b for a, b in zip(values, values_by_node[master], strict=True))
            if mismatches:
                self._fail(f"{name} differs from its master {master} in {mismatches} keys")


def _is_in_sync(now: SentinelSnapshot) -> bool:
    """Whether every replica has read all that its master has written."""
    return now.settled and all(each.behind == 0 for each in now.followers)


def _summary(now: Any) -> str:
    """Return a one-line summary of the Sentinels, servers and replicas, for a failure message."""
    sentinels = ", ".join(
        f"{each.name}: {each.master or 'no answer'} {'/'.join(each.flags)}"
        f"{' tilt' if each.tilt else ''} {each.others}+{each.replicas} {each.failover}".rstrip()
        for each in now.sentinels
    )
    servers = ", ".join(
        f"{each.name}: {each.role or each.state}" for each in now.nodes if each.role != "slave"
    )
    followers = ", ".join(f"{each.name} -> {each.master} {each.link}" for each in now.followers)
    return f"{sentinels}; {servers}; {followers}"
