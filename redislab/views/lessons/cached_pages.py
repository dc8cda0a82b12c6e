"""The opening of lesson 7.12: one price changes, and four cached pages stay right or go stale.

Each change runs its remedy on a new simulated Redis, which starts with all four pages cached.
"""

from collections.abc import Callable, Mapping
from typing import Any

from redislab.caching.requests import DATABASE
from redislab.i18n import join_sentences, tr, tr_noop, trc
from redislab.labs.single import SingleLab
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.recording import Frame, Json, Recorder
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.diagrams import sequence  # noqa: F401  (registers the fallback)

type Remedy = Callable[[Any], list[str]]
"""Invalidates with a Redis client, and returns its commands as the diagram shows them."""

_PRICES = (40, 35, 45, 30)  # of the kettle, in turn
_LAMP_PRICE = 25
# Each page's label, category and name.
_PAGES = (
    (tr_noop("Item page"), "kitchen", "kettle"),
    (tr_noop("List page"), "kitchen", "list"),
    (tr_noop("Sale page"), "kitchen", "sale"),
    (tr_noop("Lamp page"), "office", "lamp"),
)


def _delete_one_key(cache: Any) -> list[str]:
    return [f"DEL kitchen:kettle -> {cache.delete('kitchen:kettle')}"]


def _delete_by_pattern(cache: Any) -> list[str]:
    keys = sorted(cache.scan_iter(match="kitchen:*"))
    return ["SCAN 0 MATCH kitchen:*", f"DEL {' '.join(keys)} -> {cache.delete(*keys)}"]


def _delete_by_tag(cache: Any) -> list[str]:
    keys = sorted(cache.smembers("tag:kitchen"))
    return ["SMEMBERS tag:kitchen", f"DEL {' '.join(keys)} -> {cache.delete(*keys)}"]


def _change_version(cache: Any) -> list[str]:
    return [f"INCR version:kitchen -> {cache.incr('version:kitchen')}"]


_REMEDIES: dict[str, tuple[Remedy, str]] = {
    tr_noop("one key"): (_delete_one_key, tr_noop("The writer deletes the kettle's own page.")),
    tr_noop("by pattern"): (
        _delete_by_pattern,
        tr_noop("The writer searches the whole cache for kitchen pages, and deletes them."),
    ),
    tr_noop("by tag"): (
        _delete_by_tag,
        tr_noop("The writer deletes the pages that a set lists for the kitchen."),
    ),
    tr_noop("by version"): (
        _change_version,
        tr_noop("The writer changes the kitchen's version, so readers look under new keys."),
    ),
}


class CachedPagesView(View):
    """Four cached pages, with a button that changes a price and a choice of how to invalidate.

    Args:
        seed: The lab's seed.

    Attributes:
        script: The log of the reader's changes.
    """

    featured = ("invalidate", "change the price")

    def __init__(self, seed: int = 0) -> None:
        self.script = Script(lambda: self._next_time, {"seed": seed})
        self._remedy = next(iter(_REMEDIES))
        story = _run(self._remedy, _PRICES[0], _PRICES[1], seed)
        recorder = Recorder(
            "sequence",
            tr("One price, and four cached pages"),
            now=lambda: 0.0,
            sample=dict,
            meta={"pace": "steps", "speed": 0.5, "rows": 3, "open": len(story) - 1},
            late_meta=lambda: {"scenario": self.script.to_json(view="pages")},
        )
        for at, state in enumerate(story):
            recorder.add(Frame(float(at), state))
        self._next_time = float(len(story))
        self._changes = 1
        super().__init__(recorder)

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> CachedPagesView:
        """Return the view that results from replaying a script up to a frame."""
        view = cls(script_data["made"]["seed"])
        replay_script(view, script_data, time)
        view.panel["invalidate"].value = view._remedy
        return view

    @scripted
    def change_price(self, remedy: str) -> None:
        """Change the price, and invalidate "one key", "by pattern", "by tag" or "by version"."""
        old, new = (_PRICES[(self._changes + each) % len(_PRICES)] for each in (0, 1))
        state = _run(remedy, old, new, self.script.init_args["seed"])[-1]
        caption = [_describe_change(old, new), tr(_REMEDIES[remedy][1]), str(state["caption"])]
        self.recorder.add(Frame(self._next_time, state | {"caption": join_sentences(caption)}))
        self._remedy = remedy
        self._changes += 1
        self._next_time += 1

    def advance_to(self, _time: float) -> None:
        """Do nothing, because time passes only in steps."""

    def rows(self) -> list[list[Control]]:
        """Return the choice of a remedy, and the button."""
        button = self.button(
            tr_noop("change the price"),
            lambda: self.change_price(str(self.panel["invalidate"].value)),
            tr("Start with four correct pages, and change the kettle's price"),
        )
        return [[Control("choice", tr_noop("invalidate"), options=_REMEDIES), button]]


def _describe_change(old: int, new: int) -> str:
    return tr("The kettle's price changes from ${old} to ${new}.", old=old, new=new)


def _key(cache: Any, category: str, name: str) -> str:
    """Return a page's key, which has a version once the category has one."""
    return ":".join(filter(None, (category, cache.get(f"version:{category}"), name)))


def _item(category: str, price: int) -> str:
    if category == "kitchen":
        return tr("Kettle ${price}", price=price)
    return tr("Lamp ${price}", price=price)


def _run(remedy: str, old: int, new: int, seed: int) -> list[dict[str, Json]]:
    """Return the frames of one change: the cached pages, the write, the remedy, and the result."""
    before = {"kitchen": old, "office": _LAMP_PRICE}
    after = before | {"kitchen": new}
    invalidate, description = _REMEDIES[remedy]
    with SingleLab(seed=seed) as lab:
        cache: Any = lab.client(decode_responses=True)
        for _, category, name in _PAGES:
            cache.set(_key(cache, category, name), before[category])
            cache.sadd(f"tag:{category}", _key(cache, category, name))
        commands = invalidate(cache)
        found = [cache.get(_key(cache, category, name)) for _, category, name in _PAGES]

    trails: list[tuple[str, list[Json]]] = []
    stale = 0
    for (label, category, _), cached in zip(_PAGES, found, strict=True):
        shown = after[category] if cached is None else int(cached)
        item = _item(category, shown)
        outcome: Json = [tr("✓ shows {item}", item=item), "teal"]
        if shown != after[category]:
            outcome = [tr("✗ still {item}", item=item), "red"]
            stale += 1
        lookup = trc("cached page", "a miss") if cached is None else trc("cached page", "kept")
        places: list[Json] = [[_item(category, before[category]), "ink"], [lookup, "ink"], outcome]
        trails.append((tr(label), places))

    rows: list[Json] = [["writer", DATABASE, f"UPDATE price = {new}"]]
    rows += [["writer", "cache", each] for each in commands]

    def state(row_count: int, place_count: int, caption: str) -> dict[str, Json]:
        return {
            "lanes": [DATABASE, "writer", "cache"],
            "rows": rows[:row_count],
            "holds": {DATABASE: [_item("kitchen", new if row_count else old), "teal"]},
            "trails": [[label, places[:place_count]] for label, places in trails],
            "caption": caption,
            "verdict": "",
        }

    result = tr("No page is stale, and the lamp's page is still cached.")
    if stale:
        result = tr("{count} other pages contain the kettle, and show its old price.", count=stale)
    return [
        state(0, 1, tr("Four pages are cached, and three of them contain the kettle.")),
        state(1, 1, _describe_change(old, new)),
        state(len(rows), 2, tr(description)),
        state(len(rows), 3, result) | {"verdict": "bad" if stale else "good"},
    ]
