"""The three worlds that run nodes: `sim`, `live` and `redis`.

Read `base.py` first: it is the seam that labs lean on. `common.py` is what all three do alike,
`sim/` the simulator. `real.py` is what the two real worlds share: `live.py` runs nodes of ours on
one background thread, `redis.py` starts the real programs, and one lab can have both. `programs.py`
finds the real server and knows its version.

In the real worlds `ports.py` draws ports that no connection of another program can take meanwhile,
and `routes.py` tells how hosts find each other. A fault gets between two of them through a
`relay.py`. `proxies.py` and `clusters.py` have what only those need. `provided.py` runs functions
of a lab as programs of its nodes, and `floating.py` is an address that moves between hosts.

`clock.py` puts a user's `time` and `datetime` on a lab's clock, and `progress.py` reports on long
runs.
"""

from __future__ import annotations

from importlib import import_module
from inspect import signature
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from redislab.worlds.base import World

WORLDS = ("sim", "live", "redis")
# Where their classes are, each imported when it is first asked for.
_CLASSES = {
    "sim": "redislab.worlds.sim.world:SimWorld",
    "live": "redislab.worlds.live:LiveWorld",
    "own_process": "redislab.worlds.redis:OwnProcessWorld",
    "redis": "redislab.worlds.redis:RedisWorld",
}

__all__ = ["WORLDS", "make_world", "options_of"]


def make_world(name: str, *, seed: int = 0, **options: Any) -> World:
    """A new world.

    Args:
        name: "sim", "live" or "redis".
        seed: of everything random in it. Real time has its own mind: in `live` and `redis` the
            seed reaches what the nodes draw, and no further.
        options: further options of that world; see its class. Two are taken by every world, and
            change nothing where there is nothing to change: `own_process` (in `live`, each node is
            a program of its own, so that it can be measured) and `relayed` (in `live` and `redis`,
            faults can be put between two nodes).

    Raises:
        ValueError: if there is no such world.
        TypeError: if it has no such option.
        ProgramMissingError: if `redis` finds no redis-server.
    """
    if name not in WORLDS:
        raise ValueError(f"there is no world {name!r}; the worlds are {', '.join(WORLDS)}")
    kind = _class_of(name, own_process=options.pop("own_process", False))
    if name == "sim":
        options.pop("relayed", None)
    known = _options_of(kind)
    strangers = [option for option in options if option not in known]
    if strangers:
        raise TypeError(
            f"there is no option {', '.join(strangers)} here; beside what a lab itself takes, the"
            f" world {name!r} has {', '.join(known)}"
        )
    world: World = kind(seed=seed, **options)
    return world


def options_of(name: str, *, own_process: bool = False) -> list[str]:
    """The names of the options that a world takes beside its seed."""
    return ["own_process", *_options_of(_class_of(name, own_process=own_process))]


def _class_of(name: str, *, own_process: bool) -> Any:
    module, _, made_by = _CLASSES[
        "own_process" if own_process and name == "live" else name
    ].partition(":")
    return getattr(import_module(module), made_by)


def _options_of(kind: Any) -> list[str]:
    """What a class of worlds takes by name, its bases included."""
    found = [each for base in kind.__mro__ for each in signature(base).parameters.values()]
    named = dict.fromkeys(each.name for each in found if each.kind is each.KEYWORD_ONLY)
    return [name for name in named if name != "seed"]
