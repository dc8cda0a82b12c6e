"""The backends that run a lab's servers: `sim`, `live` (real ports) and `redis` (real Redis).

Read `base.py` first: it defines the interface that labs depend on. `common.py` has the code that
all three share. `sim/` is the simulator, and `real/` has the two worlds that use real time and real
sockets. Neither imports the other at run time.

`nodes.py` and `proxies.py` turn a node's spec into a configuration file, and `programs.py` finds
the real programs and detects their versions. `provided.py` lets Python functions stand in for the
scripts that Sentinel runs, and `floating_ip.py` models a floating IP address.
`address_plans.py` has the addresses that a simulation gives to its hosts.

`cluster_client.py`, `retries.py` and `client_cleanup.py` create, configure and close redis-py
clients. `clock.py` makes a user's `time` and `datetime` follow a lab's clock, and `progress.py`
reports the progress of long runs. `forks.py` keeps forked children away from a lab, and `tasks.py`
cancels asyncio tasks. `any_thread.py` marks the calls that any thread may make on a simulation.
`meter.py` counts the clients' traffic, from which each fault takes its share.
`time_travel.py` keeps the servers out of a test's time-machine or freezegun.
"""

from __future__ import annotations

from importlib import import_module
from inspect import signature
from typing import TYPE_CHECKING, Any

from redislab.i18n.names import unknown_name

if TYPE_CHECKING:
    from redislab.worlds.base import World

WORLDS = ("sim", "live", "redis")
# Import paths of the world classes, which are imported lazily.
_CLASSES = {
    "sim": "redislab.worlds.sim.world:SimWorld",
    "live": "redislab.worlds.real.live:LiveWorld",
    "own_process": "redislab.worlds.real.processes:OwnProcessWorld",
    "redis": "redislab.worlds.real.processes:RedisWorld",
}

__all__ = ["WORLDS", "make_world", "options_of"]


def make_world(name: str, *, seed: int = 0, **options: Any) -> World:
    """Create a world by name.

    Args:
        name: "sim", "live" or "redis".
        seed: The seed for all randomness. In `live` and `redis` it only covers the nodes' random
            numbers; timing is not deterministic.
        options: Further options; see the world's class. Every world accepts these two, and ignores
            them where they do not apply: `own_process` (in `live`, run each node in a separate
            process so that it can be measured) and `relayed` (in `live` and `redis`, allow network
            faults between two nodes).

    Raises:
        ValueError: If the world is unknown.
        TypeError: If an option is unknown.
        ProgramMissingError: If the `redis` world finds no redis-server.
    """
    if name not in WORLDS:
        raise ValueError(unknown_name("world", name, WORLDS))
    world_class = _world_class(name, own_process=options.pop("own_process", False))
    if name == "sim":
        options.pop("relayed", None)
    known = _options_of(world_class)
    unknown = [option for option in options if option not in known]
    if unknown:
        raise TypeError(
            f"unknown option {', '.join(unknown)}; besides the lab's own options, the"
            f" world {name!r} has {', '.join(known)}"
        )
    world: World = world_class(seed=seed, **options)
    return world


def options_of(name: str, *, own_process: bool = False) -> list[str]:
    """Return the names of the options that a world accepts, other than `seed`."""
    return ["own_process", *_options_of(_world_class(name, own_process=own_process))]


def _world_class(name: str, *, own_process: bool) -> Any:
    module, _, class_name = _CLASSES[
        "own_process" if own_process and name == "live" else name
    ].partition(":")
    return getattr(import_module(module), class_name)


def _options_of(world_class: Any) -> list[str]:
    """Return the keyword-only parameters of a world class and its bases, except `seed`."""
    found = [each for base in world_class.__mro__ for each in signature(base).parameters.values()]
    named = dict.fromkeys(each.name for each in found if each.kind is each.KEYWORD_ONLY)
    return [name for name in named if name != "seed"]
