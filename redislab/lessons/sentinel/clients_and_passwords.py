"""The checkers and figures of lesson 3.4, Clients in a Failover.

The ioredis run and its chart are in `clients_and_passwords_charts.py`.
"""

import inspect
from collections.abc import Callable
from typing import Any, NoReturn

import redis
import redis.asyncio.retry
import redis.retry
from redis.backoff import NoBackoff

from redislab import SentinelLab, SingleLab
from redislab.i18n import join_sentences, tr, trc
from redislab.lessons._processes import new_process_per_call
from redislab.lessons.sentinel.clients_and_passwords_charts import compare_clients
from redislab.lessons.sentinel.common import PASSWORD, SENTINEL_PASSWORD
from redislab.views import (
    Bar,
    Figure,
    Outcome,
    Slider,
    exercise,
    expect,
    require,
)
from redislab.views.topologies.sentinel import SentinelView

__all__ = [
    "check_retry_loop",
    "check_visit_counter",
    "compare_clients",
    "hang_view",
    "timeout_figure",
]

_SetWithRetry = Callable[[redis.Redis, str, str], object]

_REPLIES_MAX = 1000
_GIVE_UP_SECONDS = 65  # the exercise's minute, plus one more attempt
_TIMEOUT_SECONDS = 5  # how long the first exercise's client waits for a lost reply
# These are bugs in an answer, not ways to give up, so their feedback shows the line that raised.
_BUGS = (
    ArithmeticError,
    AttributeError,
    ImportError,
    IndexError,
    NameError,
    RecursionError,
    TypeError,
)
# An answer may also raise these on purpose, so they count as bugs only where it must not give up.
_LIKELY_BUGS = (LookupError, ValueError, redis.DataError, redis.ResponseError)


def hang_view(seed: int) -> SentinelView:
    """Record a failover away from a frozen master, which a client notices only at its timeout."""
    lab = SentinelLab(seed=seed, down_after_ms=1000, failover_timeout_ms=4000)
    view = lab.view()
    view.watch.sample()
    writer = lab.writer(rate=10, socket_timeout=3)  # it retries once, so it waits for 6 s
    view.watch.run_for(1.0)
    view.watch.pause(lab.master.name)
    view.watch.run_for(7.0)
    view.open_at(writer.failed[-1].sent + 6.5)  # the write has failed, and the client has asked
    expect(writer.acknowledged[-1].node == lab.master.name != "redis-1")
    view.recorder.set_meta(
        opening={
            "omit": ["lanes", "counts", "routine", "legend"],
            "flags": ["freeze", "kill", "+switch-master", "client finds out"],
        }
    )
    view.feature("kill the master")
    view.suggest(("sentinel-1", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"))
    return view


def timeout_figure(seed: int) -> tuple[Figure, float | None]:
    """Show how long a hung master blocks a redis-py client, for each `socket_timeout`.

    Returns:
        The figure, and the seconds until the client without a timeout wrote again, if it did.
    """
    with SentinelLab(
        seed=seed,
        down_after_ms=1000,
        failover_timeout_ms=4000,
        password=PASSWORD,
        sentinel_password=SENTINEL_PASSWORD,
    ) as lab:
        writers = {
            timeout: lab.writer(
                rate=5, socket_timeout=timeout, retry=redis.asyncio.retry.Retry(NoBackoff(), 0)
            )
            for timeout in (0.5, 1, 2, 5, 10, None)
        }
        lab.run_for(1)
        frozen_at = lab.now
        lab.pause("redis-1")
        lab.wait_until(lambda state: state.master_name != "redis-1", timeout=120)
        replaced_after = lab.now - frozen_at
        lab.run_for(12)
        watched = lab.now - frozen_at
    delays = {
        timeout: min(
            (
                write.ended - frozen_at
                for write in writer.acknowledged
                if write.ended and write.node != "redis-1"
            ),
            default=None,
        )
        for timeout, writer in writers.items()
    }

    def draw(timeout: float | None) -> Outcome:
        delay = delays[timeout]
        extra = max(0, (delay or watched) - replaced_after)
        result = (
            tr("The client is still waiting after {seconds:.0f} s.", seconds=watched)
            if delay is None
            else tr("The client writes again after {seconds:.1f} s.", seconds=delay)
        )
        reason = (
            tr("Nothing ever makes it ask Sentinel again.")
            if timeout is None
            else tr("It asks Sentinel again only after a timeout.")
        )
        return Outcome(
            join_sentences([result, reason]),
            Bar(tr("redis-1 is frozen"), watched, f"{watched:.0f} s", "gray"),
            Bar(tr("Sentinel fails over"), replaced_after, f"{replaced_after:.1f} s", "amber"),
            Bar(
                tr("the client notices"),
                extra,
                trc("delay", "never") if delay is None else f"+{extra:.1f} s",
                "red",
                start=replaced_after,
            ),
        )

    figure = Figure(
        tr("How long does a hung master block a client?"),
        draw,
        Slider(
            "socket_timeout",
            list(writers),
            start=5,
            unit=lambda timeout: f"{timeout} s" if timeout else "None",
        ),
        unit="s",
        source=tr("Simulated: one failover, with a redis-py client for each value."),
    )
    return figure, delays[None]


@exercise
@new_process_per_call
def check_visit_counter(
    record_visit: Callable[[redis.Redis, str], object], count_visits: Callable[[redis.Redis], Any]
) -> str:
    """Check a counter that stays exact with any lost reply and any concurrent client."""
    with SingleLab() as trial:
        other = trial.client()
        other_replies = _intercept_replies(other, {})  # only to stop an endless loop

        def count_after_visit(actions: dict[int, Callable[[], object]]) -> tuple[int, int]:
            """Record two visits, disturbing the second. Return the count and its replies."""
            other.flushall()
            record_visit(other, "visit-1")
            client = trial.client(retry=redis.retry.Retry(NoBackoff(), 5))
            replies = _intercept_replies(client, actions)
            record_visit(client, "visit-2")
            return int(count_visits(other) or 0), len(replies)

        def visit() -> None:
            record_visit(other, "visit-3")

        def lose_reply() -> NoReturn:
            trial.run_for(_TIMEOUT_SECONDS)
            raise redis.TimeoutError("Timeout reading from socket")

        def visit_and_lose_reply() -> NoReturn:
            visit()
            lose_reply()

        total, reply_count = count_after_visit({})
        require(total == 2, tr("After two normal visits, the count is {total}.", total=total))
        require(reply_count, tr("record_visit sent nothing to Redis."))
        _expire_keys_with_ttl(other)
        total = int(count_visits(other) or 0)
        require(
            total == 2,
            tr(
                "Once your keys with a TTL have expired, the count is {total} instead of 2.",
                total=total,
            ),
        )
        for number in range(1, reply_count + 1):
            total, _ = count_after_visit({number: lose_reply})
            require(
                total == 2,
                tr(
                    "Reply {number} of the second visit was lost, so the client sent the command "
                    "again {seconds} s later. The count is now {total} instead of 2.",
                    number=number,
                    seconds=_TIMEOUT_SECONDS,
                    total=total,
                ),
            )
            total, _ = count_after_visit({number: visit})
            require(
                total == 3,
                tr(
                    "Another client recorded a visit between two of your commands. The count is "
                    "now {total} instead of 3.",
                    total=total,
                ),
            )
            total, _ = count_after_visit({number: visit_and_lose_reply})
            require(
                total == 3,
                tr(
                    "Another visit came between a lost reply and the retry. The count is now "
                    "{total} instead of 3.",
                    total=total,
                ),
            )
        other.flushall()
        for visits in range(1, 301):
            other_replies.clear()
            record_visit(other, f"visit-{visits}")
            if visits % 50 == 0:
                total = int(count_visits(other) or 0)
                require(
                    total == visits,
                    tr(
                        "After {visits} visits, the count is {total}. It must be exact.",
                        visits=visits,
                        total=total,
                    ),
                )
    return tr("Each visit counted once, despite lost replies and other clients.")


@exercise
def check_retry_loop(set_with_retry: _SetWithRetry) -> str:
    """Check a function that writes through a failover, and raises if no master turns up."""
    _check_write_in_failover(set_with_retry, down_after_ms=2000, hangs=False)
    _check_write_in_failover(set_with_retry, down_after_ms=6000, hangs=False)
    _check_write_in_failover(set_with_retry, down_after_ms=2000, hangs=True)
    _check_write_without_master(set_with_retry)
    return tr("The write survived three failovers, and failed without a master.")


def _expire_keys_with_ttl(client: redis.Redis) -> None:
    """Delete every key that would expire, since a TTL can be too long to wait for."""
    for key in client.scan_iter():
        if client.pttl(key) != -1:
            client.delete(key)


def _intercept_replies(
    client: redis.Redis, actions: dict[int, Callable[[], object]]
) -> list[object]:
    """Call each action when the reply with its number has arrived, before the client sees it.

    Returns:
        A list that collects the replies. The check ends if it grows too long.
    """
    connection: Any = client.connection_pool.get_connection()
    client.connection_pool.release(connection)
    read = connection.read_response
    replies: list[object] = []
    endless = tr("A client keeps sending commands. Is it waiting for a lock that nobody frees?")

    def read_response(*args: Any, **kwargs: Any) -> object:
        replies.append(reply := read(*args, **kwargs))
        require(len(replies) < _REPLIES_MAX, endless)
        if action := actions.get(len(replies)):
            action()
        return reply

    connection.read_response = read_response
    return replies


def _check_write_in_failover(
    set_with_retry: _SetWithRetry, *, down_after_ms: int, hangs: bool
) -> None:
    """Require a prompt write with a healthy master, and one soon after the master is replaced."""
    with _small_lab(down_after_ms) as trial:
        elapsed = _time_write(set_with_retry, trial, "Lyon")
        require(
            elapsed < 1,
            tr(
                "With a healthy master, the write took {seconds:.0f} s. Try first, then sleep.",
                seconds=elapsed,
            ),
        )
        (trial.pause if hangs else trial.kill)("redis-1")
        failed_at = trial.now
        try:
            elapsed = _time_write(set_with_retry, trial, "Paris")
        except Exception as error:
            if _is_bug(error) or isinstance(error, _LIKELY_BUGS):
                raise
            advice = _builtin_error_advice(set_with_retry, error)
            hung = tr("The master hung, and your function raised redis.TimeoutError.")
            require(
                not (hangs and isinstance(error, redis.TimeoutError)),
                join_sentences([hung, advice]),
            )
            raised = tr(
                "Your function raised {error} after {seconds:.1f} s.",
                error=_error_name(error),
                seconds=trial.now - failed_at,
            )
            require(False, join_sentences([raised, _why_unwritten(trial), advice]))
        unwritten = tr(
            "Your function returned after {seconds:.1f} s, but the key was never written.",
            seconds=elapsed,
        )
        problem = join_sentences([unwritten, _why_unwritten(trial)])
        require("Paris" in trial.cli("GET city", "redis-2"), problem)
        delay = trial.now - trial.master_history()[-1].since
        require(
            delay < 5.5,
            tr(
                "The write came {seconds:.0f} s after the failover. Retry more often.",
                seconds=delay,
            ),
        )


def _is_bug(error: Exception) -> bool:
    return isinstance(error, _BUGS) or _is_bare_raise(error)


def _is_bare_raise(error: Exception) -> bool:
    """Return whether the error comes from a `raise` without an exception, outside of `except`."""
    return isinstance(error, RuntimeError) and "No active exception" in str(error)


def _error_name(error: Exception) -> str:
    """Name an error, so that redis-py's differ from the built-in ones of the same name."""
    name = type(error).__name__
    return f"redis.{name}" if type(error) is getattr(redis, name, None) else name


def _builtin_error_advice(answer: _SetWithRetry, error: Exception) -> str:
    """Warn an answer that names the built-in namesake of the redis-py error that it let through."""
    if not (isinstance(error, redis.RedisError) and inspect.isfunction(answer)):
        return ""
    named = inspect.getclosurevars(answer).builtins
    for name in ("ConnectionError", "TimeoutError"):
        if name in named and isinstance(error, getattr(redis, name)):
            return tr(
                "Python's built-in {name} is a different class, so it doesn't catch redis.{name}.",
                name=name,
            )
    return ""


def _why_unwritten(trial: SentinelLab) -> str:
    """Say how far the failover had come when a function stopped trying."""
    if any(event.kind == "+switch-master" for event in trial.log_events()):
        return tr("The failover had ended by then, so it should have tried again.")
    return tr("It gave up before the failover had ended, which can take up to eight seconds.")


def _check_write_without_master(set_with_retry: _SetWithRetry) -> None:
    """Require an exception within a minute if both servers are dead."""
    with _small_lab(2000) as trial:
        trial.kill("redis-2")
        trial.kill("redis-1")
        trial.after(_GIVE_UP_SECONDS, trial.restart, "redis-1")  # ends an endless loop
        began, has_raised = trial.now, False
        try:
            _time_write(set_with_retry, trial, "Nice")
        except Exception as error:
            if isinstance(error, UnboundLocalError) or _is_bare_raise(error):
                error.add_note(
                    tr(
                        "(Python forgets a caught exception when its except block ends. To use it "
                        "after the loop, assign it to another variable inside that block.)"
                    )
                )
            if _is_bug(error):
                raise
            has_raised = True
        require(
            trial.now - began < _GIVE_UP_SECONDS,
            tr("With no master at all, your function was still trying after a minute."),
        )
        require(
            has_raised,
            tr("With no master at all, your function returned as if the write had succeeded."),
        )


def _small_lab(down_after_ms: int) -> SentinelLab:
    """Start a master, a replica and one Sentinel."""
    trial = SentinelLab(replicas=1, sentinels=1, quorum=1, down_after_ms=down_after_ms)
    # This keeps a loop without a sleep from running too many times.
    trial.delay("client", "sentinel-1", 0.02)
    return trial


def _time_write(set_with_retry: _SetWithRetry, trial: SentinelLab, city: str) -> float:
    """Return how long the function takes to set the city."""
    began = trial.now
    with trial.clock():
        set_with_retry(trial.client(), "city", city)
    return trial.now - began
