"""The stepper of lesson 7.1: interleave a reader and a writer by hand, until the cache is wrong.

`redislab.caching.stepper` holds the requests back, and `static/kind-sequence.js` draws them. Each
step has one frame. Going back repeats the earlier steps on a new lab.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from redislab.caching import strategies
from redislab.caching.interleaving import Call
from redislab.caching.invalidation import LEASE_PREFIX
from redislab.caching.requests import DATABASE
from redislab.caching.stepper import ACTORS, KEY, Cached, Stepper
from redislab.caching.wording import actor_label, problem_text
from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.labs.core.arguments import WorldName
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.lab import Lab
from redislab.labs.single import SingleLab
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.errors import require_open
from redislab.views.core.prompt import Prompt, send_command
from redislab.views.core.recording import Frame, Json, Recorder
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.diagrams.sequence import rows_of
from redislab.views.lessons.stepper_captions import describe_call, judge

STRATEGY_NAMES = (
    "write, then delete",
    "delete, then write",
    "write, then set",
    "set, then write",
    "delayed double delete",
    "lease",
)
"""The strategies that the stepper offers, from `redislab.caching.strategies`."""
LAG_SECONDS = 0.3
"""The lag of the database's replica, when it is switched on."""
STEPS_MAX = 200
ROWS = 7  # of the diagram

_HINT = tr_noop(
    "Each step is one cache command or query. Go back to any step to try another order."
)
_ACTOR_BY_BUTTON = {
    tr_noop("step the reader"): "reader",
    tr_noop("step the writer"): "writer",
    tr_noop("step the other writer"): "other writer",
}


class StepperView(View):
    """A reader and a writer that advance one call at a time, on a lab of their own.

    Args:
        strategy: One of `STRATEGY_NAMES`.
        lagging: Whether the reader queries a database replica that lags by 0.3 s.
        world: Where the cache runs. A recording is always taken over in "sim".
        seed: The lab's seed.

    Attributes:
        stepper: The requests and their application. Starting over replaces it.
        script: The log of the steps so far.

    Raises:
        ValueError: There is no such strategy.
    """

    featured = ("step the reader", "step the writer", "start over", "strategy")
    _prompt: Prompt

    def __init__(
        self,
        strategy: str = STRATEGY_NAMES[0],
        *,
        lagging: bool = False,
        world: WorldName = "sim",
        seed: int = 1,
    ) -> None:
        self._world = world
        self.cell_thread_only = True
        self._open({"strategy": strategy, "lagging": lagging, "seed": seed})
        super().__init__(self.recorder)
        self._prompt = Prompt(self, lambda: self.lab)
        node = next(iter(self.lab.nodes))
        self._prompt.suggest((node, f"{command} {KEY}") for command in ("GET", "TTL", "DEL"))

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> StepperView:
        """Return the view that results from replaying a script up to a step."""
        made = script_data["made"]
        view = cls(made["strategy"], lagging=bool(made["lagging"]), seed=made["seed"])
        try:
            replay_script(view, script_data, time)
        except BaseException:
            view.close()
            raise
        return view

    @property
    def lab(self) -> Lab:
        """The current lab."""
        return self.stepper.app.lab

    @scripted
    def step(self, actor: str) -> None:
        """Let "reader", "writer" or "other writer" make its next call."""
        self._require_room()
        self.stepper.step(actor)
        request = self.stepper.latest[actor]
        if request.failure is not None:
            problem = problem_text(request.failure.problem)
            self._record(tr("The {actor} {problem}.", actor=actor_label(actor), problem=problem))
        elif request.stale is not None:
            count = len(self.stepper.app.report().stale_reads)
            sentence = tr_noop("The next reader gets {value}, a stale read.")
            if count > 1:
                sentence = tr_noop("The next reader gets {value}, which makes {count} stale reads.")
            self._record(tr(sentence, value=request.value, count=count))
        elif taken := [step for step in request.steps if step.started is not None]:
            self._record(describe_call(actor, taken[-1], self._shown_value))
        else:
            self._record(tr("The {actor} waits.", actor=actor_label(actor)))

    @scripted
    def wait(self) -> None:
        """Let a second pass, for a TTL, a delayed delete or a lagging replica."""
        self._require_room()
        self.stepper.app.advance(1.0)
        self._note(tr("a second passes"))
        self._record(tr("A second passes."))

    @scripted
    def cli(self, node: str, line: str) -> None:
        """Type a command at the cache's redis-cli prompt."""
        self._require_room()
        self._note(tr("you: {command:.80}", command=line))
        send_command(self.lab, node, line)
        self._record(tr("You send the cache a command."))

    def advance_to(self, _time: float) -> None:
        """Do nothing, because time passes only in steps."""

    def rows(self) -> list[list[Control]]:
        """Return a button for each actor, and the settings, each of which starts over."""
        made = self.script.init_args
        restart = partial(self.run_action, "start over", self._start_over)
        return [
            [
                *(
                    self.button(label, partial(self.step, actor))
                    for label, actor in _ACTOR_BY_BUTTON.items()
                ),
                self.button(tr_noop("wait 1 s"), self.wait),
            ],
            [
                Control("button", tr_noop("start over"), restart),
                Control(
                    "toggle",
                    tr_noop("strategy"),
                    restart,
                    options=STRATEGY_NAMES,
                    value=made["strategy"],
                ),
                Control(
                    "check",
                    tr_noop("lagging replica"),
                    restart,
                    value=made["lagging"],
                    hint=tr(
                        "Read from a database replica that is {seconds:g} s behind",
                        seconds=LAG_SECONDS,
                    ),
                ),
            ],
        ]

    def before_action(self) -> None:
        """Refuse if the lab is closed."""
        require_open(self.lab)

    def close(self) -> None:
        """Stop updating the output, and close the lab."""
        super().close()
        self.lab.close()

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        return {**super()._abilities(live=live), "forks": live, "hint": tr(_HINT)}

    def _handle_command(self, command: dict[str, Any]) -> None:
        if command.get("type") == "fork":
            self.run_action("fork", lambda: self._go_back_to(float(command["time"])))
        else:
            super()._handle_command(command)

    def _enter(self, node: str, line: str) -> None:
        self._prompt.enter(node, line, self.cli)

    def _start_over(self) -> None:
        settings = {"strategy": self.panel["strategy"], "lagging": self.panel["lagging replica"]}
        self._reopen(self.script.init_args | {k: each.value for k, each in settings.items()}, 0.0)

    def _go_back_to(self, time: float) -> None:
        self._reopen(self.script.init_args, time)

    def _reopen(self, made: dict[str, Any], until: float) -> None:
        """Replace the lab, and repeat the steps up to one of them."""
        lab, recorder, steps = self.lab, self.recorder, self.script.steps
        self._open(made)
        lab.close()
        recorder.forget(self._send)
        # Front ends get the new run when it is complete.
        replay_script(self, {"steps": steps}, until)
        self.recorder.listen(self._send)
        self.show(self.recorder)
        self._prompt.publish()

    def _open(self, made: dict[str, Any]) -> None:
        """Create the lab, the script and the recorder, with the first frame."""
        name = made["strategy"]
        if name not in STRATEGY_NAMES:
            raise translated_refusal(
                ValueError,
                tr_noop("no strategy {name!r}; available: {names}"),
                name=name,
                names=STRATEGY_NAMES,
            )
        lab = SingleLab(self._world, seed=made["seed"])
        lag = LAG_SECONDS if made["lagging"] else 0.0
        self.stepper = Stepper(lab, *strategies.strategy(name), replica_lag=lag)
        self.script = Script(lambda: float(self._frame_count), made)
        self._frame_count = 0
        self._shown_value: str | None = None
        self._notes: list[Call] = []
        self.recorder = Recorder(
            "sequence",
            tr("A reader and a writer, one step at a time"),
            now=lambda: 0.0,
            sample=dict,
            meta={"pace": "steps", "speed": 0.5, "rows": ROWS},
            late_meta=lambda: {"scenario": self.script.to_json()},
        )
        self._record(
            tr(
                "The database has a price of {price}, and the cache is empty. A reader wants the"
                " price just as a writer changes it.",
                price=self.stepper.stored,
            )
        )

    def _require_room(self) -> None:
        if self._frame_count > STEPS_MAX:
            raise translated_refusal(
                ValueError,
                tr_noop("there is room for {limit} steps, so please start over"),
                limit=STEPS_MAX,
            )

    def _note(self, text: str) -> None:
        self._notes.append(Call(self.lab.now, "cache", "", text))

    def _record(self, what: str) -> None:
        stepper = self.stepper
        cached, stored = stepper.cached(), stepper.stored
        self._shown_value = cached.value
        is_delete_due = self.script.init_args["strategy"] == "delayed double delete" and any(
            each.kind == "update" and not each.failure and len(each.steps) < 3
            for each in stepper.app.requests
        )
        conclusion, verdict = judge(
            cached, stored, is_idle=not stepper.app.pending, is_delete_due=is_delete_due
        )
        has_raced = {"reader", "writer"} <= stepper.latest.keys() and not stepper.app.pending
        if has_raced and not conclusion:
            conclusion, verdict = tr("The cache is empty, so it holds nothing stale."), "good"
        calls = sorted([*stepper.calls, *self._notes], key=lambda call: call.time)
        writers = [each for each in ACTORS[1:] if each == "writer" or each in stepper.latest]
        state: dict[str, Json] = {
            "lanes": ["reader", "cache", DATABASE, *writers],
            "rows": rows_of(calls[-ROWS:]),
            "next": rows_of(stepper.next_calls),
            "holds": {"cache": _cache_label(cached, stored), DATABASE: [stored, "teal"]},
            "caption": join_sentences([what, conclusion]),
            "verdict": verdict,
        }
        self.recorder.add(Frame(float(self._frame_count), state))
        self._frame_count += 1


def _cache_label(cached: Cached, stored: str | None) -> list[Json]:
    """Return the text and the color of the cache's box."""
    if not cached.is_readable:
        return [trc("cached value", "error"), "red"]
    if cached.value is None:
        return [trc("cached value", "empty"), "muted"]
    if cached.value.startswith(LEASE_PREFIX):
        return [trc("cached value", "lease"), "amber"]
    return (
        [cached.value[:40], "teal"] if cached.value == stored else [f"{cached.value:.40} ✗", "red"]
    )
