"""The roles in a `StackLab`, where Sentinels choose each shard's master and repoint the proxies."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from redislab.labs.proxy.roles import ProxyRoles
from redislab.labs.sentinel.roles import NO_SUCCESSOR, MonitoredRoles
from redislab.worlds.base import NodeHandle

if TYPE_CHECKING:
    from redislab.labs.stack.lab import StackLab  # noqa: F401 - the base classes name it


class StackRoles(MonitoredRoles["StackLab"], ProxyRoles["StackLab"]):
    """A master and its replicas for each shard."""

    def entry(self) -> NodeHandle:
        """Return the virtual IP."""
        return self.lab.address

    def masters(self) -> list[str]:
        """Return each shard's master, according to the Sentinels, or else to the proxies."""
        return [self._master_of(shard) for shard in self.lab.shards]

    def replicas_of(self, master: str) -> list[str]:
        """Return the other servers of the master's shard."""
        members = self.lab.members(self._service_of(master))
        return [each.name for each in members if each.name != master]

    def replace(self, master: str, *, wait: bool) -> None:
        """Wait until the proxies send the shard's keys elsewhere."""
        if wait:
            self.wait_for_successor(master)

    def wait_for_successor(self, master: str) -> None:
        """Wait until the Sentinels have another master, and the proxies use it."""
        shard = self._service_of(master)
        self.wait(
            lambda: self._master_of(shard) != master,
            NO_SUCCESSOR.format(master=master),
            self.obstacle,
        )
        self._wait_for_proxies(shard, self._master_of(shard))

    def rejoin(self, server: str) -> None:
        """Demote the server if it needs that, and wait for the Sentinels and the proxies."""
        shard = self._service_of(server)
        self._wait_for_sentinels()
        master = self._master_of(shard)
        self._restore_roles(server, master, shard)
        self._wait_for_proxies(shard, master)

    def _master_of(self, shard: str) -> str:
        with suppress(LookupError):
            return self.lab.master(shard).name
        port = self.lab.pool.servers[shard].port
        return next(name for name, each in self.lab.nodes.items() if each.port == port)

    def _service_of(self, server: str) -> str:
        return self.lab._service_of(self.lab.find(server))
