"""Record and replay the steps of lesson views (widgets) that keep state outside a lab.

The views of a manual failover, a partition, a hash ring and the gossip model cannot be restored by
replaying a lab's actions alone. So each records its own steps: each call of a `@scripted` method is
one step. The same steps at the same times reproduce the same view.

```json
{"version": 2, "made": {"nodes": 12, "timeout": 5.0}, "steps": [
 {"at": 1.0, "do": "silence", "with": ["n4"]}]}
```

"made" holds the constructor arguments. A step has a time, a method name and its arguments. If the
view has a lab, "lab" holds that lab's scenario (its recorded actions) up to the moment the view was
created.
"""

import json
from collections.abc import Callable, Mapping
from functools import wraps
from math import isfinite
from typing import Any

from redislab.labs.lab import Lab
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core.recording import ROUNDING_SECONDS, Json
from redislab.worlds.address_plans import DOCUMENTATION, LOOPBACK, current_plan, using_plan

# The versions differ only in the addresses of the labs that a view makes.
ADDRESSES_BY_VERSION = {1: LOOPBACK, 2: DOCUMENTATION}
_VERSION_BY_ADDRESSES = {plan: version for version, plan in ADDRESSES_BY_VERSION.items()}


class Script:
    """The ordered log of the steps performed on a view.

    Args:
        now: Returns the current time of the scripted object, in seconds.
        init_args: The object's constructor arguments, as plain data.
    """

    def __init__(self, now: Callable[[], float], init_args: Mapping[str, Any]) -> None:
        self.now = now
        self.init_args = dict(init_args)
        self.steps: list[dict[str, Any]] = []
        self.addresses = current_plan()
        self.in_step = False  # nested steps are part of the outer step

    def to_json(self, **more: Any) -> str:
        """Serialize the script to JSON, with `more` as additional top-level entries."""
        version = _VERSION_BY_ADDRESSES[self.addresses]
        return json.dumps({"version": version, "made": self.init_args, **more, "steps": self.steps})


def scripted[**P, T](method: Callable[P, T]) -> Callable[P, T]:
    """Decorate a method so that each successful call is logged in its object's `script`."""

    @wraps(method)
    def wrapper(*args: P.args, **kwargs: P.kwargs) -> T:
        script: Script = args[0].script  # type: ignore[attr-defined]
        if script.in_step:
            return method(*args, **kwargs)
        step = {"at": script.now(), "do": method.__name__, "with": [_plain(e) for e in args[1:]]}
        named = {name: _plain(each) for name, each in kwargs.items()}
        script.steps.append(step | ({"named": named} if named else {}))
        script.in_step = True
        try:
            with using_plan(script.addresses):
                return method(*args, **kwargs)
        except Exception:
            script.steps.pop()
            raise
        finally:
            script.in_step = False

    vars(wrapper)["is_scripted"] = True
    return wrapper


def script_meta(script: Script, lab: Lab, began: float) -> dict[str, Json]:
    """Return recording metadata that holds a script and its lab's scenario.

    Args:
        script: The recorded steps.
        lab: The lab that the steps act on.
        began: When the script started, in seconds of the lab's clock.

    Returns:
        {"scenario": JSON}, or {} if the lab's arguments cannot be represented in JSON.
    """
    try:
        before = lab.scenario().until(began)
    except ValueError:
        return {}
    return {"scenario": script.to_json(lab=json.loads(before.to_json()))}


def lab_of(script_data: Mapping[str, Any]) -> Lab:
    """Recreate a script's lab in a simulation, as it was when the script started."""
    return Scenario.from_json(json.dumps(script_data["lab"])).play(world="sim")


def _plain(value: Any) -> Any:
    """Return an argument as JSON data; a node becomes its name."""
    return value if value is None or isinstance(value, bool | int | float | str) else str(value)


def read(text: str) -> dict[str, Any]:
    """Parse the output of `Script.to_json`.

    Raises:
        ValueError: The text is not a script of a known version.
    """
    script_data = json.loads(text)
    if (
        not isinstance(script_data, dict)
        or script_data.get("version") not in tuple(ADDRESSES_BY_VERSION)
        or "steps" not in script_data
    ):
        raise ValueError(f"not a view script of version 1 to {max(ADDRESSES_BY_VERSION)}")
    return script_data


def finish_steps(steps: list[dict[str, Any]], until: float, name: str) -> list[dict[str, Any]]:
    """Return the steps up to a time, without stopping before or within a run of `name` steps.

    A run that follows a step of another name is included only if it has begun by that time.
    """
    count = sum(step["at"] <= until + ROUNDING_SECONDS for step in steps)
    if count == 0 or steps[count - 1]["do"] == name:
        while count < len(steps) and steps[count]["do"] == name:
            count += 1
    return steps[:count]


def replay_script(target: Any, script_data: Mapping[str, Any], until: float) -> None:
    """Replay a script's steps up to a time, calling `target.advance_to` between them.

    A step that starts by that time runs to completion.

    Raises:
        ValueError: A step does not name a scripted method.
    """
    for each in script_data["steps"]:
        if each["at"] > until:
            break
        method = getattr(type(target), str(each["do"]), None)
        if not getattr(method, "is_scripted", False):
            raise ValueError(f"{type(target).__name__} has no step {each['do']!r}")
        target.advance_to(each["at"])
        getattr(target, each["do"])(*each["with"], **each.get("named", {}))
    if isfinite(until):
        target.advance_to(until)
