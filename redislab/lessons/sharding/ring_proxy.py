"""The checkers and figures of lesson 5.3, One Address for Many Servers."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

import redis

from redislab import NetworkSettings, RingLab, Work
from redislab.i18n import join_list, tr, tr_noop, trc, trn
from redislab.ring import Placement, Ring, Server
from redislab.views import (
    Bar,
    Curve,
    Figure,
    Limit,
    Outcome,
    ProxyView,
    Slider,
    Table,
    exercise,
    expect,
    require,
)
from redislab.views.diagrams.sharding import places_of_keys
from redislab.views.exercises import result_of
from redislab.views.sliders import Circle, Color, Link, Mark, Network, Node

if TYPE_CHECKING:
    import plotly.graph_objects as go

    from redislab.benchmark import Result

__all__ = [
    "benchmark_proxy",
    "check_key_names",
    "check_reader",
    "check_servers",
    "compare_proxies",
    "cost_figure",
    "hash_figure",
    "key_places_chart",
    "opening_view",
    "replies_table",
    "try_commands",
]


def opening_view(seed: int) -> ProxyView:
    """Record three keys that find their servers through a proxy, and a command that has no key."""
    with RingLab(seed=seed) as stage:
        view = stage.view()
        view.watch.run_for(0.5)
        for command in ("SET user Ada", "SET cart 3", "SET stock 5", "GET cart"):
            stage.cli(command)
            view.watch.run_for(1.5)
        # The lesson's text says that each key is on another server.
        expect(len({stage.shard_of(key) for key in ("user", "cart", "stock")}) == 3)
        stage.cli("KEYS *")
        view.watch.run_for(0.5)
        view.open_at(stage.now)
        view.watch.run_for(1.5)
    view.feature("start a client", "client", "add a shard")
    view.recorder.set_meta(opening={"omit": ["legend"]})
    view.suggest(
        ("proxy-1", "SET test redis"),
        ("redis-2", "GET test"),
        ("redis-1", "GET test"),
        ("proxy-1", "GET test"),
    )
    return view


def key_places_chart(lab: RingLab, keys: Sequence[str]) -> go.Figure:
    """Plot where these keys land on the lab's ring, and `user:N` under three hash functions."""
    users = [f"user:{number}" for number in range(100)]
    rules = {
        name: Placement(lab.placement.servers, hash=name)
        for name in ("fnv1a_64", "crc32", "murmur")
    }
    # The lesson's text says how many shards get keys under each hash function.
    used = [len({rule.index_of(key.encode()) for key in users}) for rule in rules.values()]
    expect(used == [2, 1, 3])
    return places_of_keys(
        {
            tr("our keys"): (lab.placement, keys),
            **{name: (rule, users) for name, rule in rules.items()},
        }
    )


def hash_figure() -> Figure:
    """Count each shard's keys, for each hash function and pattern of key names."""
    colors: dict[str, Color] = {"redis-1": "blue", "redis-2": "teal", "redis-3": "amber"}

    def draw(hash_name: str, pattern: str) -> Outcome:
        ring = Ring(list(colors), hash=hash_name)
        names = [pattern.replace("N", str(number)) for number in range(100)]
        owned, arcs = ring.counts(names), len(set(map(ring.point, names)))
        dots = [(ring.place(key) / 2**32, colors[ring.point(key).node]) for key in names]
        is_scattered = arcs >= 50
        sentence = (
            tr_noop(
                "The hundred keys scatter on {arcs} of the ring's {points} arcs, and the fullest "
                "shard gets {most} of them."
            )
            if is_scattered
            else tr_noop(
                "The hundred keys clump on {arcs} of the ring's {points} arcs, and the fullest "
                "shard gets {most} of them."
            )
        )
        return Outcome(
            tr(sentence, arcs=arcs, points=len(ring.points), most=max(owned.values())),
            *(
                Bar(shard, count, tr("{keys} keys", keys=count), colors[shard])
                for shard, count in owned.items()
            ),
            Limit(tr("a fair share"), 100 / 3),
            Circle(
                tr("The keys on the ring. A clump looks like one dot."), [], dots, [*colors.items()]
            ),
            good=is_scattered,
        )

    return Figure(
        tr("Does the hash spread a hundred keys?"),
        draw,
        Slider(trc("slider", "hash"), ["fnv1a_64", "crc32", "crc32a", "murmur", "md5", "jenkins"]),
        Slider(tr("key names"), ["user:N", "N:user"]),
        unit=trc("unit", "keys"),
        source=tr("Computed with ketama, for N from 0 to 99."),
    )


def benchmark_proxy(seed: int) -> dict[int, tuple[Result, Result]]:
    """For each number of clients, simulate GETs to one shard and then through the proxy."""
    network = NetworkSettings(latency_seconds=20e-6, jitter_seconds=5e-6)
    with RingLab(seed=seed, relayed=False, work=Work(), faults=network) as lab:

        def measure(node: str, clients: int) -> Result:
            return lab.measure(
                "GET", node, clients=clients, keyspace=100_000, requests=None, duration_s=0.01
            )

        runs = {
            clients: (measure("redis-1", clients), measure("proxy-1", clients))
            for clients in (1, 2, 5, 10, 20, 35, 50)
        }
    # The lesson's text says that the gap narrows with more clients.
    expect(_slowdown(*runs[50]) < _slowdown(*runs[1]))
    return runs


def cost_figure(runs: Mapping[int, tuple[Result, Result]]) -> Figure:
    """Compare throughput and latency with and without the proxy, from `benchmark_proxy`."""
    routes: list[tuple[str, Color]] = [
        (tr("one shard"), "blue"),
        (tr("through the proxy"), "amber"),
    ]

    def draw(clients: int) -> Outcome:
        marks: list[Mark] = []
        for index, (label, color) in enumerate(routes):
            run = runs[clients][index]
            line = [(count, pair[index].throughput) for count, pair in runs.items()]
            marks += [
                Curve(label, line, color, dot=(clients, run.throughput)),
                Bar(tr("latency, {route}", route=label), run.p50_ms, f"{run.p50_ms:.2f} ms", color),
            ]
        direct, proxied = runs[clients]
        return Outcome(
            tr(
                "Through the proxy, a GET takes {slowdown:.1f} times as long. The three shards "
                "behind it serve {proxied:,.0f} requests a second, while one shard without a proxy "
                "serves {direct:,.0f}.",
                slowdown=_slowdown(direct, proxied),
                proxied=proxied.throughput,
                direct=direct.throughput,
            ),
            *marks,
            _routes_network(clients),
        )

    return Figure(
        tr("What does the proxy cost as clients are added?"),
        draw,
        Slider(trc("slider", "clients"), list(runs)),
        x=trc("slider", "clients"),
        y=tr("GETs a second"),
        unit="ms",
        source=tr("Simulated. The bars are the median latency."),
    )


def try_commands(lab: RingLab, keys: Sequence[str]) -> dict[str, str | None]:
    """Send a range of commands to the proxy; return each reply, or None where it hung up."""
    first, second = (
        next((key for key in keys if lab.owner(key).name == shard), keys[0])
        for shard in ("redis-1", "redis-3")
    )
    commands = (
        *("PING", f"GET {first}", f"MGET {first} {second}", "INFO", "DBSIZE", "KEYS *", "SCAN 0"),
        *("FLUSHALL", "MULTI", "SELECT 1", "SUBSCRIBE news", "BLPOP list 1", "RENAME a b"),
        *("HELLO 3", "XADD log * a 1"),
    )
    replies = {command: " ".join(lab.cli(command, "proxy-1").split()) for command in commands}
    return {
        command: None if reply.startswith("Error:") else reply for command, reply in replies.items()
    }


def replies_table(replies: Mapping[str, str | None]) -> Table:
    """Group the commands of `try_commands` by their reply."""
    by_reply: dict[str | None, list[str]] = {}
    for command, reply in replies.items():
        by_reply.setdefault(reply, []).append(command)
    rows = (
        {
            trc("column", "commands"): join_list(commands, conjunction=False),
            trc("column", "reply"): tr("connection closed") if reply is None else reply,
        }
        for reply, commands in by_reply.items()
    )
    return Table.of(rows, caption=tr("What the proxy answers"))


def found_by_second_proxy(keys: Sequence[str], seed: int, *, is_real: bool) -> int:
    """Write keys through one proxy on a real port, and count those that another proxy finds.

    With `is_real`, the servers are Redis and the first proxy is nutcracker.
    """
    with RingLab(
        world="redis" if is_real else "live",
        seed=seed,
        proxies=2,
        real_proxies=[0] if is_real else None,
    ) as lab:
        writer, reader = (lab.client(proxy) for proxy in lab.proxies)
        writer.mset(dict.fromkeys(keys, "x"))
        return sum(value is not None for value in reader.mget(keys))


def compare_proxies(keys: Sequence[str], seed: int, *, has_redis: bool) -> None:
    """Print how many keys a second proxy finds. The first is nutcracker, if that can run."""
    is_real = has_redis and shutil.which("nutcracker") is not None
    found = found_by_second_proxy(keys, seed, is_real=is_real)
    if not is_real:
        print(tr("nutcracker or Redis is missing, so both proxies are the book's."))
    expect(found == len(keys), tr("The second proxy finds every key."))
    print(tr("{found} of {total} keys found", found=found, total=len(keys)))


@exercise
def check_servers(lines: Iterable[str]) -> str:
    """Check `servers` lines that keep every key in place after a change of address."""
    ports = (7601, 7602, 7603)
    moved = [Server.parse(line.strip()) for line in lines]
    require(
        sorted(server.address for server in moved) == [f"10.0.0.129:{port}" for port in ports],
        tr("The servers are now at 10.0.0.129, on ports 7601 to 7603."),
    )
    old, new = Placement([Server("192.168.200.129", port) for port in ports]), Placement(moved)
    keys = [f"{number}test".encode() for number in range(3000)]
    kept = sum(old.owner(key).port == new.owner(key).port for key in keys)
    require(
        kept == len(keys),
        tr(
            "The proxy finds {kept:,} of 3,000 keys, because the points on the ring have moved. "
            "What did it hash for each server before?",
            kept=kept,
        ),
    )
    return tr("The proxy finds all 3,000 keys.")


@exercise
def check_reader(read: Callable[[redis.Redis, list[str]], Iterable[str]]) -> str:
    """Check a function that reads 50 hashes through the proxy in few round trips."""
    expected = {f"{number}:user": f"name-{number}" for number in range(50)}
    with RingLab(faults=NetworkSettings(latency_seconds=0.001, jitter_seconds=0)) as trial:
        client = trial.client(decode_responses=True)
        for user, name in expected.items():
            client.hset(user, "name", name)
        began, names, hung_up = trial.now, [], False
        try:
            names = list(result_of(read, client, list(expected)))
        except redis.ConnectionError:
            hung_up = True
        took_ms = (trial.now - began) * 1000
    require(
        not hung_up,
        tr(
            "The proxy closed the connection. Did your code, or redis-py on its behalf, send an "
            "unsupported command?"
        ),
    )
    require(
        names == list(expected.values()),
        tr("Expected name-0, name-1 and so on, but got {names}.", names=names[:2]),
    )
    require(
        took_ms < 50,
        tr(
            "The names are right, but it took {took_ms:.0f} ms. Must each request wait for the "
            "previous reply?",
            took_ms=took_ms,
        ),
    )
    return tr("All 50 names in {took_ms:.0f} ms.", took_ms=took_ms)


@exercise
def check_key_names(name_keys: Callable[[int], Iterable[str]]) -> str:
    """Check key names that keep a user's two sets on one shard and use every shard."""
    pairs = [tuple(result_of(name_keys, user)) for user in range(30)]
    require(
        len({key for pair in pairs for key in pair}) == 60,
        tr("Every user needs two keys of their own."),
    )
    with RingLab(hash_tag="{}", hash="murmur") as trial:
        client = trial.client()
        wrong = 0
        for cart, seen in pairs:
            client.sadd(cart, "tea")
            client.sadd(seen, "pot")
            wrong += len(client.sunion([cart, seen])) != 2
        stored = [trial.client(shard).dbsize() for shard in trial.shards]
    require(
        not wrong,
        tr(
            "SUNION is wrong for {wrong} of 30 users, whose two keys are on different shards.",
            wrong=wrong,
        ),
    )
    require(
        all(stored),
        tr(
            "SUNION is right, but the shards hold {stored} keys. What part of each key does the "
            "proxy hash?",
            stored=stored,
        ),
    )
    return tr("SUNION is always right, and the shards hold {stored} keys.", stored=stored)


def _slowdown(direct: Result, proxied: Result) -> float:
    return proxied.p50_ms / direct.p50_ms


def _routes_network(clients: int) -> Network:
    """Draw the benchmark's two routes side by side."""
    name = trn("{count} client", "{count} clients", clients)
    direct, proxied = Node(name, "client", 0.12, 0), Node(name, "client", 0.42, 0)
    proxy = Node(tr("proxy"), "proxy", 0.72, 0)
    single, *shards = (Node(tr("shard"), "master", x, 0.8) for x in (0.12, 0.54, 0.72, 0.9))
    return Network(
        tr("Clients reach one shard directly, or three shards through the proxy."),
        [direct, single, proxied, proxy, *shards],
        [
            Link(direct, single, "blue", "arrow"),
            Link(proxied, proxy, "amber", "arrow"),
            *(Link(proxy, shard, "amber", "arrow") for shard in shards),
        ],
    )
