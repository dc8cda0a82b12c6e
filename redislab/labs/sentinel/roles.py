"""The roles in labs whose masters Sentinels monitor."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

import redis

from redislab.labs.core.faults.roles import RETURN_SECONDS, Roles
from redislab.worlds.base import NodeHandle

if TYPE_CHECKING:
    from redislab.labs.lab import Lab
    from redislab.labs.sentinel.containers import Orchestrator
    from redislab.labs.sentinel.lab import SentinelLab


NO_SUCCESSOR = "the Sentinels did not replace {master}"
_TILT_PERIOD_MS = 30_000
_HURRY_SECONDS = 1.0  # less than Sentinel's timeout, after which it acts by itself
# A pause also holds up the Sentinels' pings, so it has to be shorter than their timeout.
_PAUSED_CATCH_UP_SECONDS = 0.5
_PAUSE_MS_MAX = 60_000
_AGREEMENT_SECONDS = 5.0  # a few hello messages
_DOWN_AFTER = "down-after-milliseconds"
_NEVER_MS = 24 * 60 * 60 * 1000


class MonitoredRoles[LabT: Lab](Roles[LabT]):
    """The base class for labs with Sentinels."""

    is_replicated = True

    def check_failover(self) -> None:
        """Raise RuntimeError unless a majority of the Sentinels is running, and end any TILT."""
        running, total = len(self._running_sentinels()), len(self.named("sentinel"))
        if running <= total // 2:
            raise RuntimeError(
                f"a failover needs a majority of the Sentinels, but {running} of {total}"
                " are running. To kill the master anyway, use a crash"
            )
        self.end_tilt()

    def hold_takeover(self, master: str) -> Callable[[], None] | None:
        """Lengthen the Sentinels' timeout, so that they keep sending clients to the master."""
        service, changes = self._service_of(master), self.lab._changes

        def states() -> list[Mapping[str, Any]]:
            clients: list[Any] = list(map(self.client, self._running_sentinels()))
            monitored = (each.sentinel_masters() for each in clients)
            return [each[service] for each in monitored if service in each]

        def is_heard() -> bool:
            return all(x["flags"] == "master" and not int(x["last-ping-sent"]) for x in states())

        def release() -> None:
            self.poll(is_heard, RETURN_SECONDS)  # or the whole outage would count as silence
            self._set_down_after(service, changes.current_arguments["down_after_ms"])

        usual = changes.current_arguments["down_after_ms"]
        for name in self._running_sentinels():
            self.info(name)  # which replaces a connection that predates a restart
        if "down_after_ms" in changes.arguments or any(x[_DOWN_AFTER] != usual for x in states()):
            return None
        self._set_down_after(service, _NEVER_MS)
        return release

    def force_failover(self, master: str) -> None:
        """Send `SENTINEL FAILOVER`, again while the Sentinel knows too little of the replicas."""
        replicas = filter(self.is_running, self.replicas_of(master))
        leader = self._sentinel_that_reaches(*replicas, purpose="a forced failover")
        service = self._service_of(master)
        self.wait(
            lambda: not self._force_failover(leader, service),
            f"{leader} refused the failover",
            self.obstacle,
        )

    def end_tilt(self, *, only_accidental: bool = False) -> None:
        """Cut TILT short, which otherwise lasts 30 s. Redis 6.2 can't, so there this waits."""
        if self.lab.world == "sim":
            return
        for name in self._in_tilt():
            events = self.lab.journal.events
            if only_accidental and any((x.node, x.kind) == (name, "pause") for x in events):
                continue
            self._set_tilt_period(name, 1)
            try:
                self.wait(partial(self._can_act, name), f"{name} still can't act", self.obstacle)
            finally:
                self._set_tilt_period(name, _TILT_PERIOD_MS)

    def obstacle(self) -> str:
        """Return why the Sentinels don't act, as far as their state or their logs tell."""
        running, total = self._running_sentinels(), len(self.named("sentinel"))
        if tilted := self._in_tilt():
            return (
                f"{tilted[0]} is in TILT, in which it doesn't act for 30 s, because it was"
                " suspended or its clock has jumped"
            )
        if len(running) <= total // 2:
            return f"That takes a majority of the Sentinels, and {len(running)} of {total} run"
        for name in running:
            since_switch = self.lab.backend.log(name).rpartition("+switch-master")[2]
            if aborts := re.findall(r"-failover-abort-[\w-]+", since_switch):
                return f"The last attempt of {name} ended with {aborts[-1]}"
        return "A majority of the Sentinels must reach each other, and a replica that has synced"

    def _set_down_after(self, service: str, milliseconds: int) -> None:
        world = self.lab.backend
        for name in self.named("sentinel"):
            if self.is_dead(name):
                line = f"\nsentinel {_DOWN_AFTER} {service} {milliseconds}\n"
                world.put_config_file(name, world.config_file(name) + line.encode())
            else:
                with self.awake(name), suppress(redis.ResponseError):  # it may monitor nothing
                    self.send(name, "SENTINEL", "SET", service, _DOWN_AFTER, milliseconds)

    def _in_tilt(self) -> list[str]:
        return [name for name in self._running_sentinels() if not self._can_act(name)]

    def _can_act(self, sentinel: str) -> bool:
        return not int(self.info(sentinel).get("sentinel_tilt", 0))

    def _set_tilt_period(self, sentinel: str, milliseconds: int) -> None:
        with suppress(redis.RedisError):
            self.send(sentinel, "SENTINEL", "DEBUG", "TILT-PERIOD", milliseconds)

    def _service_of(self, server: str) -> str:
        raise NotImplementedError

    def _sentinel_that_reaches(self, *servers: str, purpose: str = "a switchover") -> str:
        for name in self._running_sentinels():
            if not any(self.is_cut(name, server) for server in servers):
                return name
        raise RuntimeError(f"{purpose} needs a Sentinel that is running and reaches the servers")

    def _force_failover(self, sentinel: str, service: str) -> str:
        """Return the Sentinel's refusal, or "". A new Sentinel has yet to query the replicas."""
        try:
            self.send(sentinel, "SENTINEL", "FAILOVER", service)
        except redis.ResponseError as refusal:
            return str(refusal)
        return ""

    def _running_sentinels(self) -> list[str]:
        return list(filter(self.is_running, self.named("sentinel")))

    def _wait_for_sentinels(self) -> None:
        """Wait until the Sentinels agree and see their masters, so that no failover is pending."""

        def are_calm() -> bool:
            clients: list[Any] = list(map(self.client, self._running_sentinels()))
            views = [
                {name: (x["port"], x["flags"]) for name, x in each.sentinel_masters().items()}
                for each in clients
            ]
            flags = {flag for view in views for _, flag in view.values()}
            return flags <= {"master"} and all(view == views[0] for view in views)

        self.wait(are_calm, "the Sentinels did not agree on a running master", self.obstacle)

    def _restore_roles(self, server: str, master: str, service: str) -> None:
        """Do what the Sentinels would, ten seconds later. They leave a replica's replicas alone."""
        if self.upstream_of(master):  # a restart has given it the role in its file
            self.send(master, "REPLICAOF", "NO", "ONE")
        is_known = any(self._flags_of(server, x, service) for x in self._running_sentinels())
        if server != master and (is_known or not self.upstream_of(server)):
            self.follow(server, master)

    def _flags_of(self, replica: str, sentinel: str, service: str) -> str:
        """Return what a Sentinel thinks of a replica, or "" if it doesn't know it."""
        client: Any = self.client(sentinel)
        known = filter(self._is_current, client.sentinel_slaves(service))
        flags = {int(each["port"]): each["flags"] for each in known}
        return str(flags.get(self.lab.find(replica).port, ""))

    def _is_current(self, replica: Mapping[str, Any]) -> bool:
        """Return whether a Sentinel's entry for a replica has an address that is still in use."""
        return True


class SentinelRoles(MonitoredRoles["SentinelLab"]):
    """One master and its replicas."""

    def __init__(self, lab: SentinelLab) -> None:
        super().__init__(lab)
        self._master = ""

    def masters(self) -> list[str]:
        """Return the master of the newest configuration, or the one that it has handed over to."""
        views = []
        for sentinel in self._running_sentinels():
            with suppress(redis.RedisError, KeyError, TypeError):  # it may monitor nothing
                views.append(self._view_of(sentinel))
        master = max(views)[1] if views else self._master or self.servers()[0]
        successor = self.upstream_of(master)
        self._master = successor if successor and self.upstream_of(successor) == "" else master
        return [self._master]

    def replicas_of(self, master: str) -> list[str]:
        """Return all other servers."""
        return [name for name in self.servers() if name != master]

    def readers(self) -> list[NodeHandle]:
        """Return the running replicas, or else the master."""
        replicas = filter(self.is_running, self.replicas_of(self.masters()[0]))
        return [self.lab.find(name) for name in replicas] or [self.entry()]

    def replace(self, master: str, *, wait: bool) -> None:
        """Wait for the successor. Behind a URL, a single Sentinel needn't wait for its timeout."""
        if not wait:
            return
        first, *others = self.named("sentinel")
        if not others and self.lab._injector.endpoint is not None:  # others could start a second
            force = partial(self._force_failover, first, self.lab.service)
            self.poll(lambda: "NOGOODSLAVE" not in force(), _HURRY_SECONDS)
        self.wait_for_successor(master)

    def wait_for_successor(self, master: str) -> None:
        """Wait until all Sentinels report another master."""

        def is_replaced() -> bool:
            reported = {each.master for each in self.lab.topology().sentinels if each.up}
            return len(reported) == 1 and master not in reported

        self.wait(is_replaced, NO_SUCCESSOR.format(master=master), self.obstacle)

    def switch(self, master: str, replica: str) -> None:
        """Use `SENTINEL FAILOVER` while writes are paused, so that clients get Sentinel's events.

        Sentinel chooses the replica, so none of them may be cut off from the master.
        """
        replicas = list(filter(self.is_running, self.replicas_of(master)))
        if behind := [name for name in replicas if self.is_cut(master, name)]:
            raise RuntimeError(f"{behind[0]} is cut off from {master}, and Sentinel may choose it")
        leader = self._sentinel_that_reaches(master, *replicas)
        self.wait(
            lambda: self._hand_over(master, replicas, leader),
            f"no replica caught up with {master} and was promoted, so it keeps its role",
            self.obstacle,
        )
        [successor] = self.masters()

        def has_switched(sentinel: str) -> bool:
            return self._flags_of(master, sentinel, self.lab.service) != ""

        self.wait(lambda: has_switched(leader), f"{leader} did not finish the switchover")
        self.poll(lambda: all(map(has_switched, self._running_sentinels())), _AGREEMENT_SECONDS)
        self._disconnect_clients(master)
        self.follow(master, successor)
        self.send(master, "CONFIG", "REWRITE")

    def rejoin(self, server: str) -> None:
        """Demote the server if it needs that, and wait until the Sentinels see it."""
        service = self.lab.service
        if self.lab._orchestrator.former_servers:
            self.wait(
                self.lab._orchestrator.find_master_again,
                "the Sentinels still look for the master at its old address",
                self.obstacle,
            )
        self._wait_for_sentinels()
        [master] = self.masters()
        self._restore_roles(server, master, service)
        if server != master and self.lab._orchestrator.follows_old_address(server):
            self.follow(server, master)
        self.wait(
            lambda: all(
                self._flags_of(server, each, service) in {"", "slave"}
                for each in self._running_sentinels()
            ),
            f"the Sentinels did not find {server} again",
        )

    def orchestrator(self) -> Orchestrator:
        """Return what restarts the lab's containers, if it has any."""
        return self.lab._orchestrator if self.lab.containers else super().orchestrator()

    def wait_until_recovered(self) -> None:
        """Wait until the lab is ready, for which the Sentinels have to forget old addresses."""
        self.lab._orchestrator.reset_sentinels()
        super().wait_until_recovered()

    def _is_current(self, replica: Mapping[str, Any]) -> bool:
        return not self.lab._orchestrator.is_old_address(replica["ip"])

    def _view_of(self, sentinel: str) -> tuple[int, str]:
        """Return a Sentinel's configuration epoch, and the master that it sends clients to."""
        state = self.send(sentinel, "SENTINEL MASTER", self.lab.service)
        client: Any = self.client(sentinel)
        _, port = client.sentinel_get_master_addr_by_name(self.lab.service)
        names = {each.port: each.name for each in self.lab.servers}
        return int(state["config-epoch"]), names[int(port)]

    def _service_of(self, server: str) -> str:
        return self.lab.service

    def _hand_over(self, master: str, replicas: list[str], leader: str) -> bool:
        """Make one attempt to promote a replica that has every write, and to demote the master."""

        def promoted() -> list[str]:
            return [name for name in replicas if self.upstream_of(name) == ""]

        self.send(master, "CLIENT", "PAUSE", _PAUSE_MS_MAX, "WRITE")
        try:
            has_caught_up = self.let_replicas_catch_up(master, _PAUSED_CATCH_UP_SECONDS)
            if not has_caught_up or self._force_failover(leader, self.lab.service):
                return False
            self.wait(
                lambda: bool(promoted()), f"{leader} did not promote a replica", self.obstacle
            )
            successor = self.lab.find(promoted()[0])
            self.send(master, "REPLICAOF", successor.host, successor.port)
        finally:
            self.send(master, "CLIENT", "UNPAUSE")
        return True

    def _disconnect_clients(self, server: str) -> None:
        """Do as Sentinel does when it demotes a server, but spare the connections of the URL."""
        spared = self.lab._injector.url_connections(server)
        clients: Any = self.client(server).client_list()
        for each in clients:
            is_internal = each["name"].startswith("sentinel-") or {"M", "S"} & set(each["flags"])
            if not is_internal and each["addr"] not in spared:
                self.send(server, "CLIENT", "KILL", "ID", each["id"])
