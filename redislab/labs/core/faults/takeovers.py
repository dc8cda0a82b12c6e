"""Keep replicas from ending a test's outage, or its verdict would depend on how fast it runs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.labs.core.faults.table import FAULT_TYPES

if TYPE_CHECKING:
    from collections.abc import Callable

    from redislab.labs.core.faults.ledger import Ledger
    from redislab.labs.core.faults.roles import Roles
    from redislab.labs.lab import Lab


class Takeovers:
    """Holds back the automatic failover of each master that has an outage.

    It does nothing until `set_manual`, so lessons, incidents and replays keep Redis's timers.
    """

    def __init__(self, roles: Roles[Lab], ledger: Ledger) -> None:
        self._roles, self._ledger = roles, ledger
        self._is_manual = False
        self._releases: dict[str, Callable[[], None]] = {}
        self._forced: set[str] = set()

    def set_manual(self, *, is_on: bool) -> None:
        """Choose whether only the test replaces a master during the outages from now on."""
        self._is_manual = is_on

    def update(self) -> None:
        """Hold the masters that have an outage now, and release the others."""
        if not self._is_manual:
            return
        entries = self._ledger.entries.values()
        hit = [each.node for each in entries if FAULT_TYPES[each.name].is_outage]
        masters = [name for name in self._roles.masters() if name in hit] if hit else []
        for name in [each for each in self._releases if each not in masters]:
            self._forced.discard(name)
            self._releases.pop(name)()
        for name in masters:
            if name in self._releases or self._is_given_up(name):
                continue
            if release := self._roles.hold_takeover(name):
                self._releases[name] = release

    def force(self, master: str) -> bool:
        """Begin to replace a master that is held, and return whether it is.

        Releasing it wouldn't do, because the timers pass over a replica whose data is too old.
        """
        if master not in self._releases:
            return False
        has_replica = any(map(self._roles.is_running, self._roles.replicas_of(master)))
        if has_replica and master not in self._forced:
            self._roles.force_failover(master)
            self._forced.add(master)
        return True

    def _is_given_up(self, master: str) -> bool:
        """Return whether the test has already asked for a successor, by a kill or a split brain."""
        kills = self._ledger.find("down", master)
        is_killed = any(each.holder not in self._ledger.entries for each in kills)
        return is_killed or all(self._roles.is_cut(master, x) for x in self._roles.peers_of(master))
