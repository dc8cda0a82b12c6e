"""The checkers and figures of lesson 7.6, When the Cache Is Full."""

from collections.abc import Callable
from itertools import count, product

import redis

from redislab import SingleLab
from redislab.caching import lru_hits, miss_ratio_curve, replay_trace, zipf_trace
from redislab.caching.interception import Call, intercept_calls
from redislab.i18n import tr, trc
from redislab.lessons.caching._checking import exercise
from redislab.views import Curve, EvictionView, Figure, Outcome, Slider, expect, require
from redislab.views.exercises import round_away

__all__ = [
    "check_carts",
    "check_export",
    "check_memory",
    "opening_lab",
    "sampling_figure",
    "trace_at_peak",
]

_ReadProduct = Callable[[redis.Redis, Callable[[str], str], str], object]

_VALUE_BYTES = 4000


def opening_lab(seed: int) -> EvictionView:
    """Record an LRU cache before, during and after a scan."""
    view = EvictionView("allkeys-lru", room=100, seed=seed)
    view.run_for(7)
    view.scan()
    view.run_for(8)
    view.open_at(11)  # the scan has just ended
    commands = ("INFO stats", "OBJECT IDLETIME key:20", "CONFIG GET maxmemory*")
    view.suggest(*((view.lab.node, command) for command in commands))
    return view


def sampling_figure(seed: int) -> Figure:
    """Compare the keys that Redis keeps with those of exact LRU, for each number of samples."""
    overlooked = {}

    def draw(samples: int) -> Outcome:
        with SingleLab(seed=seed) as lab:
            replay_trace(lab, range(3000), 2000, samples=samples, rate=200)
            kept = [int(key[4:]) for key in lab.client().keys("*")]
        overlooked[samples] = sum(key < 1000 for key in kept) / 1000
        shares = [
            (start + 100, sum(0 <= key - start < 200 for key in kept) / 2)
            for start in range(0, 3000, 200)
        ]
        return Outcome(
            tr(
                "Redis looks at {samples} of the 2,000 keys for each eviction. It overlooks "
                "{share:.0%} of the older half, and evicts newer keys in their place.",
                samples=samples,
                share=overlooked[samples],
            ),
            Curve(trc("curve", "exact LRU"), [(0, 0), (1000, 0), (1000, 100), (3000, 100)], "gray"),
            Curve("Redis", shares),
        )

    figure = Figure(
        tr("How close does sampling get to exact LRU?"),
        draw,
        Slider("maxmemory-samples", [1, 2, 3, 5, 10, 20], start=5),
        x=tr("key, in the order of writing"),
        y=tr("still cached (%)"),
        source=tr("One simulated run for each setting."),
    )
    expect(overlooked[1] > overlooked[3] > overlooked[5] > overlooked[20])
    return figure


def trace_at_peak() -> list[str]:
    """Return the traffic for which exercise 3 sizes a cache."""
    return zipf_trace(requests=30_000, keys=10_000, seed=7)


@exercise
def check_carts(command: str) -> str:
    """Check a command that makes room for pages without losing a shopping cart."""
    value = "x" * _VALUE_BYTES
    carts = [f"cart:{number}" for number in range(20)]
    hot = [f"hot:{number}" for number in range(20)]
    with SingleLab(config={"maxmemory": "2mb"}) as lab:
        client = lab.client()
        for cart, page in zip(carts, hot, strict=True):
            client.set(cart, value)
            client.set(page, value, ex=3600)
        reply = lab.cli(command)
        require(not reply.startswith("(error)"), tr("Redis said: {reply}", reply=reply))
        require(
            0 < client.info("memory")["maxmemory"] <= 2 * 2**20,
            tr("The host has no more memory, so maxmemory has to stay."),
        )
        for number in range(700):
            if number % 20 == 0:
                lab.run_for(1)
                client.mget(hot)
            try:
                client.set(f"page:{number}", value, ex=3600)
            except redis.OutOfMemoryError:
                require(False, tr("SET still fails with an OOM error."))
        lost, cold = 20 - client.exists(*carts), 20 - client.exists(*hot)
    require(not lost, tr("{lost} of the 20 carts are gone.", lost=lost))
    require(
        cold <= 2,
        tr("The carts are safe, but {cold} of the 20 most popular pages were evicted.", cold=cold),
    )
    return tr("All pages were stored, and the carts and popular pages stayed.")


@exercise
def check_export(read_product: _ReadProduct) -> str:
    """Check that an export uses the cache without disturbing it or the shop's other requests."""
    queried = set()

    def query(key: str) -> str:
        queried.add(key)
        return _row(key)

    keys = [f"product:{number}" for number in range(1000)]
    popular = keys[:50]
    with SingleLab(config={"maxmemory": "2mb", "maxmemory-policy": "allkeys-lru"}) as lab:
        client = lab.client(decode_responses=True)
        for key in popular:
            client.set(key, _row(key))
        client.config_set("maxmemory", client.info("memory")["used_memory"] + 60_000)
        for number, key in enumerate(keys):
            if number % 100 == 0:
                lab.run_for(1)
            value = read_product(client, query, key)
            require(
                value == _row(key),
                tr(
                    "For {key}, your function returned {value!r:.30}, which isn't the product.",
                    key=key,
                    value=value,
                ),
            )
        left = client.exists(*popular)
        require(
            left == 50,
            tr(
                "Only {left} of the 50 popular products were still cached after the export. What "
                "pushed them out?",
                left=left,
            ),
        )
        require(
            all(client.ttl(key) == -1 for key in popular),
            tr("The export gave the popular products a TTL, so they will expire together."),
        )
        require(
            queried.isdisjoint(popular),
            tr("The export queried the database for products that were cached."),
        )
        shop = lab.client()
        hits_and_misses = (popular, keys[-50:])
        for unused, is_refilled, step in product(hits_and_misses, (False, True), (1, 2, 3)):
            key = unused.pop()
            _overtake_export(read_product, client, shop, key, step, is_refilled=is_refilled)
    return tr("The export got all products, and the cache stayed warm.")


@exercise
def check_memory(memory: float) -> str:
    """Check the bytes of the smallest cache that keeps the database within its limit."""
    trace = trace_at_peak()
    needed = miss_ratio_curve(trace).size_for(0.75)
    assert needed is not None
    require(
        abs(memory - needed) > 0.05 * needed,
        tr("That looks like a number of keys. The question asks for bytes."),
    )
    size = max(int(memory // 400), 0)
    outcome = tr(
        "With room for {size:,} keys, the database gets {load:,.1f} queries a second",
        size=size,
        load=round_away(2000 * (1 - lru_hits(trace, size) / len(trace)), limit=500, digits=1),
    )
    require(size >= needed, tr("{outcome}, which is too many.", outcome=outcome))
    require(size <= 1.05 * needed, tr("{outcome}. A smaller cache would do.", outcome=outcome))
    return tr("{outcome}.", outcome=outcome)


def _row(text: str) -> str:
    return text.ljust(_VALUE_BYTES, ".")


def _overtake_export(
    read_product: _ReadProduct,
    client: redis.Redis,
    shop: redis.Redis,
    key: str,
    step: int,
    *,
    is_refilled: bool,
) -> None:
    """Update a product before one of the export's commands, and export it again afterward.

    Args:
        read_product: The reader's function.
        client: The export's client.
        shop: The client of the shop's other requests.
        key: The product.
        step: The index of the command that comes after the update.
        is_refilled: Whether a customer's read caches the new value at once.
    """
    old, new = _row(key), _row(f"new {key}")
    rows, indexes = {key: old}, count()

    def update() -> None:
        rows[key] = new
        shop.delete(key)
        if is_refilled:
            shop.set(key, new)

    def update_at_step(_: Call, send: Callable[[], object]) -> object:
        if next(indexes) == step:
            update()
        return send()

    with intercept_calls(client, update_at_step):
        value = read_product(client, rows.__getitem__, key)
    require(
        value in (old, new),
        tr(
            "An update deleted {key} between two of your commands, and your function returned "
            "{value!r:.30}. A key can vanish at any moment.",
            key=key,
            value=value,
        ),
    )
    if rows[key] == old:  # the export had fewer commands
        update()
    cached = client.get(key)
    require(
        cached == new or (cached is None and not is_refilled),
        tr(
            "The shop updated {key} between two of your commands, and then the export put the old "
            "value back or removed the new one. Does it have to write at all?",
            key=key,
        ),
    )
    require(
        read_product(client, rows.__getitem__, key) == new,
        tr("After {key} had changed, the next export still got the old value.", key=key),
    )
