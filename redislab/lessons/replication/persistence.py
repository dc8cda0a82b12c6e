"""The checkers and figures of lesson 2.3, What Survives."""

from collections.abc import Callable, Iterable, Mapping
from functools import cache
from math import ceil
from typing import Literal

from redislab import SingleLab
from redislab.experiments.durability import (
    CrashResult,
    Fault,
    PersistenceMode,
    measure_crash_loss,
    persistence_modes,
    random_moments,
)
from redislab.i18n import join_list, join_sentences, tr, trc
from redislab.labs import WorldName
from redislab.lessons.measure.speed import benchmark_options
from redislab.views import (
    Boxes,
    DurabilityView,
    Figure,
    Outcome,
    Slider,
    Table,
    exercise,
    expect,
    require,
)
from redislab.views.sliders import Color

__all__ = [
    "check_refused",
    "check_repair",
    "check_restore",
    "cost_table",
    "crash_on_slow_disk",
    "crashes_figure",
    "exchange_files",
    "loss_after_kill",
    "loss_after_power_failure",
    "opening_view",
    "show_aof",
]

_Policy = Literal["none", "rdb", "no", "everysec", "always"]


def opening_view(seed: int) -> DurabilityView:
    """Show writes on their way to the disk, until the power fails."""
    view = DurabilityView(
        _mode("everysec"), "power failure", 6.9, seed=seed, rate=40, unsynced_fraction=0.0
    )
    view.open_at(view.recording.frames[-1].time)
    view.recorder.set_meta(opening={"prompt": True, "omit": ["lanes"]})
    view.suggest((view.lab.node, "GET writes"), (view.lab.node, "INFO persistence"))
    return view


def show_aof(source: SingleLab) -> None:
    """Print a lab's AOF, with one command per line."""
    source.run_for(0.1)
    names = (".incr.aof", "appendonly.aof")  # the second one before Redis 7.0
    text = next(data for path, data in source.files().items() if path.endswith(names)).decode()
    print(text.replace("\r\n", " ").replace(" *", "\n*").replace(" #", "\n#"))


def loss_after_kill(seed: int, trials: int) -> float:
    """Return the most seconds of writes that `kill -9` cost with `appendfsync everysec`."""
    return max(crash.age for crash in _crashes("everysec", "kill -9", seed, trials))


def loss_after_power_failure(seed: int, trials: int) -> float:
    """Return the most seconds of writes that a power failure cost with `appendfsync no`."""
    return max(crash.age for crash in _crashes("no", "power failure", seed, trials))


def crashes_figure(seed: int, trials: int) -> Figure:
    """Show what crashes at random moments lose, for each kind of persistence and of crash."""
    safe_when: dict[_Policy, str] = {
        "rdb": tr("it's in a snapshot"),
        "no": tr("Linux flushes the page cache"),
        "everysec": tr("the next fsync(), normally within a second"),
        "always": tr("its own fsync(), which precedes the reply"),
    }
    faults = {"kill -9": "kill -9", "power failure": tr("power failure")}

    def policy_label(policy: _Policy) -> str:
        return tr("RDB only") if policy == "rdb" else f"appendfsync {policy}"

    def draw(policy: _Policy, fault: Fault) -> Outcome:
        crashes = _crashes(policy, fault, seed, trials)
        # The lesson's text states these guarantees.
        expect(all(crash.within_guarantee for crash in crashes))
        worst = max(map(_seconds_lost, crashes))
        is_in_page_cache = fault == "kill -9" and policy != "rdb"
        reason = (
            tr(
                "On a fast disk, each write reaches the page cache before the reply, and that "
                "outlives the process."
            )
            if is_in_page_cache
            else tr("A write is at risk until {event}.", event=safe_when[policy])
        )
        good: bool | None
        if worst:
            result = tr("The worst of these crashes lost the last {seconds:.1f} s.", seconds=worst)
            good = False
        elif is_in_page_cache or policy == "always":
            result, good = tr("These crashes lost nothing."), True
        else:
            result, good = tr("These crashes lost nothing, but only by luck."), None
        rows = map(_crash_row, sorted(crashes, key=lambda crash: crash.moment))
        return Outcome(join_sentences([reason, result]), *rows, good=good)

    return Figure(
        tr("Which writes survive a crash?"),
        draw,
        Slider(trc("kind of", "persistence"), list(safe_when), start="no", unit=policy_label),
        Slider(
            trc("kind of", "crash"), list(faults), start="power failure", unit=faults.__getitem__
        ),
        source=tr(
            "Simulated. A square is a second of writes, crossed out if any of them are lost. With "
            "RDB, a snapshot is taken every 10 seconds."
        ),
    )


def crash_on_slow_disk() -> None:
    """Print what `kill -9` loses with `appendfsync everysec` if an fsync takes 1.5 seconds."""
    for seed, moment in enumerate((5.3, 6.1, 6.8)):
        crash = measure_crash_loss(
            _mode("everysec"), "kill -9", moment, seed=seed, rate=10, sync_seconds=1.5
        )
        # The lesson's text states these bounds.
        expect(0 < crash.age <= 2)
        print(
            tr(
                "killed after {moment} s: lost {lost:2} writes, the last {age:.1f} s",
                moment=moment,
                lost=crash.lost,
                age=crash.age,
            )
        )


def cost_table(world: WorldName, seed: int, seconds: float) -> Table:
    """Measure SET with 1 and 50 clients: without persistence, with `everysec` and with `always`."""
    duration = 0.05 if world == "sim" else seconds  # a busy second is slow to simulate
    labels: dict[_Policy, str] = {
        "none": trc("absence", "none"),
        "everysec": trc("row heading", "AOF, everysec"),
        "always": trc("row heading", "AOF, always"),
    }
    rows = []
    for policy, label in labels.items():
        config = _mode(policy).config
        with SingleLab(world, seed=seed, config=config, **benchmark_options(world)) as lab:
            runs = [lab.measure("SET", clients=count, duration_s=duration) for count in (1, 50)]
        rows.append((label, *(round(run.throughput) for run in runs)))
    return Table(
        (trc("kind of", "persistence"), tr("1 client"), tr("50 clients")),
        tuple(rows),
        caption=tr("SET requests per second, measured"),
    )


def exchange_files(seed: int) -> None:
    """Print how many keys the installed Redis and our server load from each other's files."""
    for kind in ("RDB", "AOF"):
        in_redis = _transfer(kind, "live", "redis", seed)
        print(tr("our {kind} in real Redis: {keys} keys", kind=kind, keys=in_redis))
        in_ours = _transfer(kind, "redis", "live", seed)
        print(tr("a real {kind} in our server: {keys} keys", kind=kind, keys=in_ours))
        expect(in_redis == in_ours == 3)


@exercise
def check_repair(repair_aof: Callable[[bytes], bytes]) -> str:
    """Check a function that removes the incomplete last command from an AOF."""
    path = "appendonlydir/appendonly.aof.1.incr.aof"
    with SingleLab("sim", config={"appendonly": "yes", "aof-load-truncated": "no"}) as trial:
        for command in ("SET a 1", "RPUSH b x y", "SADD c x y z"):
            trial.cli(command)
        trial.run_for(0.1)
        whole = trial.files()[path]
        # The power can fail after any byte of the last command.
        repairs = [repair_aof(whole[:end]) for end in range(whole.rindex(b"*") + 1, len(whole))]
        require(all(isinstance(each, bytes) for each in repairs), tr("Return the file's bytes."))
        for repaired in dict.fromkeys(reversed(repairs)):
            try:
                _restart_with(trial, {path: repaired})
            except Exception:  # the server's refusal to start
                require(
                    False,
                    tr(
                        "The server refuses to start, because the file still ends in an "
                        "incomplete command: {end}",
                        end=repaired[-20:],
                    ),
                )
            keys = sorted(trial.client(decode_responses=True).keys())
            require(
                keys == ["a", "b"],
                tr(
                    "The server has the keys {keys}, but the file had complete commands for a "
                    "and b.",
                    keys=keys,
                ),
            )
    return tr("The server starts with a and b. Only the torn write is lost.")


@exercise
def check_restore(appendonly: str, commands: Iterable[str]) -> str:
    """Check the setting and the commands that restore a snapshot on a server with an AOF."""
    require(appendonly in ("yes", "no"), tr('appendonly is "yes" or "no".'))
    require(not isinstance(commands, str), tr("Hand in a list of commands."))
    _, files = _run_server("no", {}, ["MSET a 1 b 2 c 3", "SAVE"])
    keys, files = _run_server(appendonly, files, [*commands, "SET later 4"])
    require(
        keys >= 4,
        tr(
            "The new server lacks the data, although dump.rdb is right there. Which file did it "
            "load?"
        ),
    )
    keys, _ = _run_server("yes", files, [])
    require(
        keys >= 3,
        tr(
            "The data was there, but after the restart there are {keys} keys. It never made it "
            "into an AOF.",
            keys=keys,
        ),
    )
    require(
        keys >= 4,
        tr(
            "The restored keys survived, but the later write didn't. The server wasn't appending "
            "to its AOF."
        ),
    )
    return tr("The restored keys and the later write all survived the restart.")


@exercise
def check_refused(commands: Iterable[str]) -> str:
    """Check a list of the commands that a server refuses once its disk is full."""
    require(not isinstance(commands, str), tr("Hand in a list of strings."))
    chosen = {command.split()[0].upper() for command in commands}
    offered = {"GET": "city", "SET": "city Rome", "DEL": "city", "TTL": "city"}
    require(
        chosen <= set(offered),
        tr("Choose from {offered}.", offered=join_list(offered, conjunction=False)),
    )
    with SingleLab("sim", config={"appendonly": "yes"}) as trial:
        trial.cli("SET city Paris")
        trial.disk().capacity_bytes = 1000
        trial.cli(f"SET filler {'x' * 2000}")
        replies = {name: trial.cli(f"{name} {arguments}") for name, arguments in offered.items()}
    refused = {name for name, reply in replies.items() if "error" in reply}
    for name in sorted(chosen):
        require(
            name in refused, tr("{command} still works: {reply}", command=name, reply=replies[name])
        )
    require(
        chosen == refused,
        tr(
            "You're missing {count}. Which commands would have to be appended to the AOF?",
            count=len(refused - chosen),
        ),
    )
    return tr("SET and DEL both get: {reply}", reply=replies["DEL"])


def _mode(policy: _Policy) -> PersistenceMode:
    none, rdb, no, everysec, always = persistence_modes()
    return {"none": none, "rdb": rdb, "no": no, "everysec": everysec, "always": always}[policy]


@cache  # the figure and the answers to two questions need the same runs
def _crashes(policy: _Policy, fault: Fault, seed: int, trials: int) -> tuple[CrashResult, ...]:
    """Crash a simulated server at random moments, and return the losses."""
    return tuple(
        measure_crash_loss(_mode(policy), fault, moment, seed=seed + index, rate=5)
        for index, moment in enumerate(random_moments(seed, trials, 5.0, 45.0))
    )


def _seconds_lost(crash: CrashResult) -> float:
    """Return the age of the oldest lost write, but enough that a loss never reads "0.0 s"."""
    return max(crash.age, 0.1) if crash.lost else 0.0


def _crash_row(crash: CrashResult) -> Boxes:
    """Draw a square for each second of writes, red if any of them were lost."""
    seconds, lost = ceil(crash.moment), ceil(crash.age)
    kept_box: tuple[str, Color] = ("", "teal")
    lost_box: tuple[str, Color] = ("", "red")
    return Boxes(
        tr("crash after {seconds} s", seconds=seconds),
        [kept_box] * (seconds - lost) + [lost_box] * lost,
        tr("{seconds:.1f} s lost", seconds=_seconds_lost(crash)),
    )


def _transfer(kind: str, source: WorldName, target: WorldName, seed: int) -> int:
    """Save three keys as "RDB" or "AOF" in one world, and count them in another."""
    config = {"appendonly": "yes" if kind == "AOF" else "no"}
    with SingleLab(source, seed=seed, config=config) as old:
        client = old.client()
        client.set("city", "Paris", ex=10_000)
        client.rpush("queue", *range(300))
        client.zadd("scores", {f"player {number}": number / 3 for number in range(200)})
        if kind == "RDB":
            client.save()
        old.run_for(0.1)
        files = old.files()
    with SingleLab(target, seed=seed, config=config) as new:
        _restart_with(new, files)
        return new.client().dbsize()


def _run_server(
    appendonly: str, files: Mapping[str, bytes], commands: Iterable[str]
) -> tuple[int, dict[str, bytes]]:
    """Start a server on these files and run commands; return its number of keys and its files."""
    with SingleLab("sim", config={"appendonly": appendonly}) as trial:
        _restart_with(trial, files)
        for command in commands:
            reply = trial.cli(command)
            require("(error)" not in reply, tr("{command}: {reply}", command=command, reply=reply))
            require(
                trial.snapshot().node.up, tr("Leave the server running. The checker restarts it.")
            )
            trial.run_for(1.5)
        return trial.client().dbsize(), trial.files()


def _restart_with(lab: SingleLab, files: Mapping[str, bytes]) -> None:
    lab.kill()
    lab.put_files(files)
    lab.restart()
