"""The kinds of labs that a scenario can be of, and how their arguments turn into plain data.

A `Kind` is what a scenario has to know of a lab: its name in the file, the nodes that it begins
with, and what can be done to it beside what can be done to every lab. Which arguments it takes, and
of which types, stands where the lab is made; a kind adds the bounds of the numbers.

One more kind of lab is one more entry in `KINDS`, and the names of what it alone can do in
`actions.py`.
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
# Arguments that are objects with figures: where their class is.
OBJECTS = {
    "faults": ("redislab.worlds.sim.faults", "Faults"),
    "work": ("redislab.worlds.sim.work", "Work"),
}
# Further options of worlds that a scenario may have.
OPTIONS: dict[str, Any] = {
    "messages_max": int | None,
    "bytes_max": int | None,
    "patience_seconds": float | int,
    "own_process": bool,
}


@dataclass(frozen=True, slots=True)
class Kind:
    """A kind of lab.

    Attributes:
        name: what stands under "lab" in a scenario's file.
        module, lab: where its class is, and what that is called.
        nodes: the names of the nodes that it begins with, from all of its arguments.
        own: what can be done to it beside what can be done to every lab.
        bounds: the least and the most of arguments that are whole numbers.
        learns_by_looking: whether some of what happens is known only to a lab that looks often.
        named_by_port: whether its servers are named after their ports, which only "sim" repeats.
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
        """All that can be done to it."""
        return (*FAULTS, "partition", "host", "look", "ask", *self.own, "cli")

    @property
    def made_by(self) -> Any:
        """The lab's class."""
        return getattr(import_module(self.module), self.lab)

    def usual(self) -> dict[str, Any]:
        """The arguments, as they are if nobody says otherwise; the seed is none of them."""
        return {k: v for k, v in defaults(self.made_by.__init__).items() if k != "seed"}

    def names_by_place(self, setup: Mapping[str, Any], many: int) -> list[str]:
        """What a scenario calls so many servers that are named after ports; else empty.

        It calls them as "sim" does, in the order of their start, whichever ports they had.
        """
        return _ports(setup, many) if self.named_by_port else []

    def setup_of(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """The arguments of a lab as plain data, without those that are as they would be anyhow.

        Raises:
            ValueError: one of them is an object that JSON has no words for.
        """
        return {k: plain(k, v) for k, v in unusual(self.made_by.__init__, arguments).items()}

    def checked(self, told: object) -> dict[str, Any]:
        """Arguments out of JSON; raises ValueError for what cannot be."""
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
        """Raises ValueError for an argument that no such lab has, whoever makes it."""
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
    """Servers that are named after their ports; a simulation has all ports from the first on."""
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
        # nutcracker takes a 0 for each of them.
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
    """The arguments of a call that may be left out, and what they are then."""
    known = signature(call).parameters.items()
    return {name: each.default for name, each in known if each.default is not each.empty}


def unusual(call: Callable[..., Any], arguments: Mapping[str, Any]) -> dict[str, Any]:
    """The arguments of a call that are not as they would be anyhow.

    Args:
        call: whose.
        arguments: what `locals()` is at its beginning, with the further options among them.
    """
    usual = defaults(call)
    nobodys = {"self", "__class__", "seed", "options"}
    return {
        name: value
        for name, value in arguments.items()
        if name not in nobodys and (name not in usual or value != usual[name])
    }


def plain(name: str, value: Any) -> Any:
    """An argument as JSON has it.

    Raises:
        ValueError: it is an object that JSON has no words for.
    """
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, Real):
        return builtin(value)
    if isinstance(value, Mapping):
        return {str(key): plain(name, each) for key, each in value.items()}
    if isinstance(value, set | frozenset):
        return sorted(plain(name, each) for each in value)  # their order depends on the process
    if isinstance(value, list | tuple | range):
        return [plain(name, each) for each in value]
    if name in OBJECTS and is_dataclass(value) and not isinstance(value, type):
        told = {each.name: getattr(value, each.name) for each in fields(value)}
        usual = {each.name: each.default for each in fields(value)}
        return {key: each for key, each in told.items() if each != usual[key]}
    raise ValueError(f"a scenario has no words for {name}={type(value).__name__}")


def unfold(name: str, value: Any) -> Any:
    """An argument of a lab out of plain data."""
    if name in OBJECTS:
        return _class_of(name)(**value)
    if isinstance(value, Mapping):  # directives, of which some have several lines
        return {k: tuple(each) if isinstance(each, list) else each for k, each in value.items()}
    return value


def code_of(name: str, value: Any) -> str:
    """An argument of a lab as it stands in a program, out of plain data."""
    if name in OBJECTS:
        words = ", ".join(f"{key}={each!r}" for key, each in value.items())
        return f"{OBJECTS[name][1]}({words})"
    return repr(unfold(name, value))


def _class_of(name: str) -> Any:
    module, kind = OBJECTS[name]
    return getattr(import_module(module), kind)


def _fits(value: object, wanted: Any) -> bool:
    """Whether a value is of a type, as the signature of a lab names it."""
    inner, kind = get_args(wanted), get_origin(wanted) or wanted
    if kind is Literal:
        return value in inner
    if kind in {Any, Unpack}:  # further options are looked at by their names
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
