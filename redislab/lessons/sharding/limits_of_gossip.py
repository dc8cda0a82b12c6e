"""The checkers and figures of lesson 5.1, The Limits of Gossip."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING

from redis.crc import key_slot

from redislab import SingleLab, server_here
from redislab.experiments.gossip import analysis as gossip
from redislab.i18n import tr, trc
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process
from redislab.views import (
    Bar,
    Curve,
    Figure,
    GossipView,
    Outcome,
    Slider,
    Table,
    exercise,
    expect,
    require,
)
from redislab.views.exercises import result_of, round_away
from redislab.views.sliders import Color

if TYPE_CHECKING:
    from redislab.experiments.big_key import MigrationStall

__all__ = [
    "check_bus_budget",
    "check_savings",
    "check_split",
    "compare_with_model",
    "discovery_runs",
    "measure_migrations",
    "message_figure",
    "message_parts",
    "newcomer_view",
    "news_figure",
    "opening_view",
    "print_growth",
    "time_detections",
    "traffic_runs",
    "traffic_table",
]

# The fields of `MigrationStall` after `kind`, from `time_migrations` on Redis 7.0.15.
_RECORDED_MIGRATIONS = (
    (2000, 58_013, 0.0017, 0.0004, 0.0012),
    (20_000, 580_016, 0.0092, 0.0085, 0.0024),
    (200_000, 5_800_016, 0.1491, 0.1444, 0.0914),
)

_KeyFor = Callable[[int], str | bytes]
"""A reader's function that returns the key of a player's sorted set."""

_MEETING_SECONDS_MAX = 20  # until all nodes know each other
_NOT_MODELED = "\N{EN DASH}"


def opening_view(seed: int) -> GossipView:
    """Record a cluster that doubles twice, from three nodes to twelve."""
    view = GossipView(3, 5.0, seed=seed, title=tr("Every node connects to every other node"))
    view.recorder.set_meta(growth=True)
    view.run_for(1)
    for newcomers in (3, 6):
        for _ in range(newcomers):
            view.add()
        for _ in range(_MEETING_SECONDS_MAX):
            view.run_for(1)
            if all(all(node.knows) for node in view.bus.nodes):
                break
    view.run_for(1)
    expect(sum(sum(node.knows) - 1 for node in view.bus.nodes) == gossip.links(12))
    view.open_at(view.now)
    view.suggest(("n1", "CLUSTER NODES"), ("n1", "CLUSTER INFO"))
    return view


def message_parts(nodes: int) -> tuple[int, int, int]:
    """Return the bytes of a PING's sender details, slot bitmap and gossip entries."""
    sizes = (208, 16_384 // 8, 104 * gossip.entries(nodes))
    expect(sum(sizes) == gossip.message_bytes(nodes))
    return sizes


def message_figure() -> Figure:
    """Split a PING into its parts, for each size of cluster."""

    def draw(nodes: int) -> Outcome:
        sender, bitmap, entries = message_parts(nodes)
        total = sender + bitmap + entries
        parts: list[tuple[str, int, int, Color]] = [
            (trc("part of a PING", "sender"), 0, sender, "gray"),
            (tr("slot bitmap"), sender, bitmap, "blue"),
            (trc("part of a PING", "gossip"), sender + bitmap, entries, "amber"),
        ]
        return Outcome(
            tr(
                "With {nodes:,} nodes, a message mentions {mentioned} of them and has {total:,} "
                "bytes. The bitmap never grows, and is {share:.0%} of that.",
                nodes=nodes,
                mentioned=gossip.entries(nodes),
                total=total,
                share=bitmap / total,
            ),
            *(
                Bar(label, size, tr("{size:,} bytes", size=size), color, start=start)
                for label, start, size, color in parts
            ),
        )

    return Figure(
        tr("What fills a PING as the cluster grows?"),
        draw,
        Slider(trc("slider", "nodes"), [12, 30, 50, 100, 200, 300, 500, 750, 1000]),
        unit=trc("unit", "bytes"),
        source=tr("Computed from the message format of Redis 7.0."),
    )


def traffic_runs(seed: int) -> dict[int, gossip.Traffic]:
    """Model the bus traffic with a 15-second timeout, for each size of cluster that we discuss."""
    return {nodes: gossip.traffic(nodes, 15.0, seed=seed) for nodes in (12, 20, 25, 50, 100, 200)}


def traffic_table(modeled: Mapping[int, gossip.Traffic]) -> Table:
    """Compare what a node sends in the `traffic_runs` with the upper bound."""
    # The lesson's text says that each of 100 nodes sends about ten messages a second, and that
    # gossip saves most of the pings among 200.
    expect(8 < modeled[100].messages_per_node < 12)
    expect(modeled[200].messages_per_node < gossip.max_messages_per_node(200) / 2)
    rows = []
    for nodes in (12, 100, 200, 1000):
        bound, run = gossip.max_messages_per_node(nodes), modeled.get(nodes)
        rows.append(
            {
                trc("column", "nodes"): nodes,
                tr("model: messages/s"): f"{run.messages_per_node:.0f}" if run else _NOT_MODELED,
                tr("model: kB/s"): f"{run.bytes_per_node / 1000:,.0f}" if run else _NOT_MODELED,
                tr("bound: messages/s"): f"{bound:.0f}",
                tr("bound: kB/s"): f"{bound * gossip.message_bytes(nodes) / 1000:,.0f}",
            }
        )
    caption = tr(
        "What each node sends with a 15-second timeout (1,000 nodes are too many to model here)"
    )
    return Table.of(rows, caption=caption)


def discovery_runs(seed: int) -> dict[int, list[list[float]]]:
    """Return when the nodes hear of a newcomer: three runs for each size, the fastest first."""
    return {
        nodes: sorted(
            (gossip.discovery_times(nodes, 15.0, seed=seed + run) for run in range(3)), key=max
        )
        for nodes in (12, 25, 50, 100)
    }


def news_figure(
    heard: Mapping[int, Sequence[Sequence[float]]], modeled: Mapping[int, gossip.Traffic]
) -> Figure:
    """Plot the share of nodes that know a newcomer over time, for the `discovery_runs`."""
    # The lesson's text says that each of 25 nodes sends about four messages a second.
    expect(3.5 < modeled[25].messages_per_node < 4.5)
    styles: list[tuple[str, Color]] = [
        (tr("fastest run"), "teal"),
        (trc("one of three runs", "median"), "blue"),
        (trc("one of three runs", "slowest"), "amber"),
    ]

    def draw(nodes: int) -> Outcome:
        median, messages = heard[nodes][1], modeled[nodes].messages_per_node
        curves = []
        for run, (label, color) in zip(heard[nodes], styles, strict=True):
            points = [(at, 100 * count / len(run)) for count, at in enumerate(run, 1)]
            curves.append(Curve(label, [(0, 0), *points], color))
        return Outcome(
            tr(
                "In the median run, half of the {nodes} nodes know after {half:.1f} s, and the "
                "last after {last:.1f} s. A node sends {messages:.1f} messages a second, and each "
                "mentions {mentioned} of the {nodes} nodes, so it passes the news on {rate:.1f} "
                "times a second.",
                nodes=nodes,
                half=median[nodes // 2 - 1],
                last=median[-1],
                messages=messages,
                mentioned=gossip.entries(nodes),
                rate=messages * gossip.entries(nodes) / nodes,
            ),
            *curves,
        )

    return Figure(
        tr("How fast does news spread in a bigger cluster?"),
        draw,
        Slider(trc("slider", "nodes"), list(heard), start=max(heard)),
        x=tr("seconds since CLUSTER MEET"),
        y=tr("% of nodes that know"),
        source=tr("The model with a 15-second timeout, three runs for each size."),
    )


def newcomer_view(seed: int) -> GossipView:
    """Record twelve nodes that learn of a thirteenth by gossip."""
    view = GossipView(12, 5.0, seed=seed, title=tr("A node joins"))
    view.recorder.set_meta(newcomer=True)
    view.run_for(1)
    view.add()
    view.run_for(5)
    view.open_at(1.0)
    view.suggest(("n5", "CLUSTER INFO"))
    return view


def time_migrations() -> list[MigrationStall]:
    """Migrate sorted sets of growing sizes between two Redis servers."""
    from redislab.experiments.big_key import ServerPair

    with ServerPair("redis", own_process=True) as pair:
        # On a busy machine, a single move can put the waits in the wrong order.
        return [pair.move("sorted set", size, times=3) for size in (2_000, 20_000, 200_000)]


def compare_with_model(seconds: float, seed: int) -> tuple[float, str]:
    """Measure twelve Redis servers; return their messages relative to the model's, and a report."""
    from redislab.experiments.gossip.real import BusLab

    with BusLab(12, 1.0, metered=True, seed=seed) as bus:
        bus.run_for(1)
        real = bus.traffic(seconds)
        failed = bus.detection().failed
    model = gossip.traffic(12, 1.0, seed=seed, seconds=4)
    lines = (
        tr(
            "messages a second per node: {real:.1f} (model: {model:.1f})",
            real=real.messages_per_node,
            model=model.messages_per_node,
        ),
        tr(
            "bytes per message: {real:.0f} (model: {model})",
            real=real.bytes / (real.pings + real.pongs),
            model=gossip.message_bytes(12),
        ),
        tr("a silent node is flagged as failed after {failed:.1f} timeouts", failed=failed),
    )
    return real.messages_per_node / model.messages_per_node, "\n".join(lines)


def print_growth(small: gossip.Traffic, large: gossip.Traffic) -> float:
    """Print the bus traffic of two clusters, and return the factor between them."""
    growth = large.bytes_per_second / small.bytes_per_second
    print(
        tr(
            "{nodes:3} nodes: {rate:5.2f} MB/s",
            nodes=small.nodes,
            rate=small.bytes_per_second / 1e6,
        )
    )
    print(
        tr(
            "{nodes:3} nodes: {rate:5.2f} MB/s, {growth:.0f} times as much",
            nodes=large.nodes,
            rate=large.bytes_per_second / 1e6,
            growth=growth,
        )
    )
    return growth


def time_detections(seed: int) -> dict[int, float]:
    """Print and return the median seconds until 12 and 100 nodes flag one of them as failed."""
    found = {
        nodes: sorted(gossip.detection(nodes, 15.0, seed=seed + n).failed for n in range(3))[1]
        for nodes in (12, 100)
    }
    for nodes, took in found.items():
        print(
            tr(
                "{nodes:3} nodes: flagged as failed after {took:.1f} s, or {timeouts:.1f} timeouts",
                nodes=nodes,
                took=took,
                timeouts=took / 15,
            )
        )
    return found


def measure_migrations(world: WorldName, *, has_redis: bool) -> tuple[list[MigrationStall], str]:
    """Time the migrations on Redis, or return a recording, and print and return the server.

    Our own server is much slower, so it can't show how big a key must be to outlast a timeout.
    """
    from redislab.experiments.big_key import MigrationStall

    if world != "redis" and not has_redis:
        print(tr("Recorded earlier on Redis 7.0.15, which isn't installed here"))
        recorded = [MigrationStall("redis", "sorted set", *row) for row in _RECORDED_MIGRATIONS]
        return recorded, "Redis 7.0.15"
    server = server_here()
    print(tr("Measured on {server}", server=server))
    return time_migrations(), str(server)


@exercise
def check_bus_budget(timeout_ms: int) -> str:
    """Check the shortest node timeout that keeps each of 100 nodes within its budget."""
    require(timeout_ms >= 100, tr("cluster-node-timeout is in milliseconds."))
    require(timeout_ms % 1000 == 0, tr("Round up to a whole second."))
    sent = gossip.max_messages_per_node(100, timeout_ms / 1000) * gossip.message_bytes(100)
    result = tr(
        "Each node sends up to {sent:,.0f} bytes a second.", sent=round_away(sent, limit=125_000)
    )
    require(
        sent < 215_000,
        tr(
            "{result} A node pings each peer twice per timeout, and it also sends a PONG for every "
            "PING it gets.",
            result=result,
        ),
    )
    require(
        sent <= 125_000,
        tr(
            "{result} That's over budget. Did you count the gossip entries, and the random PING "
            "every second?",
            result=result,
        ),
    )
    require(timeout_ms <= 12_000, tr("{result} A shorter timeout fits, too.", result=result))
    return result


@exercise
def check_savings(node_count: int, timeout_ms: int) -> str:
    """Check a cluster in which counting gossip as a PONG saves more than half of the messages."""
    require(3 <= node_count <= 100, tr("Choose 3 to 100 nodes."))
    require(1000 <= timeout_ms <= 15_000, tr("Choose 1,000 to 15,000 ms."))
    new, old = (
        gossip.traffic(node_count, timeout_ms / 1000, trust_gossip=trusted).messages_per_node
        for trusted in (True, False)
    )
    result = tr(
        "Each node sends {new:.1f} messages a second instead of {old:.1f}, which saves "
        "{saved:.0%}.",
        new=new,
        old=old,
        saved=round_away(1 - new / old, limit=0.5, digits=2),
    )
    require(
        new < old / 2,
        tr(
            "{result} Gossip saves a PING only if news of that peer arrives, and is still fresh "
            "when it does.",
            result=result,
        ),
    )
    return result


@exercise
def check_split(key_for: _KeyFor) -> str:
    """Check a function that spreads 2,000 players over a few small sorted sets."""
    key_for, later, salted = (new_process(key_for, salt) for salt in (1, 1, 2))
    buckets: dict[str | bytes, dict[str, int]] = {}
    for player in range(2000):
        buckets.setdefault(result_of(key_for, player), {})[str(player)] = player
    require(len(buckets) <= 20, tr("That makes {keys:,} keys.", keys=len(buckets)))
    with SingleLab() as trial:
        scores = trial.client()
        for name, members in buckets.items():
            scores.zadd(name, members)
        biggest = max(map(len, buckets.values()))
        require(biggest <= 250, tr("The biggest key has {biggest:,} members.", biggest=biggest))
        require(
            all(scores.zscore(key_for(player), player) == player for player in range(0, 2000, 40)),
            tr("ZSCORE can't find some players. A player's key must be the same every time."),
        )
    players = range(1999, 0, -41)
    keys = list(map(key_for, players))
    require(
        list(map(later, players)) == keys,
        tr("Another process, which meets the players in another order, would look in other keys."),
    )
    require(
        list(map(salted, players)) == keys,
        tr(
            "Another process would look in other keys. Python's hash() of a string changes with "
            "every start."
        ),
    )
    per_slot = Counter[int]()
    for name, members in buckets.items():
        per_slot[key_slot(name if isinstance(name, bytes) else str(name).encode())] += len(members)
    fullest_slot = max(per_slot.values())
    require(
        fullest_slot <= 250,
        tr(
            "{members:,} members are in one hash slot, so their keys migrate together.",
            members=fullest_slot,
        ),
    )
    return tr(
        "{keys} keys, and the biggest has {biggest} members.", keys=len(buckets), biggest=biggest
    )
