"""The checkers and figures of lesson 7.4, Locks."""

import asyncio
from itertools import product
from typing import Any

from redislab import ReplicationLab, SingleLab
from redislab.caching.locks import LockStrategy, Row, find_failure, run_trial
from redislab.caching.locks.strategy import Fence
from redislab.experiments.cache_tuning import run_handover
from redislab.experiments.flash_sale import Run, Scenario
from redislab.i18n import join_list, join_sentences, tr
from redislab.labs.core.arguments import WorldName
from redislab.lessons._processes import new_process_per_call
from redislab.lessons._servers import print_server
from redislab.lessons.caching._checking import exercise
from redislab.lessons.caching.searching import Function, dispatch, require_correct_runs
from redislab.views import Bar, Figure, Limit, LockView, Outcome, Slider, expect, require

__all__ = [
    "check_read_fence",
    "check_replicated",
    "check_watchdog",
    "opening_view",
    "repeat_failovers",
    "ttl_figure",
]

_TTL_MS = 2000
_NEXT_TTL_SECONDS = 60  # of the next holder's key; so long that a renewal shows
_CALL_SECONDS_MAX = 5
_RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
# Crashed and refused workers leave gaps, and a counter that restarts falls far behind.
_TOKENS = (1, 5, 6, 10, 1_000_000)
_TOKENS_IN_A_ROW = 4


def opening_view(seed: int) -> LockView:
    """Freeze a lock's holder until it overwrites the next holder's work."""
    view = LockView(seed, workers=2)
    view.recorder.set_meta(opening={"omit": ["routine", "legend"]})
    view.watch.advance_time(0.4)
    view.watch.freeze_holder()
    (frozen,) = view.watch.workers.holders
    while not view.watch.workers.row.value:
        view.watch.advance_time(0.1)
    view.watch.signal(frozen.name, "resume")  # before the other worker's second turn
    view.watch.advance_time(0.8)  # the next write would replace the struck-out one
    # The lesson's text says that an increment vanishes.
    overwrites = [event.time for event in view.watch.workers.events if event.kind == "overwrite"]
    expect(overwrites)
    view.open_at(next(each.time for each in view.recording.frames if each.time >= overwrites[0]))
    return view


def ttl_figure(release: Function, seed: int) -> Figure:
    """Show what each TTL does to a slow job, and to the wait after a crash."""

    def draw(ttl: float) -> Outcome:
        async def acquire(cache: Any, db: object, owner: str) -> Any:
            return await cache.set("lock", owner, nx=True, px=round(1000 * ttl))

        strategy = LockStrategy(acquire, release)
        slow = run_handover(strategy, 3, seed)
        blocked = run_handover(strategy, None, seed).next_start
        story = (
            tr(
                "The lock expires during the job, so the next worker reads the same counter, and "
                "an update is lost."
            )
            if slow.lost_updates
            else tr("The next worker starts after the job, so nothing is lost.")
        )
        price = tr("If the holder crashes instead, everyone waits for {wait:.1f} s.", wait=blocked)
        return Outcome(
            join_sentences([story, price]),
            Bar(tr("slow job"), slow.first_end, f"{slow.first_end:.1f} s"),
            Bar(
                tr("next worker's job"),
                slow.next_end - slow.next_start,
                tr("from {start:.1f} s", start=slow.next_start),
                "red" if slow.lost_updates else "teal",
                start=slow.next_start,
            ),
            Bar(tr("wait after a crash"), blocked, f"{blocked:.1f} s", "amber"),
            Limit(tr("the TTL runs out"), ttl),
            good=not slow.lost_updates,
        )

    return Figure(
        tr("How long should the lock last?"),
        draw,
        Slider("TTL", [1.5, 2, 2.5, 3.5, 4, 5, 6, 8], start=2, unit="s"),
        unit="s",
        source=tr("Two simulated runs for each TTL. Time runs to the right."),
    )


def repeat_failovers(world: WorldName, seed: int, **strategies: LockStrategy) -> None:
    """Run a plain lock and the two with tokens through a failover, and print the results."""
    print_server(world)
    verdicts = []
    for name, strategy in strategies.items():
        print(tr("{name}, with a failover", name=name))
        report = run_trial(strategy, "failover", world, seed=seed)
        print(report.summary)
        verdicts.append(report.verdict)
    expect(verdicts == ["lost update", "lost update", "two holders"])


@exercise
@new_process_per_call
def check_watchdog(renew: Function) -> str:
    """Check a renewal by itself, while the lock changes hands, and during a slow job."""
    strategy = LockStrategy(_acquire, _release, renew=renew)  # first, as it checks the signature
    _check_single_renewals(renew)

    def judge(run: Run) -> str:
        if run.data.get("lock") == "bob" and run.ttls["lock"] > _NEXT_TTL_SECONDS / 2:
            return ""
        return tr(
            "The lock changed hands between two of your commands, and the later one touched the "
            "next holder's lock."
        )

    async def take_over(cache: Any) -> Any:
        return await cache.set("lock", "bob", ex=_NEXT_TTL_SECONDS)

    requests = {"alice": (renew, None, "alice"), "bob": (take_over,)}
    handover = Scenario(requests, (f"SET lock alice PX {_TTL_MS}",), judge, rivals=("bob",))
    # A lost reply sends a loop around WATCH into its second round.
    require_correct_runs(dispatch, handover, "lost reply")
    if report := find_failure(strategy, "late release", seeds=1):
        require(False, join_sentences([_renewed_another_lock(), report.summary]))
    require(
        not find_failure(strategy, ["none", "slow job"], seeds=1),
        tr("A second worker got in while a job was still running."),
    )
    return tr("Slow jobs keep their lock, and nobody else's lock is touched.")


@exercise
@new_process_per_call
def check_replicated(acquire: Function) -> str:
    """Check an acquisition in a failover, without a replica, in a crash and with a slow replica."""
    strategy = LockStrategy(acquire, _release)
    if report := find_failure(strategy, "failover", seeds=3):
        require(
            not report.overlaps,
            tr(
                "Two workers held the lock at once. What do SET and WAIT return when they don't "
                "succeed?"
            ),
        )
        require(
            report.holds,
            tr("No worker ever got the lock. Do you return True when you hold it?"),
        )
        require(False, tr("The workers stopped getting jobs done."))
    _check_giving_up(acquire)
    if report := find_failure(strategy, "crash", seeds=1):
        require(
            not report.overlaps,
            tr("Two workers got the lock, because one overtook the other between two commands."),
        )
        require(False, tr("A worker crashed, and its lock never expired."))
    _check_slow_replica(acquire)
    return tr("Nobody used a lock that the replica didn't have.")


@exercise
@new_process_per_call
def check_read_fence(on_read: Fence) -> str:
    """Check a fence for reads in trials that repeat tokens, and on all short token sequences."""
    strategy = LockStrategy(_acquire_with_incr, _release, on_read=on_read, on_write=_refuse_lower)
    for fault in ("failover", "restart", "pause"):
        if report := find_failure(strategy, fault, seeds=3, allow_overlap=True):
            require(report.lost_updates, tr("No job gets through your fence."))
            require(False, _lost_update(fault))
    for length in range(1, _TOKENS_IN_A_ROW + 1):
        for tokens in product(_TOKENS, repeat=length):
            _check_last_token(on_read, tokens)
    return tr("Tokens were issued twice, but only one job could use each.")


async def _acquire(cache: Any, db: object, owner: str) -> Any:
    return await cache.set("lock", owner, nx=True, px=_TTL_MS)


async def _acquire_with_incr(cache: Any, db: object, owner: str) -> Any:
    return await cache.incr("token") if await _acquire(cache, db, owner) else None


async def _release(cache: Any, db: object, owner: str) -> None:
    await cache.eval(_RELEASE, 1, "lock", owner)


def _refuse_lower(row: Row, token: int) -> bool:
    row.token = max(row.token, token)
    return token == row.token


def _renewed_another_lock() -> str:
    return tr("A worker that had lost its lock renewed the next holder's.")


def _check_single_renewals(renew: Function) -> None:
    """Renew a lock that has expired, that is ours, and that has another owner."""
    with SingleLab() as trial:
        admin: Any = trial.client(decode_responses=True)
        cache = trial.async_client(decode_responses=True)

        def renew_as(owner: str) -> tuple[str | None, int]:
            trial.run(renew(cache, None, owner), _CALL_SECONDS_MAX)
            return admin.get("lock"), admin.pttl("lock")

        require(
            renew_as("alice")[0] is None,
            tr(
                "The lock had expired, and your renewal brought it back. Another worker may have "
                "held it in between."
            ),
        )
        for left_ms in (500, 1500):
            admin.set("lock", "alice", px=left_ms)
            _, ttl = renew_as("alice")
            require(1900 < ttl <= _TTL_MS, tr("After a renewal, PTTL says {ttl}.", ttl=ttl))
        # An owner names one attempt, so a worker's next attempt is another owner.
        for owner, holder in (("alice", "bob"), ("bob:1", "bob:12"), ("bob:12", "bob:1")):
            admin.set("lock", holder, px=1000)
            found, ttl = renew_as(owner)
            names = tr("The owners were {owner} and {holder}.", owner=owner, holder=holder)
            require(
                found == holder and 0 < ttl <= 1000,
                join_sentences([_renewed_another_lock(), names]),
            )


def _check_giving_up(acquire: Function) -> None:
    """Acquire on a server without a replica, while the lock passes to bob at each point."""

    async def take_over(cache: Any) -> Any:
        return await cache.set("lock", "bob", xx=True)

    def judge(run: Run) -> str:
        if run.answers.get("alice"):
            return tr("You took a lock that no replica has.")
        if run.answers.get("bob") and run.data.get("lock") != "bob":
            return tr("When you gave up, you deleted the next holder's lock.")
        if not run.answers.get("bob") and "lock" in run.data:
            return tr("You gave up, but kept the key.")
        return ""

    requests = {"alice": (acquire, None, "alice"), "bob": (take_over,)}
    require_correct_runs(dispatch, Scenario(requests, (), judge, rivals=("bob",)))


def _check_slow_replica(acquire: Function) -> None:
    """Acquire with a healthy replica, and then with one that stalls for longer than the TTL."""
    with ReplicationLab(replicas=1) as trial:
        master, replica = trial.nodes
        admin: Any = trial.client(master, decode_responses=True)
        cache = trial.async_client(master, decode_responses=True)

        async def start() -> asyncio.Future[Any]:
            return asyncio.ensure_future(acquire(cache, None, "alice"))

        trial.run(acquire(cache, None, "bob"), _CALL_SECONDS_MAX)
        ttl = admin.pttl("lock")
        require(
            1800 < ttl <= _TTL_MS,
            tr("The lock should last two seconds, but PTTL says {ttl}.", ttl=ttl),
        )
        trial.run_for(4)  # the key expires, and the replica acknowledges all writes
        trial.pause(replica)
        attempt = trial.run(start())
        trial.run_for(2.5)
        require(
            not (attempt.done() and attempt.result()),
            tr(
                "You took a lock that no replica has. WAIT only covers what its own connection "
                "wrote before it."
            ),
        )
        trial.resume(replica)
        is_granted = trial.run(asyncio.wait_for(attempt, _CALL_SECONDS_MAX))
        require(
            not is_granted or admin.get("lock") == "alice",
            tr(
                "The replica answered after 2.5 s, and you returned True although the lock had "
                "expired by then. How long may you wait?"
            ),
        )


def _lost_update(fault: str) -> str:
    stories = {
        "failover": tr(
            "An update was lost after a failover: two jobs read the same value, and both could "
            "write."
        ),
        "restart": tr(
            "An update was lost after a restart: two jobs read the same value, and both could "
            "write."
        ),
        "pause": tr(
            "An update was lost after a pause: two jobs read the same value, and both could write."
        ),
    }
    return stories[fault]


def _check_last_token(on_read: Fence, tokens: tuple[int, ...]) -> None:
    """Require that the last token is accepted exactly if it is the highest so far."""
    row, (*earlier, last) = Row(), tokens
    for token in earlier:
        on_read(row, token)
    is_new = last > max(earlier, default=0)
    if on_read(row, last) != is_new:
        values = {"token": last, "tokens": join_list(map(str, tokens), conjunction=False)}
        require(
            False,
            tr("Your fence refused token {token} at the end of the sequence {tokens}.", **values)
            if is_new
            else tr(
                "Your fence accepted token {token} at the end of the sequence {tokens}.", **values
            ),
        )
