"""Check the `options` of the actions in a scenario (a saved lab run) against the lab's methods."""

import warnings
from collections.abc import Callable
from inspect import Parameter, signature
from typing import Any

import redis.asyncio
from redis.asyncio.connection import AbstractConnection

from redislab.labs.core.arguments import did_you_mean
from redislab.labs.core.faults.faults import Faults
from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.proxy.pool import PoolChanges
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.kinds import CLUSTER, SENTINEL, LabKind
from redislab.labs.scenarios.validation import require, require_number

# The actions whose options are not simply the arguments of the lab's method of the same name.
_FIXED_OPTIONS: dict[str, tuple[str, ...]] = {
    **{name: () for name, row in FAULT_TYPES.items() if not row.is_composite},
    **dict.fromkeys(("host", "stop", "find_lost", "follow"), ()),
    "look": ("brief",),
    "say": ("line", "begins", "commands", "packed"),
    "cli": ("command", "password"),
}
# The lab sets these for the clients that it starts.
_OPTIONS_SET_BY_LAB = frozenset({"host", "port", "connection_pool", "retry"})
# Options of "write" that are fields of the action.
_FIELDS_OF_WRITE = {"rate": "rate", "at": "a"}


class IgnoredOptionWarning(UserWarning):
    """An action has an option that makes no difference to it."""


def check_options(action: Action, kind: LabKind) -> None:
    """Raise ValueError if an option of an action is unknown, given twice, or missing.

    An option that the action would only ignore gets a warning, so that stored scenarios still play.
    """
    do, options = action.do, action.options
    if do in _FIXED_OPTIONS:
        known, required = list(_FIXED_OPTIONS[do]), ["line"] if do == "say" else []
    elif do == "write":
        for name, field in _FIELDS_OF_WRITE.items():
            require(name not in options, f"write has no option {name!r}: use its field {field!r}")
        known, required = ["hash_tag"] if kind is CLUSTER else [], []
    else:
        known, required = _arguments(action, kind)
    listed = ", ".join(known)
    if do in {"write", "load"}:
        known += _client_options(kind)
        listed = f"{listed}{' and ' if listed else ''}the options of a redis-py client"
    for name in options:
        if name not in known:
            hint = did_you_mean(name, known) or f"; it takes {listed or 'none'}"
            problem = f"{do} has no option {name!r:.60}{hint}"
            require(do in _FIXED_OPTIONS, problem)
            warnings.warn(f"{problem} (ignored)", IgnoredOptionWarning, stacklevel=3)
    for name in required:
        require(name in options, f"{do} needs the option {name!r}")
    # redis-py may first use these in a background task, where an error would go unnoticed.
    for name in ("socket_timeout", "socket_connect_timeout"):
        if options.get(name) is not None:
            require_number(options[name], f"{name} of {do}")


def _arguments(action: Action, kind: LabKind) -> tuple[list[str], list[str]]:
    """Return the names that an action's method takes as options, and those that it requires."""
    do = action.do
    if do in FAULT_TYPES:  # its node is the field 'a'
        parameters = _parameters(getattr(Faults, FAULT_TYPES[do].method))
        required = [each.name for each in parameters if each.default is each.empty]
        return [each.name for each in parameters if each.name != "node"], required
    method = getattr(kind.lab_class, "topology" if do == "ask" else do, None)
    if method is None:
        raise ValueError(f"a {kind.lab} cannot {do}")
    parameters = _parameters(method)
    if action.a:  # it becomes the first positional argument
        takes_one = parameters and parameters[0].kind is Parameter.POSITIONAL_OR_KEYWORD
        require(takes_one, f"{do} has no field 'a'")
        first = parameters.pop(0).name
        require(first not in action.options, f"the option {first!r} of {do} repeats its field 'a'")
    known = [each.name for each in parameters]
    if do == "reload":
        known += PoolChanges.__annotations__
    return known, [each.name for each in parameters if each.default is each.empty]


def _client_options(kind: LabKind) -> list[str]:
    """Return the options that the lab passes on to redis-py for a writer or a load."""
    classes: list[Any] = [redis.asyncio.Redis]
    names = []
    if kind is SENTINEL:  # `Sentinel.master_for` gives them to a pool and its connections
        classes = [redis.asyncio.Connection, AbstractConnection]
        names = ["max_connections", "check_connection"]
    names += [each.name for cls in classes for each in _parameters(cls.__init__)]
    return [name for name in names if name not in _OPTIONS_SET_BY_LAB]


def _parameters(method: Callable[..., Any]) -> list[Parameter]:
    """Return the parameters of a method that have names, without `self`."""
    found = list(signature(method).parameters.values())[1:]
    return [each for each in found if each.kind in {each.POSITIONAL_OR_KEYWORD, each.KEYWORD_ONLY}]
