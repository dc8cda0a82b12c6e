"""The checker and figures of lesson 1.3, Inside a Key."""

from collections.abc import Callable, Iterable
from dataclasses import astuple

import redis
from redis.client import Pipeline

from redislab import SingleLab
from redislab.experiments.memory_release import MemoryStep
from redislab.i18n import join_list, tr, trc
from redislab.views import (
    Boxes,
    Curve,
    Figure,
    Outcome,
    ServerView,
    Slider,
    Table,
    exercise,
    require,
)
from redislab.views.sliders import Color, SkipList
from redislab.worlds.programs import Server

__all__ = [
    "check_store",
    "growth_figure",
    "info_table",
    "memory_release_table",
    "memory_view",
    "rehash_figure",
    "skip_list_figure",
]

_SAMPLE_KEY = "user:0000042"
_USERS = 2000

RECORDED_GROWTH = {
    1: (("listpack", 80), ("listpack", 80)),
    64: (("listpack", 816), ("listpack", 816)),
    128: (("listpack", 1584), ("listpack", 1584)),
    129: (("listpack", 1584), ("skiplist", 15864)),
    256: (("listpack", 3632), ("skiplist", 26496)),
    384: (("listpack", 5168), ("skiplist", 40400)),
    512: (("listpack", 7216), ("skiplist", 52400)),
    513: (("hashtable", 32848), ("skiplist", 60680)),
    640: (("hashtable", 38944), ("skiplist", 68192)),
}
"""By size, the encoding and the bytes of the lesson's hash and sorted set on Redis 7.0.15."""

_LEVELS_BY_SCORE = {score: {3: 2, 7: 3, 10: 2}.get(score, 1) for score in range(1, 13)}
_KEY_HASHES = {"a": 4, "b": 1, "c": 5, "d": 3}
_NEW_KEY_HASH = 6


def growth_figure() -> Figure:
    """Chart the memory of a growing hash and sorted set, as recorded on real Redis."""

    def curve(column: int, label: str, color: Color, size: int) -> Curve:
        kilobytes = {each: row[column][1] / 1000 for each, row in RECORDED_GROWTH.items()}
        return Curve(label, list(kilobytes.items()), color, dot=(size, kilobytes[size]))

    def draw(size: int) -> Outcome:
        (hash_encoding, hash_bytes), (zset_encoding, zset_bytes) = RECORDED_GROWTH[size]
        return Outcome(
            tr(
                "At size {size}, the hash is a {hash_encoding} with {hash_cost:.0f} bytes per "
                "field, and the sorted set is a {zset_encoding} with {zset_cost:.0f} per member.",
                size=size,
                hash_encoding=hash_encoding,
                hash_cost=hash_bytes / size,
                zset_encoding=zset_encoding,
                zset_cost=zset_bytes / size,
            ),
            curve(0, trc("data type", "hash"), "blue", size),
            curve(1, trc("data type", "sorted set"), "amber", size),
        )

    return Figure(
        tr("When does the memory jump?"),
        draw,
        Slider(tr("fields or members"), list(RECORDED_GROWTH), start=513),
        x=tr("fields or members"),
        y=tr("memory (kB)"),
        source=tr("Recorded on Redis 7.0.15. A skip list's size varies a little from run to run."),
    )


def skip_list_figure() -> Figure:
    """Show the pointers that a search follows in a small skip list."""

    def draw(target: int) -> Outcome:
        position = 0  # the scores count from 1, so a score is also its member's column
        visited, path = [], []
        for level in range(max(_LEVELS_BY_SCORE.values()), 0, -1):
            if position == target:
                break
            ahead = [x for x in range(position + 1, target + 1) if _LEVELS_BY_SCORE[x] >= level]
            visited += [(column, level) for column in (position, *ahead)]
            path += ahead
            position = max(ahead, default=position)
        words = tr(
            "A skip list with three levels. From its head, the search steps on {scores}.",
            scores=join_list([str(score) for score in path]),
        )
        return Outcome(
            tr(
                "The search reaches score {target} at step {steps}. In a plain linked list, "
                "that would be step {target}.",
                target=target,
                steps=len(path),
            ),
            SkipList(words, list(_LEVELS_BY_SCORE.items()), visited),
        )

    return Figure(
        tr("How does a skip list find a score?"),
        draw,
        Slider(tr("score to find"), list(_LEVELS_BY_SCORE), start=11),
        source=tr(
            "An example with 12 members. Each column is a member, and each row is a level. The "
            "bold arrows are the search, which starts at the top left."
        ),
    )


def rehash_figure() -> Figure:
    """Show a table of four buckets that moves into one of eight, a bucket per lookup."""
    occupied = sorted({value % 4 for value in _KEY_HASHES.values()})

    def table(label: str, size: int, hashes: dict[str, int], color: Color) -> Boxes:
        buckets = [
            " ".join(key for key, value in hashes.items() if value % size == bucket)
            for bucket in range(size)
        ]
        boxes: list[tuple[str, Color]] = [(x, color) if x else ("-", "gray") for x in buckets]
        return Boxes(label, boxes, tr("{count} of 5 keys", count=len(hashes)))

    def draw(lookups: int) -> Outcome:
        moved = {key: x for key, x in _KEY_HASHES.items() if x % 4 in occupied[:lookups]}
        left = {key: x for key, x in _KEY_HASHES.items() if key not in moved}
        if not moved:
            sentence = tr("Four keys filled the old table, so the fifth, e, goes into a new one.")
        elif left:
            sentence = tr(
                "Each lookup moves one bucket's keys. Then it searches the old table, and the "
                "new one if the key wasn't there."
            )
        else:
            sentence = tr("The last bucket has moved, so Redis frees the old table.")
        return Outcome(
            sentence,
            table(tr("old table"), 4, left, "amber"),
            table(tr("new table"), 8, moved | {"e": _NEW_KEY_HASH}, "blue"),
        )

    return Figure(
        tr("How does a hash table grow without a long pause?"),
        draw,
        Slider(tr("lookups since e was added"), range(len(occupied) + 1), start=1),
        source=tr("An example that follows Redis 7.0's rules. Each box is a bucket."),
    )


def info_table(client: redis.Redis) -> Table:
    """Explain the fields of INFO that people check first, with this server's values."""
    meanings = {
        "connected_clients": tr("open connections, including this one"),
        "used_memory": tr("bytes allocated for data, buffers and bookkeeping"),
        "used_memory_human": tr("the same, in units of 1,024"),
        "used_memory_peak": tr("the highest used_memory so far"),
        "used_memory_rss": tr(
            "resident set size (RSS): the physical memory that the process occupies"
        ),
        "mem_fragmentation_ratio": tr("used_memory_rss divided by used_memory"),
    }
    info = client.info()
    return Table(
        (tr("field"), tr("your server"), tr("meaning")),
        tuple((name, str(info[name]), meaning) for name, meaning in meanings.items()),
    )


def memory_view(seed: int) -> ServerView:
    """Show a server's memory while its keys double to 10,000, and FLUSHDB deletes them."""
    lab = SingleLab("sim", seed=seed)
    client = lab.client()
    client.ping()
    view = lab.view()
    view.recorder.set_meta(charts="memory")
    view.watch.run_for(1.5)
    for start in (0, 5000):
        batch = client.pipeline(transaction=False)
        for number in range(start, start + 5000):
            batch.set(f"user:{number:07d}", "x" * 100)
        batch.execute()
        view.watch.run_for(2.5)
    client.flushdb()
    view.watch.run_for(1.5)
    view.open_at(lab.now)
    commands = ("INFO memory", f"MEMORY USAGE {_SAMPLE_KEY}", "FLUSHDB")
    view.suggest(*((lab.node, command) for command in commands))
    return view


def memory_release_table(steps: Iterable[MemoryStep], server: Server | None) -> Table:
    """List the result of `measure_memory_release`, which is a recording if there is no server."""
    return Table(
        (
            trc("step of an experiment", "after"),
            tr("used_memory (MB)"),
            tr("used_memory_rss (MB)"),
            tr("ratio"),
        ),
        tuple(astuple(step) for step in steps),
        caption=tr("Measured on {server}", server=server)
        if server
        else tr("Recorded earlier on Redis 7.0.15, which isn't installed here"),
    )


@exercise
def check_store(store_value: Callable[[Pipeline, int, bytes], object]) -> str:
    """Check a function that packs the users' small values into hashes."""
    with SingleLab("sim") as trial:
        client = trial.client()
        empty_bytes = client.info("memory")["used_memory"]

        def store_all(prefix: bytes) -> set[bytes]:
            values = [b"%s%09d" % (prefix, user) for user in range(_USERS)]
            pipeline = client.pipeline(transaction=False)
            for user, value in enumerate(values):
                store_value(pipeline, user, value)
            pipeline.execute()
            return set(values)

        def stored() -> set[object]:
            keys = client.keys()
            return {value for key in keys for value in client.hvals(key)}

        first = store_all(b"a")
        cost = (client.info("memory")["used_memory"] - empty_bytes) / _USERS
        keys = client.keys()
        require(keys, tr("The server is still empty: nothing was stored."))
        require(
            cost < 25,
            tr(
                "Each value costs {cost:.0f} bytes. DBSIZE is {keys:,}, and OBJECT ENCODING says "
                "{encoding}.",
                cost=cost,
                keys=len(keys),
                encoding=client.object("encoding", keys[0]).decode(),
            ),
        )
        require(
            all(client.type(key) == b"hash" for key in keys),
            tr("That's compact, but this exercise asks for hashes."),
        )
        kept = len(first & stored())
        require(
            kept == _USERS,
            tr(
                "Only {kept:,} of the 2,000 values are there. Do some users overwrite each other, "
                "or are the values changed?",
                kept=kept,
            ),
        )
        second = store_all(b"b")
        require(
            stored() & (first | second) == second,
            tr(
                "New values didn't replace the old ones. The key and the field must follow from "
                "the user ID alone, and the command must overwrite a field that exists."
            ),
        )
    return tr("Each value costs {cost:.0f} bytes, in {keys} hashes.", cost=cost, keys=len(keys))
