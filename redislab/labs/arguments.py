"""The arguments that labs share: their types, and what is said of a slip.

The types are spelled out so that an editor completes them and a type checker finds a wrong name. A
test holds them against what the worlds, the hashes and the distributions really are.
"""

from __future__ import annotations

import warnings
from collections.abc import Collection, Mapping
from difflib import get_close_matches
from inspect import Parameter, signature
from numbers import Real
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, Any, Literal, TypedDict

from redislab.labs.limits import check_config
from redislab.worlds import WORLDS, options_of

if TYPE_CHECKING:
    from redislab.labs.base import Lab
    from redislab.worlds.nodes import NodeFactory
    from redislab.worlds.sim.faults import Faults
    from redislab.worlds.sim.work import Work

WorldName = Literal["sim", "live", "redis"]
DistributionName = Literal["ketama", "modula", "random"]
HashName = Literal[
    "one_at_a_time",
    "md5",
    "crc16",
    "crc32",
    "crc32a",
    "fnv1_64",
    "fnv1a_64",
    "fnv1_32",
    "fnv1a_32",
    "hsieh",
    "murmur",
    "jenkins",
]


class WorldOptions(TypedDict, total=False):
    """Further arguments of a lab, which its world takes.

    Attributes:
        own_process: in `live`, run each node as a program of its own.
        faults: in `sim`, what the network does to messages.
        work: in `sim`, how long a node takes to serve a request.
        messages_max: in `sim`, how many messages the journal keeps. None keeps all.
        bytes_max: in `sim`, how many bytes of messages the journal keeps. None keeps all.
        patience_seconds: in `sim`, virtual seconds after which waiting counts as a deadlock.
        make_node: makes the nodes, for tests.
        own_addresses: in `live` and `redis`, give each host a loopback address of its own.
        program: in `redis`, the program to run as the server.
    """

    own_process: bool
    faults: Faults | None
    work: Work | None
    messages_max: int | None
    bytes_max: int | None
    patience_seconds: float
    make_node: NodeFactory | None
    own_addresses: bool | None
    program: str | None


def meant(told: object, known: Collection[str]) -> str:
    """Which of the known names was meant, as the end of a message; empty if none is close."""
    if not isinstance(told, str):
        return ""
    word = told.strip().lower().replace("-", "_")
    likely = [name for name in known if len(word) > 1 and name in word] if word else []
    found = get_close_matches(word, known, 1, 0.6) or likely
    return f"; did you mean {found[0]!r}?" if found else ""


def meant_node(lab: Lab, name: str) -> str:
    """The same for the name of a node; "master" and the like are attributes of a lab."""
    attributes = {"master", "replicas", "sentinels", "shards", "proxies"}
    if name in attributes and hasattr(type(lab), name):
        return f"; did you mean lab.{name}?"
    return meant(name, lab.nodes)


def check_arguments(lab: type[Any], world: object, options: Mapping[str, Any]) -> None:
    """Check the name of a world, and the arguments that a lab hands on to it.

    Raises:
        ValueError: there is no such world.
        TypeError: neither the lab nor the world takes one of the arguments.
    """
    if world not in WORLDS:
        there = ", ".join(WORLDS)
        raise ValueError(f"there is no world {world!r}, only {there}{meant(world, WORLDS)}")
    name = str(world)
    own_process = bool(options.get("own_process"))
    # Whether links pass a relay is for the lab to say.
    takes = [each for each in options_of(name, own_process=own_process) if each != "relayed"]
    own = [
        each.name
        for each in signature(lab).parameters.values()
        if each.kind in {Parameter.KEYWORD_ONLY, Parameter.POSITIONAL_OR_KEYWORD}
    ]
    for option in options:
        if option in takes:
            continue
        others = [each for each in WORLDS if option in options_of(each)]
        if others and option != "relayed":
            where = " and ".join(map(repr, others))
            raise TypeError(f"{option} is an option of {where}, and this lab is in {name!r}")
        known = [*own, *takes]
        hint = meant(option, known) or f"; it takes {', '.join(known)}"
        raise TypeError(f"{lab.__name__} takes no argument {option!r}{hint}")


def warn(message: str, level: int = 3) -> None:
    """Tell whoever makes a lab that its settings cannot work together."""
    warnings.warn(message, UserWarning, stacklevel=level)


def check_writable(config: Mapping[str, Any] | None, replicas: int) -> None:
    """Warn if a master needs more replicas for a write than there are."""
    needed = str((config or {}).get("min-replicas-to-write", 0))
    if needed.isdecimal() and int(needed) > replicas:
        warn(
            f"min-replicas-to-write is {needed}, and the lab has {replicas} replicas: the master"
            " will refuse every write",
            level=4,
        )


def check_number(told: object, what: str) -> None:
    """Raises TypeError for what is no number; `what` says which one it should be."""
    if isinstance(told, bool) or not isinstance(told, Real):
        raise TypeError(f"{what}, not {told!r}")


def check_moment(moment: object) -> None:
    """The same for a moment of a lab's clock."""
    check_number(moment, "moment is a number of seconds since the lab began")


def check_files(files: object) -> None:
    """Check the files that are to be laid into a node's `dir`.

    Raises:
        TypeError: they are not bytes by path.
        ValueError: a path leads out of `dir`.
    """
    kinds = bytes | bytearray | memoryview
    if not isinstance(files, Mapping) or not all(isinstance(v, kinds) for v in files.values()):
        raise TypeError(f"files are bytes by path, {{'dump.rdb': b'...'}}, not {files!r:.60}")
    for path in files:
        if PurePosixPath(path).is_absolute() or ".." in PurePosixPath(path).parts:
            raise ValueError(f"a path begins in the node's dir and stays there: not {path!r}")


def directives_of(config: Mapping[str, Any] | None) -> dict[str, str]:
    """Directives of redis.conf as a spec has them.

    Raises:
        TypeError: these are none.
        ValueError: one is beyond a limit.
    """
    told: Any = {} if config is None else config
    if not isinstance(told, Mapping):
        raise TypeError(f"config has directives by name, {{'maxmemory': '10mb'}}, not {told!r}")
    check_config(told)
    return {str(name): str(value) for name, value in told.items()}
