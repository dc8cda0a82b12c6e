"""The checkers, figures and helpers of lesson 7.7, Hot Keys, Big Keys and Slow Commands."""

import asyncio
from collections import Counter
from collections.abc import Callable
from typing import Any

import redis
from redis.client import PubSub

from redislab import SingleLab, Work
from redislab.caching import Workload
from redislab.experiments.cache_tuning import time_hash_scan
from redislab.i18n import tr
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process
from redislab.lessons.caching._checking import exercise
from redislab.lessons.caching._restarts import after_restart
from redislab.views import (
    ApplicationView,
    Curve,
    Figure,
    Outcome,
    Slider,
    expect,
    require,
)

__all__ = [
    "check_log_out",
    "check_rename",
    "check_split",
    "count_invalidations",
    "opening_view",
    "scan_figure",
    "start_lab",
    "summary",
    "wait_behind",
]

_KEYS = "KEYS session:123*"
_SCAN = "--scan --pattern session:123*"
_PLAYERS = 1000
_KEY_COUNT = 2000
_KEY_SCALE = 100
_STALL_MS = 10
_BATCH_MAX = 100  # the exercise says 50, but SCAN's COUNT is only a hint
_END_MARK = "finished"
_LOOKALIKES = ("sessions:total", "audit:session:1", "session")


def opening_view(seed: int) -> ApplicationView:
    """Search four million sessions with KEYS and then with SCAN, while requests arrive."""
    config = {"enable-debug-command": "yes", "save": "", "maxmemory-policy": "allkeys-lfu"}
    lab = SingleLab(seed=seed, work=Work(element_scale=1000), config=config)
    lab.cli("DEBUG POPULATE 4000 session")
    for name in ("carts", "wishlists"):
        lab.cli(f"HSET {name} " + " ".join(f"{field} 1" for field in range(1500)))
    lab.cli("SLOWLOG RESET")
    view = ApplicationView.start(lab, workload=Workload(rate=100, keys=100, timeout=2), ttl=3600)
    watch, server = view.watch, lab.node.name

    def send(line: str, caption: str, seconds: float, verdict: str = "") -> None:
        watch.say(caption, seconds, verdict)
        watch.cli(server, line)
        watch.say(caption, seconds, verdict)  # again, since a command brings its own caption
        watch.run_for(seconds)

    def slowest_ms_since(began: float) -> float:
        return 1000 * view.app.report(began).percentile(100)

    watch.zero_clock()
    watch.say(tr("The cache answers most reads."))
    watch.run_for(2)
    calm_until = lab.now
    send(_KEYS, tr("Someone looks up a few sessions with KEYS."), 0.1)
    watch.say(tr("Redis is busy with one KEYS command, so every request has to wait."), 2, "bad")
    watch.run_for(0.65)
    watch.say(tr("Once KEYS has finished, the waiting requests get their replies."))
    watch.run_for(0.95)
    keys_ms, scan_from = slowest_ms_since(calm_until), lab.now
    caption = tr("The same search with SCAN takes longer, but requests get their turn in between.")
    send(_SCAN, caption, 4, "good")
    scan_ms = slowest_ms_since(scan_from)
    # The captions and the lesson's text rely on this contrast.
    expect(keys_ms > 500)
    expect(scan_ms < 50)
    watch.say(
        tr(
            "The slowest requests waited {keys_ms:.0f} ms behind KEYS, and {scan_ms:.0f} ms behind "
            "SCAN.",
            keys_ms=keys_ms,
            scan_ms=scan_ms,
        )
    )
    watch.run_for(0.5)
    deletions = {line: line for line in ("DEL carts", "UNLINK wishlists")}
    buttons = {"KEYS": _KEYS, "SCAN": _SCAN, **deletions}
    for label, line in buttons.items():
        view.add_button(label, "time_command", server, line, hint=line)
    view.feature(*buttons)
    view.open_at(max(each.time for each in view.recording.frames if "line" in each.state))
    view.suggest((server, "SLOWLOG GET 2"), (server, "--bigkeys"), (server, "--hotkeys"))
    return view


def start_lab(world: WorldName, seed: int) -> SingleLab:
    """Start a server whose commands take realistic time, even in a simulation."""
    costs: dict[str, Any] = {"work": Work(element_scale=1)} if world == "sim" else {}
    return SingleLab(world, seed=seed, config={"save": ""}, **costs)


def wait_behind(lab: SingleLab, command: str) -> float:
    """Send a command, and print and return the milliseconds that another client's GET takes."""

    async def race() -> float:
        async with lab.async_client() as shopper:
            await shopper.ping()
            reader, writer = await asyncio.open_connection(lab.node.host, lab.node.port)
            writer.write(f"{command}\r\n".encode())
            await asyncio.sleep(0.001)
            began = lab.now
            await shopper.get("product:1")
            waited = lab.now - began
            await reader.read(1)
            writer.close()
        return 1000 * waited

    waited = lab.run(race())
    print(tr("A GET right behind {command} took {waited:.1f} ms.", command=command, waited=waited))
    return waited


def summary(output: str, lines: int | None = None) -> None:
    """Print the end of a redis-cli report, without its progress lines."""
    report = output.partition("summary -------")[2].strip() or output
    print("\n".join(report.splitlines()[:lines]))


def scan_figure(seed: int) -> Figure:
    """Draw how long a GET waits at each moment of an HSCAN, for each COUNT."""

    def draw(count: int) -> Outcome:
        calls = [(1000 * at, 1000 * took) for at, took in time_hash_scan(count, seed)]
        busy = [took for _, took in calls]
        teeth = [point for at, took in calls for point in ((at, 0), (at, took), (at + took, 0))]
        return Outcome(
            tr(
                "The scan keeps Redis busy for {busy:.0f} ms, in {pieces}, and is done after "
                "{end:.0f} ms. Another client only waits for the running call, which takes "
                "{longest:.2g} ms at most.",
                busy=sum(busy),
                pieces=tr("{calls} calls", calls=len(calls)) if calls[1:] else tr("a single call"),
                end=teeth[-1][0],
                longest=max(busy),
            ),
            Curve(tr("a GET that arrives at this moment"), teeth, "amber"),
        )

    return Figure(
        tr("How long does a scan hold up other clients?"),
        draw,
        Slider("COUNT", [500, 1000, 2500, 5000, 10_000, 25_000, 50_000], start=5000),
        x=tr("milliseconds into the scan"),
        y=tr("wait (ms)"),
        source=tr("A simulated scan of 50,000 fields, timed by the slow log."),
    )


def count_invalidations(tracked: redis.Redis, writer: redis.Redis, listener: PubSub) -> int:
    """Read a key once, change it five times, and return the number of messages that arrive."""
    while listener.get_message(timeout=0.05):  # left by earlier cells
        pass
    tracked.get("product:7")
    for price in range(5):
        writer.set("product:7", price)
    messages = 0
    while listener.get_message(timeout=0.2):
        messages += 1
    return messages


@exercise
def check_rename(command: str) -> str:
    """Check a command that keeps RENAME from blocking while it replaces a big key."""
    with SingleLab(work=Work(element_scale=1000)) as trial:
        reply = trial.cli(command)
        require(not reply.startswith("(error)"), tr("Redis said: {reply}", reply=reply))
        library: Any = trial.client(decode_responses=True)
        for key in ("board", "board:new"):
            library.zadd(key, {player: player for player in range(_PLAYERS)})
        library.rename("board:new", "board")
        took_ms = library.info("commandstats")["cmdstat_rename"]["usec"] / 1000
        encoding = library.object("encoding", "board")
    require(
        took_ms < 1,
        tr(
            "RENAME still blocked the server for {took:.0f} ms. What happens to the old "
            "leaderboard, and who deletes it?",
            took=took_ms,
        ),
    )
    require(
        encoding != "listpack",
        tr(
            "The leaderboard is now one flat listpack. That is quick to free, but every ZADD has "
            "to search all of it, so the stall has only moved."
        ),
    )
    return tr("RENAME replaced a million players in under a millisecond.")


@exercise
def check_log_out(log_out: Callable[[redis.Redis], object]) -> str:
    """Check a deletion of all sessions, where some, few, most or none of the keys are sessions."""
    for sessions in (500, 10, 1900, 0):
        _try_log_out(log_out, sessions)
    return tr("All sessions are gone, and the slow log is empty.")


@exercise
def check_split(cart_key: Callable[[str], str]) -> str:
    """Check that a function spreads customers evenly, and in the same way in every process."""

    def keys_in_new_process(customers: list[str], salt: int) -> list[str]:
        return list(map(new_process(cart_key, salt), customers))

    # Equal strings, but other objects, as in another process.
    customers, copies = ([f"c-{100 * n}" for n in range(1000, 21_000)] for _ in range(2))
    keys = keys_in_new_process(customers, salt=1)
    require(
        all(isinstance(key, str) for key in keys),
        tr("Return the name of a key as a string, not {key!r}.", key=keys[0]),
    )
    require(
        keys[::-1] == keys_in_new_process(copies[::-1], salt=1),
        tr(
            "Another process, which meets the customers in another order, would put them into "
            "other hashes."
        ),
    )
    require(
        keys == keys_in_new_process(customers, salt=2),
        tr("Python's hash() of a string differs from process to process."),
    )
    require(
        not _changes_with_restart(cart_key, customers[:50]),
        tr(
            "Your cell computes a value that is different each time it runs, such as a random "
            "salt. Another process would get its own, and look for the carts in other hashes."
        ),
    )
    sizes = Counter(keys)
    ((biggest, fields),) = sizes.most_common(1)
    require(len(sizes) <= 200, tr("That makes {hashes:,} hashes.", hashes=len(sizes)))
    require(
        fields <= 300,
        tr(
            "{biggest} has {fields:,} fields, and the number of hashes in use is {hashes}.",
            biggest=biggest,
            fields=fields,
            hashes=len(sizes),
        ),
    )
    return tr(
        "{hashes} hashes, and the biggest has {fields} fields.", hashes=len(sizes), fields=fields
    )


def _changes_with_restart(cart_key: Callable[[str], str], customers: list[str]) -> bool:
    def keys_after_restart(salt: int) -> list[str]:
        return list(map(after_restart(new_process(cart_key, salt)), customers))

    try:
        # Compare two copies, because both lack the statements that aren't repeated.
        return keys_after_restart(salt=1) != keys_after_restart(salt=2)
    except Exception:
        return False  # it needs such a statement, which doesn't make it wrong


def _try_log_out(log_out: Callable[[redis.Redis], object], sessions: int) -> None:
    products = [f"product:{number}" for number in range(_KEY_COUNT - len(_LOOKALIKES) - sessions)]
    session_keys = [f"session:{number:x}" for number in range(sessions)]
    with SingleLab(work=Work(element_scale=_KEY_SCALE)) as trial:
        admin: Any = trial.client(decode_responses=True)
        admin.mset(dict.fromkeys([*products, *_LOOKALIKES, *session_keys], 1))
        for key in session_keys[:1]:  # a session can have any type
            admin.delete(key)
            admin.hset(key, "user", "alice")
        admin.slowlog_reset()
        admin.config_set("latency-monitor-threshold", _STALL_MS)
        with admin.monitor() as monitor:
            log_out(trial.client(decode_responses=True))
            admin.echo(_END_MARK)
            batch = _longest_batch(monitor)
        stall = _first_stall(admin)
        remaining = set(admin.keys())
    gone = len(set(products) - remaining)
    require(not gone, tr("{gone} products were deleted too.", gone=gone))
    for key in _LOOKALIKES:
        require(key in remaining, tr("{key} was deleted too.", key=key))
    left = len(remaining.intersection(session_keys))
    require(
        not left or left > 1 or session_keys[0] not in remaining,
        tr("One session is a hash instead of a string, and it's still there."),
    )
    require(
        not left,
        tr(
            "{left} of {sessions} sessions are still there. A scan is only complete when its "
            "cursor is 0.",
            left=left,
            sessions=sessions,
        ),
    )
    require(not stall, stall)
    # The simulation scales the keys of one command, but not the commands of a transaction.
    require(
        batch <= _BATCH_MAX,
        tr(
            "One transaction or script ran {commands:,} commands, which stand for {scaled:,}, and "
            "nobody else got a turn in between. By default, pipeline() sends a transaction.",
            commands=batch,
            scaled=batch * _KEY_SCALE,
        ),
    )


def _longest_batch(monitor: Any) -> int:
    """Return the most commands that one transaction or script ran, up to the end mark."""
    longest, length, is_queuing = 0, 0, False
    while (entry := monitor.next_command())["command"] != f"ECHO {_END_MARK}":
        name = entry["command"].upper()
        if name in ("MULTI", "EXEC", "DISCARD"):
            length, is_queuing = 0, name == "MULTI"
        else:
            length = length + 1 if is_queuing or entry["client_type"] == "lua" else 0
        longest = max(longest, length)
    return longest


def _first_stall(admin: Any) -> str:
    """Describe a command or a transaction that took too long, or return ""."""
    if slow := admin.slowlog_get(128):
        name = slow[-1]["command"].split()[0]
        return tr(
            "{command} blocked the server for {took:.0f} ms.",
            command=name.decode() if isinstance(name, bytes) else name,
            took=slow[-1]["duration"] / 1000,
        )
    # The slow log skips EXEC, but the latency monitor doesn't.
    worst_ms = max((event[3] for event in admin.latency_latest()), default=0)
    if worst_ms and "cmdstat_exec" in admin.info("commandstats"):
        return tr(
            "EXEC blocked the server for {took} ms. By default, pipeline() sends a transaction, "
            "and nobody else gets a turn until all of its commands have run.",
            took=worst_ms,
        )
    return tr("One command blocked the server for {took} ms.", took=worst_ms) if worst_ms else ""
