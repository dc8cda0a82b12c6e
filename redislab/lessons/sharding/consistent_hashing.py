"""The checkers and figures of lesson 5.2, Consistent Hashing."""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cache, partial
from itertools import accumulate
from math import exp
from random import Random
from statistics import mean, pstdev
from typing import TYPE_CHECKING

from redis import Redis

from redislab import CacheLab
from redislab.i18n import join_sentences, tr, trc
from redislab.labs.core.arguments import WorldName
from redislab.ring import (
    Jump,
    Modulo,
    Rendezvous,
    Ring,
    Sharding,
    balance,
    load,
    monotonicity,
    spread,
)
from redislab.views import (
    Bar,
    Boxes,
    Figure,
    Limit,
    Outcome,
    RingView,
    Slider,
    Table,
    exercise,
    expect,
    require,
)
from redislab.views.diagrams.sharding import hit_rates
from redislab.views.exercises import result_of, round_away
from redislab.views.sliders import Circle, Color

if TYPE_CHECKING:
    import plotly.graph_objects as go

__all__ = [
    "check_copies",
    "check_flush",
    "check_formula",
    "evenness_figure",
    "heirs_figure",
    "hit_rate_chart",
    "measures_table",
    "median_deviation",
    "opening_view",
    "pages_table",
    "print_misses",
    "reads_after_failure",
    "repeat_failure",
    "skew_view",
    "virtual_nodes_view",
]

_ReadPage = Callable[[Redis, str], bool]
"""The lesson's cache-aside read, which returns whether the page was a hit."""

_FORMULA_TOLERANCE = 0.03
_FILMS = [f"film-{number}" for number in range(1, 25)]
_QUARTERS = {node: index / 4 + 1 / 8 for index, node in enumerate("ABCD")}
_PAGES = [f"page:{rank}" for rank in range(1, 2001)]
_POPULARITY = [1 / rank for rank in range(1, len(_PAGES) + 1)]  # Zipf's law
_REQUESTS_PER_SECOND = 250
_DEAD_CACHE = "cache-2"
_SAMPLE_RINGS = 10
_DOTS_MAX = 50  # more points than this would hide a figure's ring
_SHARD_COLORS: dict[str, Color] = {
    "shard-1": "blue",
    "shard-2": "teal",
    "shard-3": "amber",
    "shard-4": "violet",
    "shard-5": "red",
}


def opening_view() -> RingView:
    """Record an evenly divided ring of four caches, one of which dies."""
    view = RingView(
        list(_QUARTERS), places=_QUARTERS, keys=_FILMS, title=tr("Four caches on a hash ring")
    )
    view.remove("B")
    view.open_at(1)
    return view


def pages_table(hash_of: Callable[[str], int], modulo: Callable[[str, str], str]) -> Table:
    """List where the lesson's own functions put nine pages, before and after B dies."""
    # The lesson's text follows this page.
    expect((modulo("home", "ABC"), modulo("home", "AC")) == ("C", "A"))
    pages = ("home", "news", "search", "weather", "login", "about", "music", "shop", "travel")
    rows = (
        {
            trc("column", "page"): page,
            trc("column", "hash"): f"{hash_of(page):,}",
            tr("with A, B, C"): modulo(page, "ABC"),
            tr("with A, C"): modulo(page, "AC"),
        }
        for page in pages
    )
    return Table.of(rows, caption=tr("Nine pages, before and after B dies"))


def reads_after_failure(
    read_page: _ReadPage, world: WorldName, seed: int, seconds: float
) -> dict[str, list[tuple[float, bool]]]:
    """Kill one of four caches under two websites, whose visitors request the same pages.

    Returns:
        For the ring and then for modulo, by their labels: the time of each read in seconds after
        the failure, and whether it was a hit.
    """
    wanted = Random(seed).choices(
        _PAGES, cum_weights=list(accumulate(_POPULARITY)), k=int(seconds * _REQUESTS_PER_SECOND)
    )
    with CacheLab(world=world, caches=4, seed=seed) as lab:
        sites = _fill_and_kill(lab, _PAGES)
        reads: dict[str, list[tuple[float, bool]]] = {label: [] for label in sites}
        failed_at = lab.now
        for number, page in enumerate(wanted):
            after = number / _REQUESTS_PER_SECOND
            if number % 25 == 0:
                lab.run_until(failed_at + after)
            for label, route in sites.items():
                reads[label].append((after, read_page(route[page], page)))
    return reads


def hit_rate_chart(reads: Mapping[str, Sequence[tuple[float, bool]]], seconds: float) -> go.Figure:
    """Plot the hit rates of the `reads_after_failure`, next to the theory."""
    schemes = _schemes()
    # The lesson's text states how many requests miss at first.
    with_ring, with_modulo = (_expected_hit_rate(scheme, 0) for scheme in schemes.values())
    expect(0.7 < with_ring < 0.8)
    expect(0.15 < with_modulo < 0.25)
    times = [seconds * (step / 40) ** 2 for step in range(41)]
    theory = {
        label: [(after, _expected_hit_rate(scheme, after)) for after in times]
        for label, scheme in schemes.items()
    }
    return hit_rates(reads, theory, every=min(0.5, seconds / 4))


def hits_after_failure(read_page: _ReadPage, lab: CacheLab, pages: int) -> dict[str, int]:
    """Cache so many pages, kill one of four caches, and count the pages that each site finds."""
    return {
        label: sum(read_page(client, page) for page, client in route.items())
        for label, route in _fill_and_kill(lab, _PAGES[:pages]).items()
    }


def skew_view() -> RingView:
    """Record two neighbors that fail on an evenly divided ring."""
    view = RingView(
        list(_QUARTERS), places=_QUARTERS, keys=_FILMS, title=tr("Two of four nodes fail")
    )
    view.remove("B")
    view.remove("C")
    return view


def virtual_nodes_view() -> RingView:
    """Record the survivors of `skew_view` as they get more and more points."""
    view = RingView(
        ["A", "D"], places=_QUARTERS, keys=_FILMS, title=tr("Two nodes with more and more points")
    )
    for points in (2, 8, 40, 160):
        view.set_points(points)
    # The first frame would give away the lesson's prediction about skew.
    view.recorder.set_meta(open=len(view.steps))
    return view


def heirs_figure() -> Figure:
    """Show which shards inherit a dead shard's keys, for each number of points."""

    def draw(points: int) -> Outcome:
        ring = Ring(list(_SHARD_COLORS), points_per_weight=points)
        before, after = ring.shares(), ring.remove("shard-5").shares()
        gains = {node: after[node] - before[node] for node in after}
        heirs = sum(gain > 1e-9 for gain in gains.values())
        had = tr("shard-5 had {share:.0%} of the keys.", share=before["shard-5"])
        if heirs == 1:
            inherited = tr("Only one neighbor follows it on the ring, and inherits them all.")
        else:
            inherited = tr(
                "Each of its {points} arcs goes to the next node clockwise, so {heirs} heirs share "
                "them. The main heir gains {gain:.0%} of all keys.",
                points=points,
                heirs=heirs,
                gain=max(gains.values()),
            )
        rows = (
            Boxes(
                node,
                _squares(before[node], "gray") + _squares(gain, _SHARD_COLORS[node]),
                tr("inherits {gain:.0%}", gain=gain),
            )
            for node, gain in gains.items()
        )
        return Outcome(join_sentences([had, inherited]), *rows, _inherited_arcs(ring, "shard-5"))

    return Figure(
        tr("Who inherits the keys of shard-5?"),
        draw,
        Slider(tr("points per node"), [1, 4, 10, 40, 160]),
        source=tr(
            "Computed from one ring. A square is 2% of all keys: gray for a shard's own, and "
            "colored for those it inherits."
        ),
    )


def evenness_figure() -> Figure:
    """Show the shares of ten nodes on a typical ring, for each number of points."""
    # The lesson's text says that the fullest node typically holds an eighth too much.
    expect(1.1 < mean(map(max, _sample_shares(160))) < 1.15)

    def draw(points: int) -> Outcome:
        shares = sorted(_median_shares(points), reverse=True)
        bars = (
            Bar(
                tr("node {number}", number=number),
                10 * share,
                f"{share / 10:.1%}",
                "amber" if share == shares[0] else "blue",
            )
            for number, share in enumerate(shares, 1)
        )
        return Outcome(
            tr(
                "The shares deviate by {deviation:.0%}, and the rule 1/√{points} gives "
                "{expected:.0%}. The fullest node holds {fullest:.2f} times its fair share.",
                deviation=pstdev(shares),
                points=points,
                expected=points**-0.5,
                fullest=shares[0],
            ),
            _fullest_arcs(points),
            *bars,
            Limit(tr("a fair share"), 10),
        )

    return Figure(
        tr("How even do more virtual nodes make a ring?"),
        draw,
        Slider(tr("points per node"), [1, 3, 10, 40, 160, 1000], start=10),
        unit="%",
        source=tr(
            "Computed from ten rings for each setting. This is the median one, with its nodes "
            "sorted by their share of the keys."
        ),
    )


def median_deviation(points: int) -> float:
    """Return the relative deviation of the shares that `evenness_figure` shows for these points."""
    return pstdev(_median_shares(points))


def measures_table(keys: Sequence[str], seed: int) -> Table:
    """Judge five sharding schemes by balance, monotonicity, spread and load."""
    caches, few, rng = _caches(10), keys[:2000], Random(seed)
    node_lists = [sorted(rng.sample(range(10), rng.randint(5, 9))) for _ in range(20)]
    schemes: dict[str, Callable[..., Sharding]] = {
        trc("sharding scheme", "modulo"): Modulo,
        tr("ring, 1 point"): partial(Ring, points_per_weight=1),
        tr("ring, 160 points"): Ring,
        trc("sharding scheme", "rendezvous"): Rendezvous,
        trc("sharding scheme", "jump"): Jump,
    }
    rows = []
    for label, make in schemes.items():
        full = make(caches, hash="md5")
        without = make([node for node in caches if node != "cache-4"], hash="md5")
        views = [make([caches[index] for index in known], hash="md5") for known in node_lists]
        peak = balance(full, keys).peak
        # The lesson's text calls the 160-point ring unusually even.
        expect(make is not Ring or round(peak, 2) < 1.07)
        rows.append(
            {
                trc("column", "scheme"): label,
                trc("sharding measure", "balance"): f"{peak:.2f}",
                tr("monotonicity violations"): monotonicity(without, full, few).between_old,
                trc("sharding measure", "spread"): f"{spread(views, few).mean:.1f}",
                trc("sharding measure", "load"): f"{load(views, few).ratio:.1f}",
            }
        )
    return Table.of(rows, caption=tr("Ten caches, and 20 clients that know 5 to 9 of them"))


def print_misses(reads: Mapping[str, Sequence[tuple[float, bool]]]) -> dict[str, int]:
    """Print and return how many of each website's reads went to the database."""
    misses = {name: sum(not hit for _, hit in results) for name, results in reads.items()}
    for name, count in misses.items():
        print(
            tr(
                "{name}: {count} database queries in {reads:,} reads",
                name=name,
                count=count,
                reads=len(reads[name]),
            )
        )
    return misses


def repeat_failure(read_page: _ReadPage, world: WorldName, seed: int) -> None:
    """Kill one of four caches, and print how many pages each site still finds."""
    with CacheLab(world=world, caches=4, seed=seed) as lab:
        print(tr("The servers are {server}", server=lab.server))
        found = hits_after_failure(read_page, lab, 500)
    for name, hits in found.items():
        print(tr("{name}: {hits} of 500 pages are still found", name=name, hits=hits))
    with_ring, with_modulo = found.values()
    expect(with_ring > with_modulo, tr("The ring finds more pages than modulo."))


@exercise
def check_formula(formula: Callable[[int, int], float]) -> str:
    """Check a formula for the share of keys that stays when modulo gets more nodes."""
    keys = [f"key:{number}" for number in range(4000)]
    for old, new in ((4, 8), (4, 5), (4, 6), (6, 9), (10, 11), (3, 5), (2, 8), (6, 10)):
        before, after = (Modulo(_caches(size), hash="md5") for size in (old, new))
        stayed, answer = 1 - before.moved(after, keys).share, result_of(formula, old, new)
        nearer_limit = stayed + math.copysign(_FORMULA_TOLERANCE, answer - stayed)
        require(
            abs(answer - stayed) < _FORMULA_TOLERANCE,
            tr(
                "From {old} to {new} nodes, {stayed:.2f} of the keys stay, but your formula gives "
                "{answer:.2f}. Write out both rows of remainders until they repeat.",
                old=old,
                new=new,
                stayed=stayed,
                answer=round_away(answer, limit=nearer_limit, digits=2),
            ),
        )
    return tr("Your formula matches the count for all eight changes.")


@exercise
def check_flush(with_ring: Collection[str], with_modulo: Collection[str]) -> str:
    """Check which caches must be flushed before cache-2 rejoins, for each scheme."""
    ring, modulo = _schemes().values()
    _require_exact_flush(tr("the ring"), ring, with_ring)
    _require_exact_flush(trc("sharding scheme", "modulo"), modulo, with_modulo)
    return tr("No stale pages, and no cache was flushed needlessly.")


@exercise
def check_copies(names: Collection[str]) -> str:
    """Check names for the copies of a hot key that spread its requests over the caches."""
    require(
        isinstance(names, list | tuple | set) and 1 <= len(names) <= 50,
        tr("Give a list of 1 to 50 key names."),
    )
    counts = Ring(_caches(10), hash="md5").counts(names)
    busiest, held = max(counts.items(), key=lambda item: item[1])
    result = tr(
        "The busiest cache, {busiest}, holds {held} of {copies} copies and gets {share:.0%} of the "
        "requests.",
        busiest=busiest,
        held=held,
        copies=len(names),
        share=held / len(names),
    )
    require(
        held <= len(names) / 4, tr("{result} Copies can land on the same cache.", result=result)
    )
    return result


def _caches(count: int) -> list[str]:
    return [f"cache-{number}" for number in range(1, count + 1)]


def _schemes() -> dict[str, Sharding]:
    """Return the two websites' rules for four caches by their labels, the ring first."""
    return {
        trc("sharding scheme", "ring"): Ring(_caches(4), hash="md5"),
        trc("sharding scheme", "modulo"): Modulo(_caches(4), hash="md5"),
    }


def _fill_and_kill(lab: CacheLab, pages: Sequence[str]) -> dict[str, dict[str, Redis]]:
    """Cache the pages for both sites, kill a cache, and return each site's client for each page."""
    routes = {}
    for database, (label, scheme) in enumerate(_schemes().items()):
        clients = {node: lab.client(node, db=database) for node in scheme.nodes}
        for node, client in clients.items():
            client.mset({page: "<html>" for page in pages if scheme.owner(page) == node})
        remaining = scheme.remove(_DEAD_CACHE)
        routes[label] = {page: clients[remaining.owner(page)] for page in pages}
    lab.kill(_DEAD_CACHE)
    return routes


def _expected_hit_rate(scheme: Sharding, after: float) -> float:
    """Return the expected hit rate this many seconds after the failure."""
    total = sum(_POPULARITY)
    before, now = scheme.owners(_PAGES), scheme.remove(_DEAD_CACHE).owners(_PAGES)
    return 1 - sum(
        weight / total * exp(-weight / total * _REQUESTS_PER_SECOND * after)
        for weight, old, new in zip(_POPULARITY, before, now, strict=True)
        if old != new
    )


def _squares(share: float, color: Color) -> list[tuple[str, Color]]:
    """Return a square for every 2% of the keys."""
    return [("", color)] * round(50 * share)


@cache
def _sample_shares(points: int) -> tuple[tuple[float, ...], ...]:
    """Return the shares of ten nodes, where 1 is fair, on each of the sample rings."""
    rings = (_sample_ring(sample, points) for sample in range(_SAMPLE_RINGS))
    return tuple(tuple(10 * share for share in ring.shares().values()) for ring in rings)


def _median_shares(points: int) -> tuple[float, ...]:
    """Return the shares on the sample ring whose deviation is the median."""
    return sorted(_sample_shares(points), key=pstdev)[_SAMPLE_RINGS // 2]


def _require_exact_flush(label: str, scheme: Sharding, flushed: Collection[str]) -> None:
    """Update all pages while a cache is out, and require that just the stale caches are flushed."""
    names = list(scheme.nodes)
    require(set(flushed) <= set(names), tr("Give lists of {names}.", names=names))
    pages = [f"page:{number}" for number in range(100)]
    with CacheLab(caches=4) as trial:
        clients = {name: trial.client(name) for name in names}
        for rule, version in ((scheme, "old"), (scheme.remove(_DEAD_CACHE), "new")):
            for page in pages:
                clients[rule.owner(page)].set(page, version)
        for name, client in clients.items():
            stale = sum(client.get(page) == b"old" for page in pages if scheme.owner(page) == name)
            if name in flushed:
                require(
                    stale,
                    tr(
                        "With {scheme}, {cache} has no stale pages, so don't flush it.",
                        scheme=label,
                        cache=name,
                    ),
                )
            else:
                require(
                    not stale,
                    tr(
                        "With {scheme}, {cache} serves {stale} stale pages.",
                        scheme=label,
                        cache=name,
                        stale=stale,
                    ),
                )


def _sample_ring(sample: int, points: int) -> Ring:
    return Ring([f"10.0.{sample}.{node}" for node in range(10)], points_per_weight=points)


def _arcs_of(ring: Ring, node: str) -> list[tuple[float, float, str]]:
    """Return the start, length and heir of each arc of a node, in fractions of the circle."""
    points, arcs = ring.points, []
    for index, point in enumerate(points):
        if point.node == node:
            start = points[index - 1].place
            following = (points[at].node for at in range(index - len(points), index))
            heir = next(other for other in following if other != node)
            arcs.append((start / 2**32, (point.place - start) / 2**32 % 1, heir))
    return arcs


def _dots(ring: Ring, colors: Mapping[str, Color]) -> list[tuple[float, Color]]:
    dots = [(place / 2**32, colors[node]) for place, node in ring.points]
    return dots if len(dots) <= _DOTS_MAX else []


def _inherited_arcs(ring: Ring, dead: str) -> Circle:
    return Circle(
        tr("The arcs of {node}, in the colors of their heirs.", node=dead),
        [(start, length, _SHARD_COLORS[heir]) for start, length, heir in _arcs_of(ring, dead)],
        _dots(ring, _SHARD_COLORS),
        [*_SHARD_COLORS.items()],
    )


def _fullest_arcs(points: int) -> Circle:
    shares = _median_shares(points)
    ring = _sample_ring(_sample_shares(points).index(shares), points)
    fullest = ring.nodes[shares.index(max(shares))]
    return Circle(
        tr("The arcs of the fullest node."),
        [(start, length, "amber") for start, length, _ in _arcs_of(ring, fullest)],
        _dots(ring, {node: "amber" if node == fullest else "blue" for node in ring.nodes}),
        [],
    )
