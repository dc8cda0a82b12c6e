"""`ApplicationView`: requests that flow, hit, miss and queue, with a dashboard and controls.

`app.view()` shows any application, live in the cell that made it. A recording never carries code,
so a page can take one over only if the application runs named strategies:

```python
lab = SingleLab()
view = ApplicationView.start(lab, "cache-aside", "no cache", workload=Workload(rate=200), ttl=30)
view.watch.run_for(3)
view.watch.expire("product:1")
view.watch.say("The hot key has expired.")
view.watch.run_for(5)
view.add_button("Delete product 2", "command", "DEL product:2")
view.add_button("Slow database", "change", latency=0.5, hint="500 ms for each query")
view.feature("expire the hot key", "strategy", "Slow database")
view.suggest((lab.node, "TTL product:1"))
```

Tell a story only with the steps of `view.watch`, because a replay repeats nothing else: `flush`,
`expire`, `command`, `cli`, `change`, `deploy`, `follow`, `say`, `kill`, `restart` and so on.
After a flush, an expiry or a fault, the caption comes to its result by itself (`impacts.py`).

A step that needs code takes two small subclasses and a row in `views/core/registry.py`, whose
`name` is the view's `script_name`. The arguments of a step are numbers and strings.

```python
class ScanWatch(ApplicationWatch):
    @scripted
    def scan(self, count: int) -> None:
        self.do(lambda: self.app.warm(f"old:{n}" for n in range(count)))
        self.mark("scan")


class ScanView(ApplicationView):
    watch_class, script_name = ScanWatch, "scan"

    def own_controls(self) -> list[Control]:
        return [self.button("scan", lambda: self.watch.scan(1000), "Read 1,000 old rows")]
```
"""

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any, ClassVar, Self

from redislab.caching.application import Application
from redislab.caching.database import Database
from redislab.caching.strategies import DEFAULT_TTL
from redislab.caching.workload import Workload
from redislab.i18n import tr, tr_noop, trc
from redislab.labs.lab import Lab
from redislab.labs.scenarios.validation import require
from redislab.views.caching.captions import newest_master
from redislab.views.caching.watch import ApplicationWatch
from redislab.views.core.controls import Control, ControlKind, Option, Value
from redislab.views.core.fallback import fallback_for, line_chart_svg, table_html
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import Frame, Json, Recording
from redislab.views.core.script import replay_script

TRAFFIC_FACTORS = (0.1, 0.25, 0.5, 1, 1.5, 2, 3)  # of the initial rate
QUEUE_LIMIT_SECONDS = (0.1, 0.5, 2)  # of the database's work
_FALLBACK_ROWS_MAX = 12


class ApplicationView(LabView[Lab]):
    """A view of an application's users, cache and database. It starts the traffic.

    Its controls are "flush the cache", "expire the hot key", "warm the cache", "traffic",
    "queue limit" and, with several strategies, "strategy". The module's docstring shows how to add
    more. The servers of an attached lab are drawn as one node, and cannot be flushed or broken.

    Args:
        app: The application, or its watch.

    Attributes:
        watch: The watch that records the application and performs the steps.
        script_name: The name under which `views/core/registry.py` lists this class.
    """

    watch: ApplicationWatch
    watch_class: ClassVar[type[Any]] = ApplicationWatch
    script_name: ClassVar[str] = "application"
    featured: tuple[str, ...] = ("flush the cache", "expire the hot key", "strategy", "traffic")
    hint = tr_noop("Click a cache node or its link.")

    def __init__(self, app: Application | ApplicationWatch) -> None:
        watch = app if isinstance(app, ApplicationWatch) else self.watch_class(_checked(app))
        self._buttons: list[dict[str, Any]] = []
        watch.view_settings = {"view": self.script_name, "buttons": self._buttons}
        super().__init__(watch)
        watch.recorder.listen(self._update_fields)

    @classmethod
    def start(
        cls,
        lab: Lab,
        *strategies: str,
        workload: Workload | None = None,
        database: Database | None = None,
        ttl: float = DEFAULT_TTL,
        warm: bool = True,
    ) -> Self:
        """Start an application on named strategies, and return a view that a page can take over.

        Args:
            lab: The lab with the cache.
            strategies: Names from `redislab.caching.strategies`. The first one runs, and the reader
                can switch to the others. The default is "cache-aside".
            workload: The traffic.
            database: The database.
            ttl: The seconds for which the strategies cache a value.
            warm: Whether the cache begins with all rows.

        Raises:
            ValueError: There is no such strategy.
        """
        settings = {"workload": workload, "database": database, "ttl": ttl, "warm": warm}
        return cls(cls.watch_class.start(lab, *strategies, **settings))

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> Self:
        """Return the view that results from replaying a script up to a time of the lab's clock."""
        watch = cls.watch_class.from_script(script_data)
        try:
            view = cls(watch)
            for each in script_data["buttons"]:
                view._add_button(each)
            replay_script(watch, script_data, min(time, script_data["until"]))
        except BaseException:
            watch.lab.close()
            raise
        return view

    @property
    def app(self) -> Application:
        """The application."""
        return self.watch.app

    def add_button(self, label: str, step: str, *args: Any, hint: str = "", **kwargs: Any) -> None:
        """Add a button that performs a step of the watch. Do that before you display the view.

        Args:
            label: The text on the button, which is also its name for `feature`.
            step: The name of a step of the watch, such as "command" or "change".
            args: The step's arguments: numbers and strings.
            hint: The tooltip.
            kwargs: The step's keyword arguments.

        Raises:
            ValueError: The watch has no such step, or the label is taken.
        """
        self._add_button({"label": label, "do": step, "with": args, "named": kwargs, "hint": hint})

    def suggest_on_master(self, *lines: str) -> None:
        """Offer commands under the prompt, for whichever server is the master at each moment."""

        def on_master(frame: Frame) -> list[tuple[str, str]]:
            nodes: Any = frame.state["nodes"]
            master = newest_master(nodes)
            return [(master, line) for line in lines if master]

        self.recorder.set_meta(suggested_on_master=list(lines))  # for a page that takes over
        self._prompt.keep_suggesting(on_master)
        self._controls_changed()

    def restore_controls(self, meta: Mapping[str, Any]) -> None:
        """Apply a recording's choices, including those of `suggest_on_master`."""
        super().restore_controls(meta)
        if lines := meta.get("suggested_on_master"):
            self.suggest_on_master(*lines)

    def own_controls(self) -> list[Control]:
        """Return the controls that a subclass adds."""
        return []

    def field(
        self,
        name: str,
        options: Iterable[Value | Option],
        apply: Callable[[Any], object],
        hint: str = "",
    ) -> Control:
        """Return a field for a setting that is in the watch's `control_values`.

        Names become labeled buttons, and amounts a drop-down list.
        """

        def choose() -> None:
            self.run_action(name, lambda: apply(control.value))
            control.value = self.watch.control_values()[name]

        value = self.watch.control_values()[name]
        kind: ControlKind = "toggle" if isinstance(value, str) else "choice"
        control = Control(kind, name, choose, options=options, value=value, hint=hint)
        return control

    def rows(self) -> list[list[Control]]:
        """Return the controls for the cache, the settings and time."""
        watch = self.watch
        added = [
            self.button(
                each["label"],
                partial(getattr(watch, each["do"]), *each["with"], **each["named"]),
                each["hint"],
            )
            for each in self._buttons
        ]
        flush = self.button(tr_noop("flush the cache"), watch.flush, tr("FLUSHALL on every master"))
        cache = [
            *([flush] if watch.owns_cache else []),
            self.button(
                tr_noop("expire the hot key"),
                watch.expire,
                tr("End the most popular key's TTL now"),
            ),
            self.button(tr_noop("warm the cache"), watch.warm, tr("Load every row, at no cost")),
        ]
        skip = self.run_buttons() if self._steps_time else []
        rows = [[*self.own_controls(), *added], cache, self._settings(), skip, self.time_controls()]
        return [row for row in rows if row]

    def close(self) -> None:
        """Stop recording; the recording stays displayed, and the application keeps running."""
        super().close()
        self.watch.close()

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        abilities = super()._abilities(live=live)
        return abilities if self.watch.owns_cache else abilities | {"hint": ""}

    def _add_button(self, button: dict[str, Any]) -> None:
        step = getattr(type(self.watch), str(button["do"]), None)
        require(getattr(step, "is_scripted", False), f"the watch has no step {button['do']!r}")
        require(not self.channels, "add buttons before you display the view")
        require(button["label"] not in self.panel, f"the label {button['label']!r} is taken")
        self._buttons.append(button)
        self._panel = None

    def _update_fields(self, _frame: Frame) -> None:
        """Show settings that a step or a cell has changed."""
        for name, value in self.watch.control_values().items():
            if self._panel is not None and name in self._panel:
                control = self._panel[name]
                if value not in control.values:
                    control.set_options([*control.options, value])
                control.value = value

    def _settings(self) -> list[Control]:
        watch, database = self.watch, self.app.database
        rate = watch.script.init_args.get("workload", {}).get("rate", self.app.workload.rate)
        rates = {rate * factor for factor in TRAFFIC_FACTORS}
        rates |= {self.app.workload.rate, *self._values_in_script("rate")}
        limits = {round(database.capacity * seconds) for seconds in QUEUE_LIMIT_SECONDS}
        used = (database.queue_limit, *self._values_in_script("queue_limit"))
        limits |= {limit for limit in used if limit is not None}
        fields = [
            self.field(
                tr_noop("traffic"),
                [(f"{each:,g}/s", each) for each in sorted(rates)],
                lambda value: watch.change(rate=value),
                tr("Requests per second"),
            ),
            self.field(
                tr_noop("queue limit"),
                [
                    (trc("queue limit", "none"), None),
                    *((f"{each:,}", each) for each in sorted(limits)),
                ],
                lambda value: watch.change(queue_limit=value),
                tr("The database refuses queries while so many are waiting"),
            ),
        ]
        if len(watch.strategies) > 1:
            hint = tr("The code that runs")
            fields.insert(0, self.field(tr_noop("strategy"), watch.strategies, watch.deploy, hint))
        return fields

    def _values_in_script(self, setting: str) -> list[Any]:
        """Return the values that steps and buttons give a setting, which its field must offer."""
        named = (each.get("named", {}) for each in (*self.watch.script.steps, *self._buttons))
        return [each[setting] for each in named if setting in each]


def _checked(app: object) -> Application:
    if not isinstance(app, Application):
        raise TypeError(f"expected an Application, not {app!r}")
    return app


@fallback_for("application")
def _application_fallback(recording: Recording) -> str:
    frames: list[tuple[float, Any]] = [(frame.time, frame.state) for frame in recording.frames]
    top = max((state["queries"] for _, state in frames), default=0)
    chart = line_chart_svg(
        [(time, state["queries"]) for time, state in frames],
        alt=tr(
            "Database queries per second over {seconds:.0f} seconds, at most {top:,.0f}",
            seconds=recording.seconds,
            top=top,
        ),
        low=f"{recording.seconds:.0f} s",
        high=tr("{rate:,.0f} queries per second", rate=top),
    )
    stride = len(frames) // _FALLBACK_ROWS_MAX + 1
    rows = [(f"{time:.1f}", state["caption"]) for time, state in frames[::-stride][::-1]]
    return chart + table_html((tr("time (s)"), tr("what is happening")), rows, numbers=(0,))
