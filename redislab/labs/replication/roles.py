"""The roles in a `ReplicationLab`, whose operator promotes a replica by hand."""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.labs.core.faults.roles import Roles
from redislab.worlds.base import NodeHandle

if TYPE_CHECKING:
    from redislab.labs.replication.lab import ReplicationLab, ReplicationSnapshot

_SWITCHOVER_TIMEOUT_MS = 10_000


class ReplicationRoles(Roles["ReplicationLab"]):
    """Remembers the roles that the operator has assigned, which the servers' files don't have."""

    is_replicated = True

    def __init__(self, lab: ReplicationLab) -> None:
        super().__init__(lab)
        self._master = ""
        # The successor of a failed master stays the master when that one returns.
        self._successor = ""
        # What each server should replicate, or "" for nothing, and those that may not know it.
        self._upstream: dict[str, str] = {}
        self._strays: set[str] = set()

    @property
    def last_known_master(self) -> str:
        """The master as last seen, without a query."""
        return self._master or next(iter(self.lab.nodes))

    def masters(self) -> list[str]:
        """Return the master according to the servers, or the last known one if it is silent."""
        reports = {name: self.upstream_of(name) for name in self.servers()}
        claimants = [name for name, master in reports.items() if master == ""]
        self.choose_master(claimants, {name: each for name, each in reports.items() if each})
        return [self.last_known_master]

    def replicas_of(self, master: str) -> list[str]:
        """Return all other servers."""
        return [name for name in self.servers() if name != master]

    def readers(self) -> list[NodeHandle]:
        """Return the running replicas, or else the master."""
        replicas = filter(self.is_running, self.replicas_of(self.masters()[0]))
        return [self.lab.find(name) for name in replicas] or [self.entry()]

    def choose_master(self, claimants: list[str], upstream: dict[str, str]) -> str:
        """Return the master, or "" if there is none, and remember what the servers report.

        Args:
            claimants: The servers that report being masters.
            upstream: The master of each server that reports being a replica.
        """
        for name in claimants:
            if self._upstream.get(name) and name not in self._strays:  # somebody has promoted it
                self._note_claim(name)
        for name, master in (dict.fromkeys(claimants, "") | upstream).items():
            if name not in self._strays and master in {"", *self.lab.nodes}:
                self._upstream[name] = master
        if self._successor in claimants:
            return self._successor
        chosen = max(claimants, key=list(upstream.values()).count, default="")
        if self._successor and chosen in self._strays:
            return chosen  # the old master is back, while its successor is down
        if chosen and chosen != self.last_known_master:
            self._note_claim(chosen)
            self._master = chosen
        return chosen

    def note_role(self, server: str, master: str) -> None:
        """Take note that a server was told to replicate a master, or "" for nothing."""
        self._upstream[server] = master
        self._strays.discard(server)
        if not master:
            self._note_claim(server)
        elif server == self.last_known_master:
            self._master, self._successor = master, ""

    def prepare_repair(self) -> None:
        """Notice a promotion with plain `REPLICAOF`, while the old master is still away."""
        self.masters()

    def resume_role(self, master: str) -> None:
        """Promote a master again, if its configuration file has made it a replica."""
        self.rejoin(master)

    def note_restart(self, node: str) -> None:
        """Take note that a server has the role in its configuration file again."""
        self._strays.add(node)

    def replace(self, master: str, *, wait: bool) -> None:
        """Promote the first running replica at once, since nobody else would."""
        self.lab.promote(next(filter(self.is_running, self.replicas_of(master))))
        self._repoint_strays()

    def switch(self, master: str, replica: str) -> None:
        """Use `FAILOVER`, which pauses the writes until the replica has them all."""
        target = self.lab.find(replica)
        timeout = ("TIMEOUT", _SWITCHOVER_TIMEOUT_MS)
        self.send(master, "FAILOVER", "TO", target.host, target.port, *timeout)
        self.wait(
            lambda: self.info(master).get("master_failover_state") == "no-failover",
            f"{master} did not finish the switchover",
        )
        if self.upstream_of(replica) != "":
            raise TimeoutError(f"{replica} did not catch up with {master}, which keeps its role")
        self._succeed(master, replica)
        self._repoint_strays()

    def rejoin(self, server: str) -> None:
        """Give a server its role back. The master comes first, or nobody could sync with it."""
        for name in dict.fromkeys([self.last_known_master, server]):
            if name in self._strays and self.is_running(name):
                if upstream := self._upstream.get(name, ""):
                    self.follow(name, upstream)
                else:
                    self.send(name, "REPLICAOF", "NO", "ONE")
                self._strays.discard(name)

    def wait_until_recovered(self) -> None:
        """Wait until the lab is ready, or for the links if the operator has made two masters."""
        if sum(not self._upstream.get(name) for name in self.servers()) <= 1:
            super().wait_until_recovered()
        else:
            self.wait(lambda: _are_linked(self.lab.snapshot()), "a replica did not sync")

    def _note_claim(self, server: str) -> None:
        """Treat a new master as the successor if the old one is down, or can't reach it."""
        old = self.last_known_master
        if server != old and (not self.is_running(old) or self.is_cut(old, server)):
            self._succeed(old, server)

    def _succeed(self, old: str, new: str) -> None:
        moved = [x for x in self.servers() if x != new and old in {x, self._upstream.get(x)}]
        self._upstream |= dict.fromkeys(moved, new) | {new: ""}
        self._strays = (self._strays | set(moved)) - {new}
        self._master = self._successor = new

    def _repoint_strays(self) -> None:
        for name in self.servers():
            self.rejoin(name)


def _are_linked(now: ReplicationSnapshot) -> bool:
    return all(each.link == "up" for each in now.followers)
