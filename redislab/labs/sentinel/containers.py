"""`Orchestrator`: the part of a `SentinelLab` that runs its nodes as containers, in `sim`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, cast
from weakref import proxy

from redislab.labs.core.arguments import config_directives
from redislab.labs.core.faults.ledger import Undo
from redislab.labs.sentinel.monitors import is_sentinel
from redislab.worlds.base import NodeHandle, NodeSpec
from redislab.worlds.nodes import merge_directives, render_config

if TYPE_CHECKING:
    from redislab.labs.sentinel.lab import SentinelLab
    from redislab.worlds.sim.world import SimWorld

_SECONDS_BETWEEN_STALLS = 1.0
_MONITORED_ADDRESS = re.compile(r"^(sentinel monitor \S+ )\S+ \d+", re.MULTILINE)


def check_containers(containers: str, world: str) -> None:
    """Raise ValueError if a lab asks for containers in a world that has none."""
    if containers and world != "sim":
        raise ValueError(
            f"the world {world!r} has no containers, because their names and addresses exist only"
            " in a simulation: use world='sim'"
        )


class Orchestrator:
    """Starts, moves and stalls a lab's containers. `Faults` documents its faults.

    In a lab without containers, it changes nothing.

    Attributes:
        former_servers: The handles that servers had before they moved to another address.
    """

    def __init__(self, lab: SentinelLab) -> None:
        self._lab: SentinelLab = proxy(lab)
        self.former_servers: tuple[NodeHandle, ...] = ()
        self._needs_reset = False

    def as_container(self, spec: NodeSpec) -> NodeSpec:
        """Return a node's spec, with the settings that make it announce its name if it should."""
        if self._lab.containers != "names":
            return replace(spec, container=self._lab.containers)
        lines = ("resolve-hostnames yes", "announce-hostnames yes", f"announce-ip {spec.name}")
        if is_sentinel(spec.name):
            config = merge_directives({"sentinel": lines}, dict(spec.config))
        else:
            config = {"replica-announce-ip": spec.name, **spec.config}
        return replace(spec, config=config, container="names")

    def config_file(self, name: str, *, keep: bool, added: Mapping[str, str]) -> bytes:
        """Return a node's current or first configuration file, followed by more directives."""
        file = self._world.config_file(name) if keep else self._world.first_config_file(name)
        lines = render_config(NodeSpec(), self._world.direct(name), {**config_directives(added)})
        return file + lines

    def reschedule(self, name: str, config_file: bytes, *, keep_volume: bool) -> None:
        """Stop a node if it runs, and start it at a new address with this configuration file."""
        lab, before = self._lab, self._lab.find(name)
        if not lab.roles.is_dead(name):
            lab.kill(name)
        self._world.move(name)
        self._world.put_config_file(name, config_file)
        lab._forget_sentinel_id(name)  # a Sentinel's ID is in that file
        if lab.find(name) != before:
            self._needs_reset = True
            self.former_servers += () if is_sentinel(name) else (before,)
        lab.restart(name, wipe=not keep_volume)

    def is_old_address(self, host: object) -> bool:
        """Return whether a server has left this IP address."""
        return any(each.host == host for each in self.former_servers)

    def follows_old_address(self, server: str) -> bool:
        """Return whether a replica calls such an address. If there is none, it isn't queried."""
        info = self._lab.roles.info(server) if self.former_servers else {}
        return self.is_old_address(info.get("master_host"))

    def find_master_again(self) -> bool:
        """Return whether most Sentinels know the master's address, and if so tell the stranded.

        A Sentinel is stranded if its file was reset to a master's address that nobody has any more,
        because it meets its peers only through a server.
        """
        now = self._lab.topology()
        if now.master_name not in self._lab.nodes:
            return False
        master = self._lab.find(now.master_name)
        for each in now.sentinels:
            if each.up and each.master not in self._lab.nodes and not each.others:
                file = self._world.config_file(each.name).decode()
                file = _MONITORED_ADDRESS.sub(rf"\g<1>{master.host} {master.port}", file)
                self._world.put_config_file(each.name, file.encode())
                self._lab.restart(each.name)
        return True

    def reset_sentinels(self) -> None:
        """Make the Sentinels forget the addresses that nodes have left, if there are any."""
        if self._needs_reset:
            self._needs_reset = False
            self._lab._observer.send_to_each(self._lab.sentinels, ("SENTINEL", "RESET", "*"))

    def slow_down_lookups(self, seconds: float) -> Undo:
        """Stall the Sentinels that use names, until the fault ends. A stall runs to its end."""
        is_active = self._lab.containers == "names"
        world = self._world

        def stall(_: object = None) -> None:
            if is_active:
                for name in filter(is_sentinel, world.nodes):
                    world.containers.stall(name, seconds)
                world.loop.schedule(world.now + seconds + _SECONDS_BETWEEN_STALLS, stall, None)

        def end() -> None:
            nonlocal is_active
            is_active = False

        stall()
        return Undo(end)

    def is_stalled(self, name: str) -> bool:
        """Return whether a node waits for a lookup, so that a query would only time out."""
        return bool(self._lab.containers) and self._world.containers.is_stalled(name)

    @property
    def _world(self) -> SimWorld:
        return cast("SimWorld", self._lab.backend)
