"""The sequence diagram of one run of lesson 7.2's flash sale."""

from collections.abc import Callable, Mapping
from itertools import cycle
from typing import Any

from redislab.caching.wording import actor_label
from redislab.experiments.flash_sale import explore, sale
from redislab.experiments.flash_sale.runs import SERVER, Run, Step
from redislab.i18n import join_list, join_sentences, tr, tr_noop
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.recording import Frame, Json, Recorder
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.diagrams import sequence  # noqa: F401  (registers the fallback)


class SaleView(View):
    """A sequence diagram of a run, one step per frame.

    Args:
        run: What to draw.
        title: The heading.
        from_start: Open at the first step instead of the last.
        narrate: Returns a step's caption. The last step gets the verdict instead.

    Attributes:
        run: What is drawn.

    Raises:
        ValueError: There is no run, as when a search has found no failure.
    """

    def __init__(
        self,
        run: Run | None,
        title: str,
        *,
        from_start: bool = False,
        narrate: Callable[[Step], str] = lambda step: step.caption,
    ) -> None:
        if run is None:
            raise ValueError("there is no run to draw: did the search find a failure?")
        self.run = run
        meta: dict[str, Json] = {"pace": "steps", "speed": 0.5, "rows": len(run.steps)}
        meta["open"] = 0 if from_start else len(run.steps) - 1
        recorder = Recorder(
            "sequence", title, now=lambda: 0.0, sample=dict, meta=meta, late_meta=self._late_meta
        )
        for count, step in enumerate(run.steps, 1):
            caption = run.verdict if count == len(run.steps) else narrate(step)
            recorder.add(Frame(float(count - 1), _state(run, count, caption)))
        super().__init__(recorder)

    def text(self) -> str:
        """Return the run as a table, for a terminal."""
        return repr(self.run)

    def _late_meta(self) -> dict[str, Json]:
        return {}


class SaleOrdersView(SaleView):
    """Two customers who check the stock and then buy, with a button for the other interleavings.

    Args:
        seed: The lab's seed.

    Attributes:
        script: The log of the reader's presses.
    """

    featured = ("try another order",)

    def __init__(self, seed: int = 0) -> None:
        search = explore(_check_then_buy, sale(), seed=seed)
        # The opening has shown a failure, so the harmless runs come next.
        runs = sorted(search.runs, key=lambda run: (run is search.failure, bool(run.problem)))
        self._runs = cycle(runs)
        self.script = Script(lambda: self._latest_time + 1, {"seed": seed})
        super().__init__(search.failure, tr("Two customers, and one item left"), narrate=_narrate)

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> SaleOrdersView:
        """Return the view that results from replaying a script up to a frame."""
        view = cls(script_data["made"]["seed"])
        replay_script(view, script_data, time)
        return view

    @scripted
    def next_order(self) -> None:
        """Show the next interleaving, with its outcome."""
        self.run = run = next(self._runs)
        senders = [actor_label(each.actor) for each in run.steps if each.target]
        order = join_list(senders, conjunction=False)
        caption = join_sentences(
            [tr("The order of the commands: {order}.", order=order), run.verdict]
        )
        self.recorder.add(Frame(self._latest_time + 1, _state(run, len(run.steps), caption)))

    def advance_to(self, _time: float) -> None:
        """Do nothing, because time passes only in steps."""

    def rows(self) -> list[list[Control]]:
        """Return the button."""
        hint = tr("Let the commands reach Redis in a different order")
        return [[self.button(tr_noop("try another order"), self.next_order, hint)]]

    @property
    def _latest_time(self) -> float:
        return self.recorder.last.time if self.recorder.last else 0.0

    def _late_meta(self) -> dict[str, Json]:
        return {"scenario": self.script.to_json(view="sale")}


def _state(run: Run, count: int, caption: str) -> dict[str, Json]:
    """Return the frame that shows a run's first steps."""
    first, *others = dict.fromkeys(each.actor for each in run.steps if each.actor != SERVER)
    is_bad = count == len(run.steps) and bool(run.problem)
    return {
        "lanes": [first, SERVER, *others],
        "rows": [[each.actor, each.target, each.text] for each in run.steps[:count]],
        "holds": {SERVER: [run.steps[count - 1].shown, "red" if is_bad else "teal"]},
        "caption": caption,
        "verdict": "bad" if is_bad else "",
    }


async def _check_then_buy(cache: Any, order: str) -> bool:
    if int(await cache.get("stock")) < 1:
        return False
    await cache.decr("stock")
    await cache.rpush("orders", order)
    return True


def _narrate(step: Step) -> str:
    if step.text.startswith("GET"):
        return tr("Each customer checks the stock first, and sees one item left.")
    if step.shown.endswith("-1"):
        return tr("The other has passed the check too, and takes the stock below zero.")
    return tr("The faster one takes the item, and places an order.")
