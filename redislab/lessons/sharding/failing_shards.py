"""The checkers and figures of lesson 5.4, When a Shard Fails."""

import shutil
from collections.abc import Callable
from functools import partial

from redis import Redis

from redislab import RingLab
from redislab.experiments.shard_outage import shard_outage
from redislab.i18n import join_sentences, tr, trn
from redislab.labs.core.arguments import DistributionName, WorldName
from redislab.views import Bar, Boxes, Figure, Outcome, ProxyView, Slider, exercise, expect, require

__all__ = [
    "check_cleanup",
    "check_reads",
    "check_retry_timeout",
    "compare_distributions",
    "opening_view",
    "print_stale_read",
    "retry_timeout_figure",
]

_OUTAGE_SECONDS = 9


def opening_view(seed: int) -> ProxyView:
    """Record a key that changes while its shard is down, and is read once the shard is back."""
    # This hash puts the key on redis-2, whose restart loses no data.
    with RingLab(
        seed=seed, hash="crc32a", server_retry_timeout_ms=4000, config={"appendonly": "yes"}
    ) as stage:
        view = stage.view()
        view.watch.run_for(0.5)
        stage.cli("SET plan free")
        view.watch.run_for(2)
        view.watch.kill("redis-2")
        view.watch.run_for(1)
        stage.cli("SET plan paid")
        view.watch.run_for(2)
        view.watch.restart("redis-2")
        view.watch.run_for(1.5)
        # The lesson's text says that the old value comes back.
        expect(stage.cli("GET plan") == '"free"')
        view.watch.run_for(2)
        view.open_at(stage.now)
    view.feature("kill a shard", "restart dead shards", "heal all")
    view.recorder.set_meta(opening={"buttons": 2, "omit": ["legend"], "flags": ["kill", "start"]})
    view.suggest(("proxy-1", "GET plan"), ("redis-1", "GET plan"), ("proxy-1", "SET plan trial"))
    return view


def retry_timeout_figure(seed: int) -> Figure:
    """Weigh failed writes against the time that a recovered shard stays ejected."""

    def draw(milliseconds: int) -> Outcome:
        cost = shard_outage(milliseconds, _OUTAGE_SECONDS, seed=seed)
        if cost.errors:
            errors = trn("{count} error", "{count} errors", cost.errors)
            during = tr(
                "Every test of the dead shard fails a client's request, so clients see {errors}.",
                errors=errors,
            )
        else:
            errors = tr("no errors")
            during = tr("The shard is back before the proxy tests it, so clients see no errors.")
        if cost.idle >= 0.05:
            after = tr("After its restart, redis-2 stays ejected for {idle:.1f} s.", idle=cost.idle)
        else:
            after = tr("redis-2 gets its keys back at once.")
        return Outcome(
            join_sentences([during, after]),
            Bar(tr("redis-2 is down"), _OUTAGE_SECONDS, f"{_OUTAGE_SECONDS:.1f} s", "gray"),
            Bar(
                tr("up, but ejected"),
                cost.idle,
                f"{cost.idle:.1f} s",
                "amber",
                start=_OUTAGE_SECONDS,
            ),
            Boxes(tr("failed writes"), [("", "red")] * cost.errors, errors),
        )

    return Figure(
        tr("How long should a shard stay ejected?"),
        draw,
        Slider(
            "server_retry_timeout", [500, 1000, 2000, 6000, 15_000, 30_000], start=2000, unit="ms"
        ),
        unit="s",
        source=tr(
            "Simulated, with 10 writes a second to a key of redis-2. It dies between two of them. "
            "One in flight would fail."
        ),
    )


def add_fourth_shard(
    distribution: DistributionName, world: WorldName, seed: int
) -> tuple[ProxyView, float]:
    """Add a shard under load; return the view and the share of keys that map to another shard."""
    with RingLab(world=world, seed=seed, hash="murmur", distribution=distribution) as lab:
        view = lab.view()
        keys = [f"key:{number}" for number in range(600)]
        lab.cli(f"MSET {' x '.join(keys)} x", "proxy-1")
        owners = {key: lab.owner(key) for key in keys}
        load = lab.load("cache", rate=200, keys=len(keys), clients=4)
        view.watch.run_for(0.5)
        view.open_at(lab.now - 0.1)
        view.watch.add_shard()
        view.watch.run_for(2.5)
        load.stop()
        moved = [key for key in keys if lab.owner(key) != owners[key]]
        # The lesson's text says that the old shards keep their copies.
        expect(all(lab.shard_client(owners[key]).exists(key) for key in moved[:5]))
    view.feature("add a shard", "start a client", "client")
    return view, len(moved) / len(keys)


def stale_read_transcript(world: WorldName, seed: int) -> str:
    """Update a key while its shard is down, and return the commands with their replies."""
    with RingLab(world=world, seed=seed, config={"appendonly": "yes"}) as lab:

        def send(command: str) -> str:
            return f"{command:13} {lab.cli(command, 'proxy-1')}"

        lines = [send("SET test old")]
        lab.kill("redis-2")
        lab.run_for(0.2)
        lines += [tr("(redis-2 is killed)"), send("SET test new"), send("GET test")]
        lab.restart("redis-2")
        lab.run_for(2.5)
        lines += [tr("(redis-2 restarts)"), send("GET test")]
    return "\n".join(lines)


def print_stale_read(seed: int, *, has_redis: bool) -> None:
    """Print the stale read on real ports, with nutcracker and Redis if both are installed."""
    is_real = has_redis and shutil.which("nutcracker") is not None
    if not is_real:
        print(tr("nutcracker or Redis is missing, so these are the book's own."))
    transcript = stale_read_transcript("redis" if is_real else "live", seed)
    print(transcript)
    reads = [line.split()[-1] for line in transcript.splitlines() if line.startswith("GET")]
    expect(reads == ['"new"', '"old"'], tr("The old value comes back with its shard."))


def compare_distributions(world: WorldName, seed: int) -> tuple[ProxyView, float, float]:
    """Add a fourth shard; return ketama's view, and the shares that ketama and modula move."""
    _, modula = add_fourth_shard("modula", "sim", seed)
    view, ketama = add_fourth_shard("ketama", world, seed)
    print(
        tr(
            "keys that now map to another shard: {ketama:.0%} with ketama, "
            "{modula:.0%} with modula",
            ketama=ketama,
            modula=modula,
        )
    )
    return view, ketama, modula


@exercise
def check_retry_timeout(milliseconds: int) -> str:
    """Check a `server_retry_timeout` that causes few errors and a short wait."""
    with RingLab(server_retry_timeout_ms=milliseconds) as trial:
        load = trial.load("set", rate=30, keys=1000)
        trial.run_for(0.52)  # between two requests
        trial.kill("redis-2")
        trial.run_for(10)
        count = len(load.failed)
    require(
        count <= 3,
        tr(
            "Clients saw {count} errors. Each time the proxy tries the dead shard, a request "
            "fails.",
            count=count,
        ),
    )
    result = tr(
        "Errors: {count}. A shard that recovers just after a failed try waits {seconds:g} s for "
        "its keys.",
        count=count,
        seconds=milliseconds / 1000,
    )
    require(milliseconds <= 5000, tr("{result} That's too long.", result=result))
    return result


@exercise
def check_reads(proxy_1: str | None, proxy_2: str | None) -> str:
    """Check what two proxies return for a key after only the first has ejected its shard."""
    with RingLab(proxies=2) as trial:
        trial.cli("SET test old", "proxy-1")
        trial.cut("proxy-1", "redis-2")
        for _ in range(2):  # the first attempt times out
            trial.cli("SET test new", "proxy-1")
        first, second = (
            trial.client(proxy, decode_responses=True).get("test") for proxy in trial.proxies
        )
    require(
        proxy_1 == first,
        tr(
            "proxy-1 didn't return {answer!r}. Which shard accepted the write, and where does "
            "proxy-1 look now?",
            answer=proxy_1,
        ),
    )
    require(
        proxy_2 == second,
        tr("proxy-2 didn't return {answer!r}. Has it seen any failure?", answer=proxy_2),
    )
    return tr("proxy-1 returned {first!r}, and proxy-2 {second!r}.", first=first, second=second)


@exercise
def check_cleanup(clean: Callable[[Redis, Callable[[str], bool]], object]) -> str:
    """Check a function that deletes a shard's orphaned keys, and only those, without KEYS."""
    keys = [f"{kind}:{number}" for kind in ("key", "user") for number in range(100)]
    with RingLab(hash="murmur") as trial:

        def belongs_on(shard: str, key: str | bytes) -> bool:
            return trial.owner(key).name == shard

        client = trial.client(decode_responses=True)
        client.mset(dict.fromkeys(keys, "old"))
        old_shards = [shard.name for shard in trial.shards]
        trial.add_shard()
        readable = client.mget(keys).count("old")
        for shard in old_shards:
            server = trial.client(shard, decode_responses=True)
            # More keys than one call of SCAN should be asked for.
            server.mset({f"page:{number}": "old" for number in range(1500)})
            clean(server, partial(belongs_on, shard))
            require(
                "cmdstat_keys" not in server.info("commandstats"),
                tr(
                    "KEYS blocks the shard while it lists every key, which can get it ejected. "
                    "Which command lists a few?"
                ),
            )
        gone = readable - client.mget(keys).count("old")
        require(not gone, tr("You deleted {gone} keys that were still in use.", gone=gone))
        orphans = sum(
            not belongs_on(shard, key)
            for shard in old_shards
            for key in trial.client(shard).keys("*")
        )
        require(
            not orphans,
            tr(
                "{orphans:,} orphans are left. If the fourth shard is ever removed, those keys are "
                "stale.",
                orphans=orphans,
            ),
        )
        client.mset(dict.fromkeys(keys, "new"))
        trial.remove_shard("redis-4")
        values = client.mget(keys)
    return tr(
        "After the fourth shard is removed, {missing} keys are missing, and {stale} are stale.",
        missing=values.count(None),
        stale=values.count("old"),
    )
