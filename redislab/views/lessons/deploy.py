"""The opening lab of lesson 7.13: an old and a new worker, each with its own copy of one price.

Each action is one frame of a sequence diagram, which `static/kind-sequence.js` draws.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from redislab.caching.requests import DATABASE
from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.recording import Frame, Json, Recorder
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.diagrams import sequence  # noqa: F401  (registers the fallback)

OLD_KEY, NEW_KEY = "v1 key", "v2 key"
_ROWS = 7  # an update, two deletes and two misses
_WORKER_BY_KEY = {OLD_KEY: tr_noop("old worker"), NEW_KEY: tr_noop("new worker")}


class DeployView(View):
    """A model of two versions of a shop that cache one price under different prefixes.

    Attributes:
        copies: The cached prices, by key.
        price: The price in the database, in dollars.
        is_deployed: Whether the new worker is running.
        script: The log of the reader's actions.
    """

    featured = ("change the price", "deploy", "roll back")

    def __init__(self) -> None:
        self.copies: dict[str, int] = {}
        self.price = 40
        self.is_deployed = False
        self._frame_count = 0
        self.script = Script(lambda: float(self._frame_count), {})
        recorder = Recorder(
            "sequence",
            tr("Two workers, and two copies of one price"),
            now=lambda: 0.0,
            sample=dict,
            meta={"pace": "steps", "speed": 0.5, "rows": _ROWS},
            late_meta=lambda: {"scenario": self.script.to_json(view="deploy")},
        )
        recorder.add(self._serve(tr("Only the old version is running."), []))
        super().__init__(recorder)

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> DeployView:
        """Return the view that results from replaying a script up to a frame."""
        view = cls()
        replay_script(view, script_data, time)
        return view

    @scripted
    def deploy(self) -> None:
        """Start the new worker beside the old one."""
        self.is_deployed = True
        self.recorder.add(self._serve(tr("You deploy a new worker, which has its own key."), []))

    @scripted
    def roll_back(self) -> None:
        """Stop the new worker."""
        self.is_deployed = False
        self.recorder.add(self._serve(tr("You roll back, which leaves the cache as it is."), []))

    @scripted
    def change_price(self, *, deletes_both: bool = False) -> None:
        """Let the newest worker raise the price, and delete its own key or both."""
        deletes_both = deletes_both and self.is_deployed  # the old code knows only its own key
        self.price += 5
        own = self._keys_in_use[-1]
        worker = tr(_WORKER_BY_KEY[own])
        rows: list[Json] = [[worker, DATABASE, f"UPDATE ${self.price}"]]
        for key in (OLD_KEY, NEW_KEY) if deletes_both else (own,):
            self.copies.pop(key, None)
            rows.append([worker, key, "DEL"])
        what = (
            tr_noop("The {worker} sets the price to ${price}, and deletes both keys.")
            if deletes_both
            else tr_noop("The {worker} sets the price to ${price}, and deletes only its own key.")
        )
        self.recorder.add(self._serve(tr(what, worker=worker, price=self.price), rows))

    def advance_to(self, _time: float) -> None:
        """Do nothing, because time passes only in steps."""

    def rows(self) -> list[list[Control]]:
        """Return a button for each action."""
        return [
            [
                self.button(tr_noop("change the price"), self.change_price),
                self.button(tr_noop("deploy"), self.deploy),
                self.button(tr_noop("roll back"), self.roll_back),
                self.button(
                    tr_noop("change and delete both"),
                    partial(self.change_price, deletes_both=True),
                    tr("Change the price, and delete the keys of both versions"),
                ),
            ]
        ]

    @property
    def _keys_in_use(self) -> tuple[str, ...]:
        return (OLD_KEY, NEW_KEY) if self.is_deployed else (OLD_KEY,)

    def _serve(self, what: str, rows: list[Json]) -> Frame:
        """Let each running worker show the price to a customer, and return the next frame."""
        holds: dict[str, Json] = {DATABASE: [f"${self.price}", "teal"]}
        complaints = []
        for key in (NEW_KEY, OLD_KEY):
            worker = tr(_WORKER_BY_KEY[key])
            is_running = key in self._keys_in_use
            if is_running:
                rows = [*rows, *self._read(worker, key)]
            copy = self.copies.get(key)
            is_stale = copy not in (None, self.price)
            tone = "red" if is_stale else "teal"
            empty: Json = [trc("cached value", "empty"), "muted"]
            holds[key] = [f"${copy}{' ✗' * is_stale}", tone] if copy else empty
            holds[worker] = holds[key] if is_running else [tr("stopped"), "muted"]
            if is_running and is_stale:
                complaints.append(
                    tr("The {worker} still shows ${price}.", worker=worker, price=copy)
                )
        all_right = tr("Every customer sees ${price}.", price=self.price)
        old, new = (tr(name) for name in _WORKER_BY_KEY.values())
        state: dict[str, Json] = {
            "lanes": [old, OLD_KEY, DATABASE, NEW_KEY, new],
            "rows": rows,
            "holds": holds,
            "caption": join_sentences([what, *(complaints or [all_right])]),
            "verdict": "bad" if complaints else "",
            "unavailable": ["deploy"]
            if self.is_deployed
            else ["roll back", "change and delete both"],
        }
        self._frame_count += 1
        return Frame(float(self._frame_count - 1), state)

    def _read(self, worker: str, key: str) -> list[Json]:
        """Read the price with cache-aside, and return the diagram's rows."""
        copy = self.copies.get(key)
        if copy is None:
            self.copies[key] = self.price
            return [
                [worker, DATABASE, f"SELECT -> ${self.price}"],
                [worker, key, f"SET ${self.price}"],
            ]
        return [[worker, key, f"GET -> ${copy}", *(["stale"] if copy != self.price else [])]]
