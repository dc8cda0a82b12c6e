"""The lab types that scenarios support, and the serialization of their arguments.

A `LabKind` describes a type of lab: its name in scenario files, its initial nodes, and the actions
that it supports beyond the common ones. Argument names and types come from the lab's constructor;
the kind adds the bounds of the numeric ones.

To support another lab, add an entry to `KINDS`, and add its specific actions to `actions.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, fields, is_dataclass
from importlib import import_module
from inspect import signature
from numbers import Real
from types import UnionType
from typing import Any, Literal, Union, Unpack, get_args, get_origin, get_type_hints

from redislab.labs.arguments import meant
from redislab.labs.limits import check_config
from redislab.labs.scenarios.actions import FAULTS, Do, builtin
from redislab.labs.scenarios.reading import require, whole

NODES_MAX = 50
FIRST_PORT = 6379
_MS = (1, 86_400_000)
_MANY = (1, NODES_MAX)
# Arguments whose values are dataclasses, with the module and name of each class.
OBJECTS = {
    "faults": ("redislab.worlds.sim.faults", "Faults"),
    "work": ("redislab.worlds.sim.work", "Work"),
}
# The other world options that a scenario may contain, with their types.
OPTIONS: dict[str, Any] = {
    "messages_max": int | None,
    "bytes_max": int | None,
    "patience_seconds": float | int,
    "own_process": bool,
}


@dataclass(frozen=True, slots=True)
class Kind:
    """The description of a type of lab that scenarios need.

    Attributes:
        name: The value of "lab" in a scenario file.
        module, lab: The module and the name of the lab class.
        nodes: Returns the names of the initial nodes, given all constructor arguments.
        extra_actions: The actions that it supports beyond those of every lab.
        bounds: The minimum and maximum of each integer argument.
        needs_polling: Whether the lab detects some events only by polling frequently.
        named_by_port: Whether servers are named after their ports, which only "sim" reproduces.
    """

    name: str
    module: str
    lab: str
    nodes: Callable[[Mapping[str, Any]], list[str]]
    own: tuple[Do, ...]
    bounds: Mapping[str, tuple[int, int]]
    learns_by_looking: bool = False
    named_by_port: bool = False

    @property
    def can(self) -> tuple[Do, ...]:
        """The names of all actions that this type of lab supports."""
        return (*FAULTS, "partition", "host", "look", "ask", *self.own, "cli")

    @property
    def made_by(self) -> Any:
        """The lab class, imported on first use."""
        return getattr(import_module(self.module), self.lab)

    def usual(self) -> dict[str, Any]:
        """Return the default constructor arguments, except the seed."""
        return {k: v for k, v in defaults(self.made_by.__init__).items() if k != "seed"}

    def names_by_place(self, setup: Mapping[str, Any], many: int) -> list[str]:
        """Return the names that a scenario uses for servers named after ports, or an empty list.

        These are the names from "sim", in start order, regardless of the actual ports.
        """
        return _ports(setup, many) if self.named_by_port else []

    def setup_of(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Return the non-default constructor arguments as JSON-serializable data.

        Raises:
            ValueError: An argument cannot be serialized.
        """
        return {k: plain(k, v) for k, v in unusual(self.made_by.__init__, arguments).items()}

    def checked(self, told: object) -> dict[str, Any]:
        """Return a scenario file's "setup" object as a dict; raise ValueError if it is invalid."""
        require(isinstance(told, Mapping), f"setup is an object with the arguments of {self.lab}")
        setup: dict[str, Any] = dict(told)  # type: ignore[call-overload]
        known = [*self.usual(), *OBJECTS, *OPTIONS]
        strangers = [name for name in setup if name not in known]
        require(not strangers, f"{', '.join(strangers)}: {self.lab} takes {', '.join(known)}")
        self.check(setup)
        for name in OBJECTS:
            if name in setup:
                require(isinstance(setup[name], Mapping), f"{name} is an object with names")
                try:
                    _class_of(name)(**setup[name])
                except (TypeError, ValueError) as failure:
                    raise ValueError(f"{name}: {failure}") from None
        return setup

    def check(self, arguments: Mapping[str, Any]) -> None:
        """Raise ValueError if a constructor argument has the wrong type or is out of range."""
        types = get_type_hints(self.made_by.__init__) | OPTIONS
        bounds = {"seed": (-(2**63), 2**63), **self.bounds}
        for name, value in arguments.items():
            wanted = types.get(name, Any)
            if name in bounds and not (value is None and _fits(None, wanted)):
                whole(value, name, *bounds[name])
                continue
            if get_origin(wanted) is Literal and isinstance(value, str):
                known = get_args(wanted)
                there = f"there is no {name} {value!r}, only {', '.join(known)}"
                require(value in known, there + meant(value, known))
            else:
                fits = _fits(value, wanted)
                require(fits, f"{name} of {self.lab} cannot be {value!r}")
        check_config(arguments.get("config") or {})


def _numbered(name: str, many: int) -> list[str]:
    return [f"{name}-{place + 1}" for place in range(many)]


def _ports(given: Mapping[str, Any], many: int) -> list[str]:
    """Return server names for consecutive ports, as a simulation assigns them."""
    first = given.get("port") or FIRST_PORT
    return [f"redis-{first + place}" for place in range(many)]


SINGLE = Kind(
    "single",
    "redislab.labs.single",
    "SingleLab",
    lambda given: _ports(given, 1),
    own=("say",),
    bounds={"port": (0, 65_535)},
    named_by_port=True,
)
REPLICATION = Kind(
    "replication",
    "redislab.labs.replication",
    "ReplicationLab",
    lambda given: _ports(given, given["replicas"] + 1),
    own=("say", "write_for", "promote", "follow", "add_replica"),
    bounds={"replicas": (0, NODES_MAX)},
    named_by_port=True,
)
SENTINEL = Kind(
    "sentinel",
    "redislab.labs.sentinel",
    "SentinelLab",
    lambda given: [
        *_numbered("redis", given["replicas"] + 1),
        *_numbered("sentinel", given["sentinels"]),
    ],
    own=("failover", "write", "stop", "find_lost"),
    bounds={
        "replicas": (0, NODES_MAX),
        "sentinels": _MANY,
        "quorum": _MANY,
        "down_after_ms": _MS,
        "failover_timeout_ms": _MS,
        "parallel_syncs": _MANY,
    },
)
RING = Kind(
    "ring",
    "redislab.labs.ring",
    "RingLab",
    lambda given: [*_numbered("redis", given["shards"]), *_numbered("proxy", given["proxies"])],
    own=("load", "stop_load", "find_lost", "add_shard", "remove_shard", "reload"),
    bounds={
        "shards": _MANY,
        "proxies": _MANY,
        # nutcracker accepts 0 for each of these.
        "server_failure_limit": (0, 1_000_000),
        "server_retry_timeout_ms": (0, _MS[1]),
        "timeout_ms": (0, _MS[1]),
    },
    learns_by_looking=True,
)
CLUSTER = Kind(
    "cluster",
    "redislab.labs.cluster",
    "ClusterLab",
    lambda given: _numbered("redis", given["masters"] * (1 + given["replicas"])),
    own=(
        *("failover", "write", "stop", "find_lost"),
        *("reshard", "add_master", "add_replica", "remove"),
    ),
    bounds={"masters": _MANY, "replicas": (0, NODES_MAX), "node_timeout_ms": _MS},
)
STACK = Kind(
    "stack",
    "redislab.labs.stack",
    "StackLab",
    lambda given: [
        *_numbered("redis", given["shards"] * (1 + given["replicas"])),
        *_numbered("proxy", given["proxies"]),
        *_numbered("sentinel", given["sentinels"]),
    ],
    own=("load", "stop_load", "find_lost"),
    bounds={
        **RING.bounds,
        **{name: SENTINEL.bounds[name] for name in ("replicas", "sentinels", "quorum")},
        "down_after_ms": _MS,
        "failover_timeout_ms": _MS,
        "garp_refresh_s": (0, 86_400),
    },
    learns_by_looking=True,
)
KINDS = {each.name: each for each in (SENTINEL, RING, CLUSTER, STACK, SINGLE, REPLICATION)}


def defaults(call: Callable[..., Any]) -> dict[str, Any]:
    """Return the default values of a function's optional parameters."""
    known = signature(call).parameters.items()
    return {name: each.default for name, each in known if each.default is not each.empty}


def unusual(call: Callable[..., Any], arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments of a call that differ from their defaults.

    Args:
        call: The called function.
        arguments: Its `locals()` on entry, merged with its extra keyword arguments.
    """
    usual = defaults(call)
    nobodys = {"self", "__class__", "seed", "options"}
    return {
        name: value
        for name, value in arguments.items()
        if name not in nobodys and (name not in usual or value != usual[name])
    }


def plain(name: str, value: Any) -> Any:
    """Convert an argument to JSON-serializable data.

    Raises:
        ValueError: The value cannot be serialized.
    """
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, Real):
        return builtin(value)
    if isinstance(value, Mapping):
        return {str(key): plain(name, each) for key, each in value.items()}
    if isinstance(value, set | frozenset):
        return sorted(plain(name, each) for each in value)  # set order varies between processes
    if isinstance(value, list | tuple | range):
        return [plain(name, each) for each in value]
    if name in OBJECTS and is_dataclass(value) and not isinstance(value, type):
        told = {each.name: getattr(value, each.name) for each in fields(value)}
        usual = {each.name: each.default for each in fields(value)}
        return {key: each for key, each in told.items() if each != usual[key]}
    raise ValueError(f"a scenario cannot serialize {name}={type(value).__name__}")


def unfold(name: str, value: Any) -> Any:
    """Convert serialized data back into a constructor argument."""
    if name in OBJECTS:
        return _class_of(name)(**value)
    if isinstance(value, Mapping):  # directives; a repeated one is a tuple
        return {k: tuple(each) if isinstance(each, list) else each for k, each in value.items()}
    return value


def code_of(name: str, value: Any) -> str:
    """Return the Python source for a serialized constructor argument."""
    if name in OBJECTS:
        words = ", ".join(f"{key}={each!r}" for key, each in value.items())
        return f"{OBJECTS[name][1]}({words})"
    return repr(unfold(name, value))


def _class_of(name: str) -> Any:
    module, kind = OBJECTS[name]
    return getattr(import_module(module), kind)


def _fits(value: object, wanted: Any) -> bool:
    """Return whether a value matches a type annotation from a lab's signature."""
    inner, kind = get_args(wanted), get_origin(wanted) or wanted
    if kind is Literal:
        return value in inner
    if kind in {Any, Unpack}:  # extra options are validated by name
        return True
    if kind in {Union, UnionType}:
        return any(_fits(value, each) for each in inner)
    if kind is int:
        return isinstance(value, int) and not isinstance(value, bool)
    if issubclass(kind, Collection) and not issubclass(kind, str | Mapping):
        if not isinstance(value, Collection) or isinstance(value, str | Mapping):
            return False
        return all(_fits(each, inner[0]) for each in value)
    return isinstance(value, kind)
