"""The lab types that a scenario (a saved lab run) supports, and how their arguments are stored.

A `LabKind` describes a type of lab: its name in scenario files, its initial nodes, and the actions
that it supports beyond the common ones. Argument names and types come from the lab's constructor;
the kind adds the bounds of the numeric ones.

To support another lab, add an entry to `LAB_KIND_BY_NAME`.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, fields, is_dataclass
from importlib import import_module
from inspect import signature
from numbers import Real
from types import UnionType
from typing import Any, Literal, Union, Unpack, get_args, get_origin, get_type_hints

from redislab.labs.core.arguments import did_you_mean
from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.core.limits import check_config
from redislab.labs.scenarios.actions import ActionName, builtin_number
from redislab.labs.scenarios.validation import require, require_int

NODES_MAX = 50
FIRST_PORT = 6379
_MILLISECONDS_BOUNDS = (1, 86_400_000)
_COUNT_BOUNDS = (1, NODES_MAX)
_MONITORED_CHANGES: tuple[ActionName, ...] = ("add_replica", "add_sentinel", "remove", "configure")
# Arguments whose values are dataclasses, with the module and name of each class.
DATACLASS_ARGUMENTS = {
    "faults": ("redislab.worlds.sim.faults", "NetworkSettings"),
    "work": ("redislab.worlds.sim.work", "Work"),
}
# The other world options that a scenario may contain, with their types.
WORLD_OPTION_TYPES: dict[str, Any] = {
    "messages_max": int | None,
    "bytes_max": int | None,
    "max_wait_s": float | int,
    "own_process": bool,
}


@dataclass(frozen=True, slots=True)
class LabKind:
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
    extra_actions: tuple[ActionName, ...]
    bounds: Mapping[str, tuple[int, int]]
    needs_polling: bool = False
    named_by_port: bool = False

    @property
    def supported_actions(self) -> tuple[ActionName, ...]:
        """The names of all actions that this type of lab supports."""
        faults = (name for name, row in FAULT_TYPES.items() if not row.needs_url)
        return (*faults, "host", "look", "ask", *self.extra_actions, "cli")

    @property
    def lab_class(self) -> Any:
        """The lab class, imported on first use."""
        return getattr(import_module(self.module), self.lab)

    def default_arguments(self) -> dict[str, Any]:
        """Return the default constructor arguments, except the seed."""
        return {k: v for k, v in defaults(self.lab_class.__init__).items() if k != "seed"}

    def canonical_names(self, setup: Mapping[str, Any], count: int) -> list[str]:
        """Return the names that a scenario uses for servers named after ports, or an empty list.

        These are the names from "sim", in start order, regardless of the actual ports.
        """
        return _port_names(setup, count) if self.named_by_port else []

    def serialize_setup(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Return the non-default constructor arguments as JSON-serializable data.

        Raises:
            ValueError: An argument cannot be serialized.
        """
        return {
            k: serialize_argument(k, v)
            for k, v in non_default_arguments(self.lab_class.__init__, arguments).items()
        }

    def validate_setup(self, data: object) -> dict[str, Any]:
        """Return a scenario file's "setup" object as a dict; raise ValueError if it is invalid."""
        require(isinstance(data, Mapping), f"setup must be an object of arguments for {self.lab}")
        setup: dict[str, Any] = dict(data)  # type: ignore[call-overload]
        known = [*self.default_arguments(), *DATACLASS_ARGUMENTS, *WORLD_OPTION_TYPES]
        unknown = [name for name in setup if name not in known]
        require(not unknown, f"{', '.join(unknown)}: {self.lab} takes {', '.join(known)}")
        self.check(setup)
        for name in DATACLASS_ARGUMENTS:
            if name in setup:
                require(isinstance(setup[name], Mapping), f"{name} must be a JSON object")
                try:
                    _class_of(name)(**setup[name])
                except (TypeError, ValueError) as failure:
                    raise ValueError(f"{name}: {failure}") from None
        return setup

    def check(self, arguments: Mapping[str, Any]) -> None:
        """Raise ValueError if a constructor argument has the wrong type or is out of range."""
        types = get_type_hints(self.lab_class.__init__) | WORLD_OPTION_TYPES
        bounds = {"seed": (-(2**63), 2**63), **self.bounds}
        for name, value in arguments.items():
            annotation = types.get(name, Any)
            if name in bounds and not (value is None and _matches_type(None, annotation)):
                require_int(value, name, *bounds[name])
                continue
            if get_origin(annotation) is Literal and isinstance(value, str):
                known = get_args(annotation)
                message = f"unknown {name} {value!r}; available: {', '.join(known)}"
                require(value in known, message + did_you_mean(value, known))
            else:
                fits = _matches_type(value, annotation)
                require(fits, f"{name} of {self.lab} cannot be {value!r}")
        check_config(arguments.get("config") or {})


def _numbered_names(name: str, count: int) -> list[str]:
    return [f"{name}-{index + 1}" for index in range(count)]


def _port_names(arguments: Mapping[str, Any], count: int) -> list[str]:
    """Return server names for consecutive ports, as a simulation assigns them."""
    first = arguments.get("port") or FIRST_PORT
    return [f"redis-{first + index}" for index in range(count)]


SINGLE = LabKind(
    "single",
    "redislab.labs.single",
    "SingleLab",
    lambda arguments: _port_names(arguments, 1),
    extra_actions=("say", "write", "stop", "configure"),
    bounds={"port": (0, 65_535)},
    named_by_port=True,
)
REPLICATION = LabKind(
    "replication",
    "redislab.labs.replication.lab",
    "ReplicationLab",
    lambda arguments: _port_names(arguments, arguments["replicas"] + 1),
    extra_actions=(
        *("say", "write_for", "promote", "follow", "add_replica", "write", "stop"),
        *("remove", "configure"),
    ),
    bounds={"replicas": (0, NODES_MAX)},
    named_by_port=True,
)
SENTINEL = LabKind(
    "sentinel",
    "redislab.labs.sentinel.lab",
    "SentinelLab",
    lambda arguments: [
        *_numbered_names("redis", arguments["replicas"] + 1),
        *_numbered_names("sentinel", arguments["sentinels"]),
    ],
    extra_actions=("failover", "write", "stop", "find_lost", *_MONITORED_CHANGES),
    bounds={
        "replicas": (0, NODES_MAX),
        "sentinels": _COUNT_BOUNDS,
        "quorum": _COUNT_BOUNDS,
        "down_after_ms": _MILLISECONDS_BOUNDS,
        "failover_timeout_ms": _MILLISECONDS_BOUNDS,
        "parallel_syncs": _COUNT_BOUNDS,
    },
)
RING = LabKind(
    "ring",
    "redislab.labs.proxy.ring_lab",
    "RingLab",
    lambda arguments: [
        *_numbered_names("redis", arguments["shards"]),
        *_numbered_names("proxy", arguments["proxies"]),
    ],
    extra_actions=("load", "stop_load", "find_lost", "add_shard", "remove_shard", "reload"),
    bounds={
        "shards": _COUNT_BOUNDS,
        "proxies": _COUNT_BOUNDS,
        # nutcracker accepts 0 for each of these.
        "server_failure_limit": (0, 1_000_000),
        "server_retry_timeout_ms": (0, _MILLISECONDS_BOUNDS[1]),
        "timeout_ms": (0, _MILLISECONDS_BOUNDS[1]),
    },
    needs_polling=True,
)
CLUSTER = LabKind(
    "cluster",
    "redislab.labs.cluster.lab",
    "ClusterLab",
    lambda arguments: _numbered_names("redis", arguments["masters"] * (1 + arguments["replicas"])),
    extra_actions=(
        *("failover", "write", "stop", "find_lost"),
        *("reshard", "add_master", "add_replica", "remove"),
        *("start_reshard", "stop_reshard", "resume_reshard", "start_node", "configure"),
    ),
    bounds={
        "masters": _COUNT_BOUNDS,
        "replicas": (0, NODES_MAX),
        "node_timeout_ms": _MILLISECONDS_BOUNDS,
    },
)
STACK = LabKind(
    "stack",
    "redislab.labs.stack.lab",
    "StackLab",
    lambda arguments: [
        *_numbered_names("redis", arguments["shards"] * (1 + arguments["replicas"])),
        *_numbered_names("proxy", arguments["proxies"]),
        *_numbered_names("sentinel", arguments["sentinels"]),
    ],
    extra_actions=("load", "stop_load", "find_lost", *_MONITORED_CHANGES),
    bounds={
        **RING.bounds,
        **{name: SENTINEL.bounds[name] for name in ("replicas", "sentinels", "quorum")},
        "down_after_ms": _MILLISECONDS_BOUNDS,
        "failover_timeout_ms": _MILLISECONDS_BOUNDS,
        "garp_refresh_s": (0, 86_400),
    },
    needs_polling=True,
)
LAB_KIND_BY_NAME = {
    each.name: each for each in (SENTINEL, RING, CLUSTER, STACK, SINGLE, REPLICATION)
}


def defaults(function: Callable[..., Any]) -> dict[str, Any]:
    """Return the default values of a function's optional parameters."""
    known = signature(function).parameters.items()
    return {name: each.default for name, each in known if each.default is not each.empty}


def non_default_arguments(
    function: Callable[..., Any], arguments: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the arguments of a call that differ from their defaults.

    Args:
        function: The called function.
        arguments: Its `locals()` on entry, merged with its extra keyword arguments.
    """
    default_values = defaults(function)
    ignored = {"self", "__class__", "seed", "options"}
    return {
        name: value
        for name, value in arguments.items()
        if name not in ignored and (name not in default_values or value != default_values[name])
    }


def serialize_argument(name: str, value: Any) -> Any:
    """Convert an argument to JSON-serializable data.

    Raises:
        ValueError: The value cannot be serialized.
    """
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, Real):
        return builtin_number(value)
    if isinstance(value, Mapping):
        return {str(key): serialize_argument(name, each) for key, each in value.items()}
    if isinstance(value, set | frozenset):
        return sorted(
            serialize_argument(name, each) for each in value
        )  # set order varies between processes
    if isinstance(value, list | tuple | range):
        return [serialize_argument(name, each) for each in value]
    if name in DATACLASS_ARGUMENTS and is_dataclass(value) and not isinstance(value, type):
        values = {each.name: getattr(value, each.name) for each in fields(value)}
        default_values = {each.name: each.default for each in fields(value)}
        return {key: each for key, each in values.items() if each != default_values[key]}
    raise ValueError(f"a scenario cannot serialize {name}={type(value).__name__}")


def deserialize_argument(name: str, value: Any) -> Any:
    """Convert serialized data back into a constructor argument."""
    if name in DATACLASS_ARGUMENTS:
        return _class_of(name)(**value)
    if isinstance(value, Mapping):  # directives; a repeated one is a tuple
        return {k: tuple(each) if isinstance(each, list) else each for k, each in value.items()}
    return value


def argument_source(name: str, value: Any) -> str:
    """Return the Python source for a serialized constructor argument."""
    if name in DATACLASS_ARGUMENTS:
        words = ", ".join(f"{key}={each!r}" for key, each in value.items())
        return f"{DATACLASS_ARGUMENTS[name][1]}({words})"
    return repr(deserialize_argument(name, value))


def _class_of(name: str) -> Any:
    """Import and return the dataclass of a constructor argument in `DATACLASS_ARGUMENTS`."""
    module, kind = DATACLASS_ARGUMENTS[name]
    return getattr(import_module(module), kind)


def _matches_type(value: object, annotation: Any) -> bool:
    """Return whether a value matches a type annotation from a lab's signature."""
    inner, kind = get_args(annotation), get_origin(annotation) or annotation
    if kind is Literal:
        return value in inner
    if kind in {Any, Unpack}:  # extra options are validated by name
        return True
    if kind in {Union, UnionType}:
        return any(_matches_type(value, each) for each in inner)
    if kind is int:
        return isinstance(value, int) and not isinstance(value, bool)
    if issubclass(kind, Collection) and not issubclass(kind, str | Mapping):
        if not isinstance(value, Collection) or isinstance(value, str | Mapping):
            return False
        return all(_matches_type(each, inner[0]) for each in value)
    return isinstance(value, kind)
