"""The settings that a reader can choose for a lab, and their controls in a running lab's view.

The playground's form (`book/tools/generated/playground.py`) offers the same values for a new lab.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from redislab.i18n import join_list, tr, tr_label, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.views.core.controls import Control, Option, Value
from redislab.views.core.display import View

# The most nodes that a reader can add. Beyond these, the pictures get too crowded to read.
REPLICAS_MAX = 6
SENTINELS_MAX = 7
STACK_REPLICAS_MAX = 2  # per shard
STACK_SENTINELS_MAX = 5


@dataclass(frozen=True)
class Setting:
    """A lab argument or a redis.conf directive, with the values to choose from.

    Attributes:
        key: The name of the argument or the directive.
        label: What readers see, and the name of the control.
        options: The (label, value) pairs, in ascending order, with English labels.
        hint: An English sentence that says what it does, marked with `tr_noop`.
        redis_default: For a directive, its value if `config` doesn't set it. None for an argument.
    """

    key: str
    label: str
    options: tuple[Option, ...]
    hint: str
    redis_default: Value = None

    @property
    def is_directive(self) -> bool:
        """Whether it belongs in the lab's `config`."""
        return self.redis_default is not None

    def as_arguments(self, value: Value) -> dict[str, Any]:
        """Return the keyword arguments that set it to a value."""
        return {"config": {self.key: value}} if self.is_directive else {self.key: value}

    def value_in(self, lab: Lab) -> Value:
        """Return the last configured value, which a command at the prompt does not change."""
        arguments = Internals(lab).arguments
        if not self.is_directive:
            value: Value = arguments[self.key]
            return value
        text = str(arguments["config"].get(self.key, self.redis_default))
        return next((value for _, value in self.options if str(value) == text), text)


def numbers(first: int, last: int) -> tuple[Option, ...]:
    """Return the options from `first` to `last`, inclusive."""
    return tuple((str(each), each) for each in range(first, last + 1))


def milliseconds(*seconds: float) -> tuple[Option, ...]:
    """Return options that readers see in seconds, and whose values are milliseconds."""
    return tuple((f"{each:g} s", round(each * 1000)) for each in seconds)


def words(*values: str) -> tuple[Option, ...]:
    """Return options that readers see as they are."""
    return tuple((each, each) for each in values)


QUORUM = Setting(
    "quorum",
    "quorum",
    numbers(1, SENTINELS_MAX),
    tr_noop("How many Sentinels must agree that the master is down"),
)
DOWN_AFTER = Setting(
    "down_after_ms",
    "down-after",
    milliseconds(1, 2, 5, 10, 30),
    tr_noop("How long a server may be silent before a Sentinel considers it down"),
)
FAILOVER_TIMEOUT = Setting(
    "failover_timeout_ms",
    "failover-timeout",
    milliseconds(5, 10, 30, 60, 180),
    tr_noop("How long a step of a failover may take. Attempts are twice as far apart"),
)
MIN_REPLICAS = Setting(
    "min-replicas-to-write",
    "min-replicas-to-write",
    numbers(0, 3),
    tr_noop("A master refuses writes while fewer replicas keep up"),
    redis_default=0,
)
MAX_LAG = Setting(
    "min-replicas-max-lag",
    "min-replicas-max-lag",
    tuple((f"{each} s", each) for each in (2, 5, 10)),
    tr_noop("A replica that has been silent for longer no longer counts as keeping up"),
    redis_default=10,
)
BACKLOG = Setting(
    "repl-backlog-size",
    "repl-backlog-size",
    words("16kb", "64kb", "256kb", "1mb", "4mb"),
    tr_noop("A replica that has missed more than this needs a full resync"),
    redis_default="1mb",
)
REPL_TIMEOUT = Setting(
    "repl-timeout",
    "repl-timeout",
    tuple((f"{each} s", each) for each in (15, 30, 60)),  # the master pings every ten seconds
    tr_noop("How long a replication link may be silent before it is dropped"),
    redis_default=60,
)
MAXMEMORY = Setting(
    "maxmemory",
    "maxmemory",
    (*words("1mb", "2mb", "4mb"), (tr_noop("no limit"), "0")),
    tr_noop("Beyond this, the server evicts keys or refuses writes"),
    redis_default="0",
)
POLICY = Setting(
    "maxmemory-policy",
    "maxmemory-policy",
    words("noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru"),
    tr_noop("Which keys the server evicts when it reaches maxmemory"),
    redis_default="noeviction",
)
APPENDONLY = Setting(
    "appendonly",
    "appendonly",
    words("no", "yes"),
    tr_noop("Log every write to a file, which a restart reads back"),
    redis_default="no",
)
AUTO_EJECT = Setting(
    "auto_eject",
    "auto_eject_hosts",
    (("false", False), ("true", True)),
    tr_noop("Take a failing shard off the ring, so that its keys go to the others"),
)
RETRY_TIMEOUT = Setting(
    "server_retry_timeout_ms",
    "server_retry_timeout",
    milliseconds(1, 2, 5, 10, 30),
    tr_noop("How long a shard stays ejected"),
)
DISTRIBUTION = Setting(
    "distribution",
    "distribution",
    words("ketama", "modula", "random"),
    tr_noop("How the proxy maps a key to a shard"),
)
NODE_TIMEOUT = Setting(
    "node_timeout_ms",
    "cluster-node-timeout",
    milliseconds(1, 2, 5, 15),
    tr_noop("How long a node may be silent before the others suspect it"),
)

SERVER_SETTINGS = (MAXMEMORY, POLICY, APPENDONLY)
REPLICATION_SETTINGS = (MIN_REPLICAS, MAX_LAG, BACKLOG, REPL_TIMEOUT)
SENTINEL_SETTINGS = (QUORUM, DOWN_AFTER, FAILOVER_TIMEOUT, MIN_REPLICAS, MAX_LAG)
CLUSTER_SETTINGS = (NODE_TIMEOUT,)
RING_SETTINGS = (DISTRIBUTION, AUTO_EJECT, RETRY_TIMEOUT)


def setting_controls(view: View, settings: Sequence[Setting], method: str) -> list[Control]:
    """Return a drop-down list for each setting, which changes the view's lab at once.

    Args:
        view: A view whose `watch` has a `lab` and a `sample` method.
        settings: The settings.
        method: The name of the lab's method that applies them.
    """
    controls = []
    for setting in settings:
        choose = partial(_choose, view, setting, method)
        label, caption = setting.label, tr_label(setting.label)
        controls.append(Control("choice", label, choose, hint=tr(setting.hint), caption=caption))
        _show(controls[-1], setting, _watch_of(view).lab)
    return controls


def show_settings(view: View, settings: Sequence[Setting]) -> None:
    """Make a view's controls show its lab's settings, which a fork or a cell may have changed."""
    for setting in settings:
        if setting.label in view.panel:
            _show(view.panel[setting.label], setting, _watch_of(view).lab)


def check_room(count: int, limit: int, what: str) -> None:
    """Raise a refusal if a view already shows as many nodes of a kind as a reader may add.

    `what` names that kind in the plural. It is translated, or marked with `tr_noop`.
    """
    if count >= limit:
        message = tr_noop("The picture has room for {limit} {nodes}. Remove one first.")
        raise translated_refusal(ValueError, message, limit=limit, nodes=tr_label(what))


def missed_remark(names: Sequence[str], message: str) -> str:
    """Translate a message about the {nodes} that a change did not reach; "" if there are none."""
    return tr(message, nodes=join_list(names, conjunction=False)) if names else ""


def _choose(view: View, setting: Setting, method: str) -> None:
    value = view.panel[setting.label].value

    def apply() -> None:
        watch = _watch_of(view)  # only now, because `run_action` may fork a closed lab
        watch.sample()
        missed = getattr(watch.lab, method)(**setting.as_arguments(value))
        watch.sample()
        message = tr_noop("No answer from {nodes}, which will keep the old value.")
        view.show_message(missed_remark(missed or (), message))

    view.run_action(setting.label, apply)
    show_settings(view, [setting])


def _show(control: Control, setting: Setting, lab: Lab) -> None:
    value, options = setting.value_in(lab), setting.options
    if value not in [each for _, each in options]:
        is_duration = setting.key.endswith("_ms")
        label = f"{value / 1000:g} s" if is_duration and isinstance(value, int) else str(value)
        options = (*options, (label, value))
    control.set_options(options)
    control.value = value


def _watch_of(view: Any) -> Any:
    return view.watch
