"""What the run in a link may contain, since a link comes from a stranger and opens by itself.

A run holds only data. Its actions and steps are looked up in fixed lists (`kinds.py` of the
scenarios, `@scripted` of the views), so the only code that it could carry is Lua, which is refused
here. The limits reject at once what would obviously take too long. For everything else, the page
shows the replay's progress, and stops it if it stalls or the reader asks (`book/alive/run.mjs`).
"""

import json
import math
import re
import warnings
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import refusal
from redislab.labs.scenarios.client_traffic import TRAFFIC_BYTES_MAX, decode_traffic
from redislab.labs.scenarios.kinds import LAB_KIND_BY_NAME
from redislab.labs.scenarios.options import IgnoredOptionWarning
from redislab.labs.scenarios.scenario import Scenario
from redislab.labs.scenarios.validation import require, require_number
from redislab.views.core import script

SECONDS_MAX = 3600
NODES_MAX = 64
STEPS_MAX = 10_000
RATE_MAX = 20_000

_SECONDS = tr_noop("{limit:,} seconds")
_NODES = tr_noop("{limit:,} nodes")
_STEPS = tr_noop("{limit:,} steps")
# The largest value of a setting, wherever in a run it appears, and its wording in a message.
_NUMBER_LIMITS = {
    **dict.fromkeys(("at", "until", "seconds"), (SECONDS_MAX, _SECONDS)),
    "nodes": (NODES_MAX, _NODES),
    "rate": (RATE_MAX, tr_noop("{limit:,} requests per second")),
    "bytes_per_second": (20_000_000, tr_noop("{limit:,} bytes per second")),
    **dict.fromkeys(("value_bytes", "payload"), (1_000_000, tr_noop("{limit:,} bytes per value"))),
    **dict.fromkeys(("keys", "sample"), (1_000_000, tr_noop("{limit:,} keys"))),
    "clients": (1000, tr_noop("{limit:,} clients")),
    "times": (100_000, tr_noop("{limit:,} polls")),
    "with": (RATE_MAX, tr_noop("{limit:,} as the argument of a step")),
}
# Every way to give a server Lua, at a prompt or in RESP. A renamed command could hide the others.
_LUA = re.compile(
    r"(?<![\w:])(eval(_ro)?|(script|function)\s+(\$\S+\s+)?(load|restore)|rename-command)(?![\w:])",
    re.IGNORECASE,
)
_HEX_ESCAPE = re.compile(r"\\x([0-9a-fA-F]{2})")
_NO_QUOTES = str.maketrans("", "", "\"'\\")


class LinkError(ValueError):
    """A link can't be made or opened. The message says why, in the reader's language."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        refusal(self)


def check_run(run: Mapping[str, Any], time: float) -> None:
    """Raise LinkError unless a scenario or a view script is valid and within the limits."""
    _check_limit(time, SECONDS_MAX, _SECONDS)
    texts = []
    for name, value in _leaves(run):
        if isinstance(value, str):
            texts.append(value)
        elif isinstance(value, float) and not math.isfinite(value):
            raise LinkError(tr("The run is invalid: {value} is not a usable number.", value=value))
        elif isinstance(value, int | float) and name in _NUMBER_LIMITS:
            _check_limit(value, *_NUMBER_LIMITS[name])
    _check_no_lua(" ".join(texts))
    try:
        (_check_script if "steps" in run else _check_scenario)(run)
    except LinkError:
        raise
    except ValueError as error:
        raise LinkError(tr("The run is invalid: {problem}.", problem=f"{error!s:.300}")) from None
    except TypeError, LookupError, AttributeError:
        raise LinkError(
            tr("The run is invalid: a value is missing or has the wrong type.")
        ) from None


def _check_script(run: Mapping[str, Any]) -> None:
    script.read(json.dumps(run))
    _check_limit(len(run["steps"]), STEPS_MAX, _STEPS)
    require(isinstance(run["made"], dict), tr("its settings must be an object"))
    for step in run["steps"]:
        require_number(step["at"], "the time of a step")
        parts = ((step["do"], str), (step["with"], list), (step.get("named", {}), dict))
        require(all(isinstance(*each) for each in parts), tr("a step is malformed"))
    if "lab" in run:
        _check_scenario(run["lab"])


def _check_scenario(run: Mapping[str, Any]) -> None:
    actions = run.get("actions", [])
    _check_limit(len(actions), STEPS_MAX, _STEPS)
    _check_traffic([each.get("options", {}) for each in actions if each["do"] == "say"])
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", IgnoredOptionWarning)
        scenario = Scenario.from_json(json.dumps(run))
    kind = LAB_KIND_BY_NAME[scenario.lab]
    initial = kind.nodes(kind.default_arguments() | dict(scenario.setup))
    added = sum(
        each.times for each in scenario.actions if each.do.startswith(("add_", "start_node"))
    )
    _check_limit(len(initial) + added, NODES_MAX, _NODES)


def _check_traffic(sends: list[Mapping[str, Any]]) -> None:
    """Check what clients send. It may be compressed, and a command may be split across sends."""
    streams: defaultdict[object, bytearray] = defaultdict(bytearray)
    size = 0
    for options in sends:
        data = decode_traffic(options) or b""
        size += len(data)
        _check_limit(size, TRAFFIC_BYTES_MAX, tr_noop("{limit:,} bytes of client traffic"))
        streams[options.get("line")] += data
    for stream in streams.values():
        _check_no_lua(stream.decode("latin-1"))


def _check_no_lua(text: str) -> None:
    """Look at the text both as it is and without the quoting of redis-cli."""
    unquoted = _HEX_ESCAPE.sub(lambda found: chr(int(found[1], 16)), text).translate(_NO_QUOTES)
    if _LUA.search(text) or _LUA.search(unquoted):
        raise LinkError(
            tr(
                "A link can't carry code, and this run mentions EVAL, SCRIPT LOAD, FUNCTION LOAD,"
                " FUNCTION RESTORE or rename-command."
            )
        )


def _check_limit(value: float, limit: int, wording: str) -> None:
    if not value <= limit:
        amount = tr(wording, limit=limit)
        raise LinkError(tr("The run is too large: a link allows at most {amount}.", amount=amount))


def _leaves(value: object, name: str = "") -> Iterator[tuple[str, object]]:
    """Yield the keys and scalars of JSON data in order, each with the nearest key above it."""
    if isinstance(value, Mapping):
        for key, each in value.items():
            yield name, key
            yield from _leaves(each, key)
    elif isinstance(value, list | tuple):
        for each in value:
            yield from _leaves(each, name)
    else:
        yield name, value
