"""Parse and validate the actions in a scenario file (a saved lab run), which may be handwritten.

Every error message describes the problem in one line.
"""

import json
import math
import sys
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, fields, replace
from numbers import Real
from typing import Any

from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.core.limits import MAX_CLUSTER_NODES, MAX_NODES, MAX_RUN_SECONDS
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.client_traffic import decode_traffic
from redislab.textfiles import decode
from redislab.wire.plaintext import TextError, check_utf8, first_smart_quote, normalize_text
from redislab.worlds.base import add_jump, directions

# These actions refer to a pair of hosts.
_LINK_ACTIONS = {"follow", *(name for name, row in FAULT_TYPES.items() if row.target == "link")}
# These actions refer to a writer or a load by name.
_CLIENT_ACTIONS = frozenset({"stop", "find_lost", "stop_load"})
# These actions do not refer to an existing node, host or client.
_UNTARGETED_ACTIONS = frozenset(
    {"write", "host", "look", "ask", "load", "add_shard", "add_master", "reload", "write_for"}
    | {"configure", "add_sentinel", "stop_reshard", "resume_reshard", "start_node"}
)
# Without limits, replaying a scenario with a billion steps would never return.
ACTIONS_MAX = 20_000
POLLS_MAX = 1_000_000
MAX_DEPTH = 20
"""The maximum nesting depth of lists and objects. A recorded scenario needs six levels."""
_TOO_DEEP_ERROR = f"lists and objects are nested more than {MAX_DEPTH} deep"


def read_json(text: str | bytes) -> Any:
    """Parse JSON from text or from file contents, in UTF-8 or with a byte-order mark.

    Raises:
        ValueError: The input is not valid JSON, or is nested too deeply.
    """
    if isinstance(text, bytes):  # PowerShell's > saves a scenario as UTF-16
        text = decode(text, "utf-8", errors="surrogateescape").content
    try:
        data = normalize_text(text)
        check_utf8(data)
    except TextError as error:
        raise ValueError(f"invalid JSON: line {error.line}: {error}") from None
    plain = data.decode()
    require(plain.strip(), "invalid JSON: the text is empty")
    try:
        document = json.loads(plain)
    except json.JSONDecodeError as failure:
        odd = first_smart_quote(plain.split("\n")[failure.lineno - 1])
        hint = f'; {odd} is not an ASCII quote: write "' if odd else ""
        raise ValueError(f"invalid JSON: {failure}{hint}") from None
    except RecursionError:
        raise ValueError(f"cannot parse JSON: {_TOO_DEEP_ERROR}") from None
    except ValueError:
        raise ValueError("a number has too many digits") from None
    require(not _deeper_than(document, MAX_DEPTH), _TOO_DEEP_ERROR)
    return document


def _deeper_than(value: object, levels: int) -> bool:
    """Return whether lists and dicts are nested more than `levels` deep in a value."""
    if not isinstance(value, dict | list):
        return False
    inner = value.values() if isinstance(value, dict) else value
    return levels == 0 or any(_deeper_than(each, levels - 1) for each in inner)


def read_actions(
    data: object, nodes: Collection[str], clients: Collection[str], supported: Collection[str]
) -> list[Action]:
    """Validate the actions from a JSON document, and return them in time order.

    Args:
        data: The value of "actions".
        nodes: The names of the initial nodes.
        clients: The client hosts that exist from the start.
        supported: The names of the supported actions.

    Raises:
        ValueError: An action is invalid or refers to an unknown host. The message says why.
    """
    require(isinstance(data, list), f"actions must be a list, not {_short_repr(data)}")
    listed: list[object] = data  # type: ignore[assignment]
    require(
        len(listed) <= ACTIONS_MAX, f"too many actions: {len(listed):,} (limit {ACTIONS_MAX:,})"
    )
    found = [_read_action(each, supported) for each in listed]
    found.sort(key=lambda action: action.at)
    known_names = _KnownNames(dict.fromkeys(nodes), dict.fromkeys([*nodes, *clients]))
    polls = 0
    for action in found:
        _check_names(action, known_names)
        known_names.update(action)
        polls += action.times
    require(polls <= POLLS_MAX, f"too many polls: {polls:,} (limit {POLLS_MAX:,})")
    return found


def require(condition: object, message: str) -> None:
    """Raise ValueError with a message unless the condition is true."""
    if not condition:
        raise ValueError(message)


def dataclass_from_json(cls: type[Any], data: object) -> Any:
    """Create a dataclass instance from a JSON object.

    Raises:
        ValueError: The data is not an object, or its keys do not match the fields.
    """
    if not isinstance(data, Mapping):
        error = f"{cls.__name__} must be a JSON object, not {_short_repr(data)}"
        raise ValueError(error)  # noqa: TRY004 - what callers raise for bad JSON
    known = [each.name for each in fields(cls)]
    unknown = [name for name in data if name not in known]
    if unknown:
        raise ValueError(
            f"unknown fields {', '.join(unknown)}; {cls.__name__} has {', '.join(known)}"
        )
    try:
        return cls(**data)
    except TypeError as failure:
        raise ValueError(f"{cls.__name__}: {failure}") from None


def require_number(value: object, name: str, minimum: float = 0.0) -> float:
    """Validate a finite number and return it as a float.

    Raises:
        ValueError: The value is not a finite number, or is below the minimum.
    """
    is_real = isinstance(value, Real) and not isinstance(value, bool)
    # Not `isfinite`, which raises for an integer that is too large for a float.
    fits = is_real and abs(value) <= sys.float_info.max  # type: ignore[arg-type]
    if not fits or value < minimum:  # type: ignore[operator]
        more = "" if minimum == -math.inf else f", {minimum:g} or more"
        raise ValueError(f"{name} must be a number{more}, not {_short_repr(value)}")
    return float(value)  # type: ignore[arg-type]


def require_duration(value: object, name: str) -> float:
    """Validate a duration in lab time and return it as a float.

    Raises:
        ValueError: The value is not a number, or is negative or beyond `MAX_RUN_SECONDS`.
    """
    seconds = require_number(value, name)
    limit = f"{MAX_RUN_SECONDS:,.0f} ({MAX_RUN_SECONDS / 86_400:g} days)"
    require(seconds <= MAX_RUN_SECONDS, f"{name} must be at most {limit}, not {seconds:g}")
    return seconds


def check_size(nodes: Collection[str], *, is_cluster: bool) -> None:
    """Raise ValueError if a setup has more nodes than a lab may have."""
    limit, noun = (MAX_CLUSTER_NODES, "cluster") if is_cluster else (MAX_NODES, "lab")
    require(
        len(nodes) <= limit, f"the setup has {len(nodes):,} nodes; a {noun} allows at most {limit}"
    )


def check_jumps(actions: Iterable[Action], *, is_cluster: bool) -> None:
    """Raise ValueError if the jumps of a clock ever add up to more than a lab allows."""
    totals: dict[str, float] = {}
    for action in actions:
        if action.do == "jump":
            total, seconds = totals.get(action.a, 0.0), action.seconds * action.times
            totals[action.a] = add_jump(total, seconds, in_cluster=is_cluster)


def require_int(value: object, name: str, minimum: int, maximum: int) -> int:
    """Validate an integer within inclusive bounds and return it.

    Raises:
        ValueError: The value is not an integer, or is out of bounds.
    """
    if not isinstance(value, int) or isinstance(value, bool) or not minimum <= value <= maximum:
        raise ValueError(
            f"{name} must be an integer from {minimum} to {maximum:,}, not {_short_repr(value)}"
        )
    return value


def _read_action(data: object, supported: Collection[str]) -> Action:
    action: Action = dataclass_from_json(Action, data)
    do = action.do
    if not (isinstance(do, str) and do in supported):
        alike = [name for name in supported if ("." in name) == ("." in str(do))] or supported
        raise ValueError(f"unknown action {_short_repr(do)}; available: {', '.join(alike)}")
    for name in ("at", "jitter", "every"):
        require_duration(getattr(action, name), f"{name} of {do}")
    require_number(action.seconds, f"seconds of {do}", -math.inf if do == "jump" else 0.0)
    require(require_number(action.rate, f"rate of {do}") > 0, f"rate of {do} must be positive")
    require_int(action.times, f"times of {do}", 1, POLLS_MAX)
    for name in ("a", "b", "direction", "refused"):
        value = getattr(action, name)
        require(
            isinstance(value, str), f"{name} of {do} must be a string, not {_short_repr(value)}"
        )
    directions(action.a, action.b, action.direction)
    if action.kept is not None:
        require(
            require_number(action.kept, f"kept of {do}") <= 1,
            f"kept of {do} must be between 0 and 1",
        )
    require(isinstance(action.wipe, bool), f"wipe of {do} must be true or false")
    require(isinstance(action.options, Mapping), f"options of {do} must be a JSON object")
    _check_options(action)
    sides = tuple(
        _require_host_names(each, "a side") for each in _require_list(action.sides, "sides")
    )
    between = _require_host_names(action.between, "between")
    return replace(action, sides=sides, between=between)


def _check_options(action: Action) -> None:
    """Check the options that are used before a lab's own method gets to check them."""
    options = action.options
    if "seconds" in options:
        require_duration(options["seconds"], f"seconds of {action.do}")
    if action.do == "say":
        decode_traffic(options)
        require_int(options.get("line", 1), "line of say", 0, sys.maxsize)
    elif action.do == "cli":
        command = options.get("command")
        require(
            isinstance(command, str), f"command of cli must be a string, not {_short_repr(command)}"
        )


def _require_list(value: object, name: str) -> list[object]:
    require(isinstance(value, list | tuple), f"{name} must be a list, not {_short_repr(value)}")
    return list(value)  # type: ignore[call-overload,no-any-return]


def _require_host_names(value: object, name: str) -> tuple[str, ...]:
    listed = _require_list(value, name)
    fits = all(isinstance(each, str) for each in listed)
    require(fits, f"{name} must be a list of host names, not {_short_repr(value)}")
    return tuple(str(each) for each in listed)


@dataclass(frozen=True, slots=True)
class _KnownNames:
    """The names that exist at a point in a scenario. Dicts keep the order for error messages.

    Attributes:
        nodes: The lab's nodes.
        hosts: The nodes and the client hosts.
        clients: The writers and loads that the lab has started.
    """

    nodes: dict[str, None]
    hosts: dict[str, None]
    clients: dict[str, None] = field(default_factory=dict)

    def update(self, action: Action) -> None:
        """Add any node, host or client that an action creates, named as the lab will name it."""
        host = {"write": action.a, "host": action.a, "say": action.b}.get(action.do, "")
        if action.do in {"write", "load"}:
            kind = "write" if action.do == "write" else action.options.get("kind", "set")
            if tag := action.options.get("hash_tag"):
                kind = f"{{{tag}}}{kind}"
            self.clients[f"{kind}-{len(self.clients) + 1}"] = None
            host = host or str(action.options.get("at", ""))
        elif action.do in {"add_shard", "add_master", "add_replica", "start_node"}:
            servers = [name for name in self.nodes if name.startswith("redis-")]
            host = f"redis-{max(int(name.removeprefix('redis-')) for name in servers) + 1}"
            self.nodes[host] = None
        elif action.do == "add_sentinel":
            host = f"sentinel-{1 + sum(name.startswith('sentinel-') for name in self.nodes)}"
            self.nodes[host] = None
        if host:
            self.hosts[host] = None


def _check_names(action: Action, known_names: _KnownNames) -> None:
    """Raise ValueError if an action refers to a node, host or client that does not exist yet."""
    known, named = known_names.nodes, [action.a]
    row = FAULT_TYPES.get(action.do)
    if action.do in _UNTARGETED_ACTIONS or (row and row.is_composite and not action.a):
        named = []
    elif row and row.target == "host":
        known = known_names.hosts
    elif action.do in _CLIENT_ACTIONS:
        known = known_names.clients
    elif action.do == "partition":
        sides = [host for side in action.sides for host in side]
        known, named = known_names.hosts, [*sides, *action.between]
    elif action.do in _LINK_ACTIONS:
        heals_all = action.do == "heal" and not (action.a or action.b)
        known, named = known_names.hosts, [] if heals_all else [action.a, action.b]
        require(heals_all or action.a != action.b, f"{action.do} needs two different hosts")
    for name in named:
        if name not in known:
            names = ", ".join(known) or "none"
            raise ValueError(f"{action.do}: unknown name {_short_repr(name)}; available: {names}")


def _short_repr(value: object) -> str:
    """Return a value's repr, truncated to 60 characters."""
    text = repr(value)
    return text if len(text) <= 60 else f"{text[:57]}..."
