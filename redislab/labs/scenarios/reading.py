"""Parse and validate the actions in a scenario file, which may be handwritten.

Every error message describes the problem in one line.
"""

from __future__ import annotations

import json
import math
import sys
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, fields, replace
from numbers import Real
from typing import Any

from redislab.labs.limits import MAX_CLUSTER_NODES, MAX_NODES, MAX_RUN_SECONDS
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.spoken import spoken
from redislab.wire.plaintext import TextError, check_utf8, odd_quote, plain_text
from redislab.worlds.base import add_jump, directions

_OF_LINKS = frozenset({"cut", "delay", "heal", "drop", "follow"})
_OF_CLIENTS = frozenset({"stop", "find_lost", "stop_load"})
# These actions do not refer to an existing node, host or client.
_OF_NOBODY = frozenset(
    {"write", "host", "look", "ask", "load", "add_shard", "add_master", "reload", "write_for"}
)
# Without limits, replaying a scenario with a billion steps would never return.
ACTIONS_MAX = 20_000
LOOKS_MAX = 1_000_000
MAX_DEPTH = 20
"""The maximum nesting depth of lists and objects. A recorded scenario needs six levels."""
_TOO_DEEP = f"lists and objects are nested more than {MAX_DEPTH} deep"


def read_json(text: str | bytes) -> Any:
    """Parse JSON from text or from file contents in any supported encoding.

    Raises:
        ValueError: The input is not valid JSON, or is nested too deeply.
    """
    try:
        data = plain_text(text)
        check_utf8(data)
    except TextError as wrong:
        raise ValueError(f"this is not JSON: line {wrong.line}: {wrong}") from None
    plain = data.decode()
    require(plain.strip(), "this is not JSON: the text is empty")
    try:
        document = json.loads(plain)
    except json.JSONDecodeError as failure:
        odd = odd_quote(plain.split("\n")[failure.lineno - 1])
        why = f'; {odd} is no quotation mark: write "' if odd else ""
        raise ValueError(f"this is not JSON: {failure}{why}") from None
    except RecursionError:
        raise ValueError(f"this is not JSON that can be read: {_TOO_DEEP}") from None
    except ValueError:
        raise ValueError("a number has thousands of digits") from None
    require(not _deeper_than(document, MAX_DEPTH), _TOO_DEEP)
    return document


def _deeper_than(value: object, levels: int) -> bool:
    if not isinstance(value, dict | list):
        return False
    inner = value.values() if isinstance(value, dict) else value
    return levels == 0 or any(_deeper_than(each, levels - 1) for each in inner)


def read_actions(
    told: object, nodes: Collection[str], clients: Collection[str], can: Collection[str]
) -> list[Action]:
    """Validate the actions from a JSON document, and return them in time order.

    Args:
        told: The value of "actions".
        nodes: The names of the initial nodes.
        clients: The client hosts that exist from the start.
        can: The names of the supported actions.

    Raises:
        ValueError: An action is invalid or refers to an unknown host. The message says why.
    """
    require(isinstance(told, list), f"actions are a list, not {_short(told)}")
    listed: list[object] = told  # type: ignore[assignment]
    require(len(listed) <= ACTIONS_MAX, f"{len(listed):,} actions are more than {ACTIONS_MAX:,}")
    found = [_read(each, can) for each in listed]
    found.sort(key=lambda action: action.at)
    there = _There(dict.fromkeys(nodes), dict.fromkeys([*nodes, *clients]))
    looks = 0
    for action in found:
        _check_names(action, there)
        there.take(action)
        looks += action.times
    require(looks <= LOOKS_MAX, f"{looks:,} looks are more than {LOOKS_MAX:,}")
    return found


def require(fits: object, what: str) -> None:
    """Raise ValueError with a message unless the condition is true."""
    if not fits:
        raise ValueError(what)


def made(kind: type[Any], told: object) -> Any:
    """Create a dataclass instance from a JSON object.

    Raises:
        ValueError: The data is not an object, or its keys do not match the fields.
    """
    if not isinstance(told, Mapping):
        wrong = f"{kind.__name__} is an object with names, not {_short(told)}"
        raise ValueError(wrong)  # noqa: TRY004 - what callers raise for bad JSON
    known = [each.name for each in fields(kind)]
    strangers = [name for name in told if name not in known]
    if strangers:
        raise ValueError(f"{', '.join(strangers)}: of {kind.__name__} there is {', '.join(known)}")
    try:
        return kind(**told)
    except TypeError as failure:
        raise ValueError(f"{kind.__name__}: {failure}") from None


def number(told: object, name: str, least: float = 0.0) -> float:
    """Validate a finite number and return it as a float.

    Raises:
        ValueError: The value is not a finite number, or is below the minimum.
    """
    is_real = isinstance(told, Real) and not isinstance(told, bool)
    # Not `isfinite`, which raises for an integer that is too large for a float.
    fits = is_real and abs(told) <= sys.float_info.max  # type: ignore[arg-type]
    if not fits or told < least:  # type: ignore[operator]
        more = "" if least == -math.inf else f", {least:g} or more"
        raise ValueError(f"{name} is a number{more}, not {_short(told)}")
    return float(told)  # type: ignore[arg-type]


def duration(value: object, name: str) -> float:
    """Validate a duration in lab time and return it as a float.

    Raises:
        ValueError: The value is not a number, or is negative or beyond `MAX_RUN_SECONDS`.
    """
    seconds = number(value, name)
    limit = f"{MAX_RUN_SECONDS:,.0f} ({MAX_RUN_SECONDS / 86_400:g} days)"
    require(seconds <= MAX_RUN_SECONDS, f"{name} is at most {limit}, not {seconds:g}")
    return seconds


def check_size(nodes: Collection[str], *, is_cluster: bool) -> None:
    """Raise ValueError if a setup has more nodes than a lab may have."""
    limit, what = (MAX_CLUSTER_NODES, "cluster") if is_cluster else (MAX_NODES, "lab")
    require(
        len(nodes) <= limit, f"the setup has {len(nodes):,} nodes; a {what} has {limit} at most"
    )


def check_jumps(actions: Iterable[Action], *, is_cluster: bool) -> None:
    """Raise ValueError if the jumps of a clock ever add up to more than a lab allows."""
    totals: dict[str, float] = {}
    for action in actions:
        if action.do == "jump":
            total, seconds = totals.get(action.a, 0.0), action.seconds * action.times
            totals[action.a] = add_jump(total, seconds, in_cluster=is_cluster)


def whole(told: object, name: str, least: int, most: int) -> int:
    """Validate an integer within inclusive bounds and return it.

    Raises:
        ValueError: The value is not an integer, or is out of bounds.
    """
    if not isinstance(told, int) or isinstance(told, bool) or not least <= told <= most:
        raise ValueError(f"{name} is a whole number from {least} to {most:,}, not {_short(told)}")
    return told


def _read(told: object, can: Collection[str]) -> Action:
    action: Action = made(Action, told)
    do = action.do
    require(
        isinstance(do, str) and do in can,
        f"unknown action {_short(do)}; there are {', '.join(can)}",
    )
    for name in ("at", "jitter", "every"):
        duration(getattr(action, name), f"{name} of {do}")
    number(action.seconds, f"seconds of {do}", -math.inf if do == "jump" else 0.0)
    require(number(action.rate, f"rate of {do}") > 0, f"rate of {do} is above 0")
    whole(action.times, f"times of {do}", 1, LOOKS_MAX)
    for name in ("a", "b", "direction", "refused"):
        value = getattr(action, name)
        require(isinstance(value, str), f"{name} of {do} is text, not {_short(value)}")
    directions(action.a, action.b, action.direction)
    if action.kept is not None:
        require(number(action.kept, f"kept of {do}") <= 1, f"kept of {do} is a share from 0 to 1")
    require(isinstance(action.wipe, bool), f"wipe of {do} is true or false")
    require(isinstance(action.options, Mapping), f"options of {do} are an object with names")
    _check_options(action)
    sides = tuple(_names(each, "a side") for each in _list(action.sides, "sides"))
    between = _names(action.between, "between")
    return replace(action, sides=sides, between=between)


def _check_options(action: Action) -> None:
    """Check the options that are used before a lab's own method gets to check them."""
    options = action.options
    if "seconds" in options:
        duration(options["seconds"], f"seconds of {action.do}")
    if action.do == "say":
        spoken(options)
        whole(options.get("line", 1), "line of say", 0, sys.maxsize)
    elif action.do == "cli":
        command = options.get("command")
        require(isinstance(command, str), f"command of cli is text, not {_short(command)}")


def _list(told: object, name: str) -> list[object]:
    require(isinstance(told, list | tuple), f"{name} is a list, not {_short(told)}")
    return list(told)  # type: ignore[call-overload,no-any-return]


def _names(told: object, name: str) -> tuple[str, ...]:
    listed = _list(told, name)
    fits = all(isinstance(each, str) for each in listed)
    require(fits, f"{name} lists hosts by name, not {_short(told)}")
    return tuple(str(each) for each in listed)


@dataclass(frozen=True, slots=True)
class _There:
    """The names that exist at a point in a scenario. Dicts keep the order for error messages.

    Attributes:
        nodes: The lab's nodes.
        hosts: The nodes and the client hosts.
        clients: The writers and loads that the lab has started.
    """

    nodes: dict[str, None]
    hosts: dict[str, None]
    clients: dict[str, None] = field(default_factory=dict)

    def take(self, action: Action) -> None:
        """Add any node, host or client that an action creates, named as the lab will name it."""
        host = {"write": action.a, "host": action.a, "say": action.b}.get(action.do, "")
        if action.do in {"write", "load"}:
            kind = "write" if action.do == "write" else action.options.get("kind", "set")
            self.clients[f"{kind}-{len(self.clients) + 1}"] = None
            host = host or str(action.options.get("at", ""))
        elif action.do in {"add_shard", "add_master", "add_replica"}:
            servers = [name for name in self.nodes if name.startswith("redis-")]
            host = f"redis-{max(int(name.removeprefix('redis-')) for name in servers) + 1}"
            self.nodes[host] = None
        if host:
            self.hosts[host] = None


def _check_names(action: Action, there: _There) -> None:
    """Raise ValueError if an action refers to a node, host or client that does not exist yet."""
    known, named = there.nodes, [action.a]
    if action.do in _OF_NOBODY:
        named = []
    elif action.do in _OF_CLIENTS:
        known = there.clients
    elif action.do == "partition":
        sides = [host for side in action.sides for host in side]
        known, named = there.hosts, [*sides, *action.between]
    elif action.do in _OF_LINKS:
        heals_all = action.do == "heal" and not (action.a or action.b)
        known, named = there.hosts, [] if heals_all else [action.a, action.b]
        require(heals_all or action.a != action.b, f"{action.do} of a link with one end")
    for name in named:
        if name not in known:
            names = ", ".join(known) or "none"
            raise ValueError(f"{action.do} of {_short(name)}: there are only {names}")


def _short(told: object) -> str:
    """Return a value's repr, truncated to 60 characters."""
    text = repr(told)
    return text if len(text) <= 60 else f"{text[:57]}..."
