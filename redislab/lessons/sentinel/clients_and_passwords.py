"""The checkers and figures of lesson 3.4, Clients and Passwords.

The two plotly charts and the ioredis run are in `clients_and_passwords_charts.py`.
"""

import re
from collections.abc import Callable
from typing import Any, NoReturn

import redis
import redis.asyncio.retry
import redis.retry
from redis.backoff import NoBackoff

from redislab import SentinelLab, SingleLab
from redislab.i18n import join_sentences, tr, trc
from redislab.lessons.sentinel.clients_and_passwords_charts import (
    compare_clients,
    connections_chart,
)
from redislab.lessons.sentinel.common import PASSWORD, SENTINEL_PASSWORD
from redislab.redis_adapter import get_connection
from redislab.views import (
    Bar,
    Figure,
    Outcome,
    Slider,
    exercise,
    require,
)
from redislab.views.lessons.logins import LoginsView
from redislab.worlds.base import NodeHandle

__all__ = [
    "bind_helpers",
    "check_finder",
    "check_retry_loop",
    "check_visit_counter",
    "compare_clients",
    "compare_logs",
    "connections_chart",
    "count_rejections",
    "opening_view",
    "print_reaction",
    "timeout_figure",
    "try_permissions",
    "wait_for_city",
    "wait_for_recovery",
]

_SetWithRetry = Callable[[redis.Redis, str, str], object]

_SENTINEL_RULES = (
    "allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info "
    "+client|setname +client|kill +script|kill"
)
_HARMFUL_REQUESTS = (
    "SENTINEL FAILOVER mymaster",
    "SENTINEL SET mymaster quorum 1",
    "SENTINEL REMOVE mymaster",
    "SENTINEL MONITOR other 127.0.0.1 6380 1",
    "SENTINEL RESET mymaster",
    "SENTINEL CONFIG SET announce-port 0",
    "SENTINEL SIMULATE-FAILURE crash-after-election",
    "SENTINEL DEBUG ping-period 60000",
    "SENTINEL FLUSHCONFIG",
    "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 6379 1 candidate",
    "ACL SETUSER finder +@all",
    "ACL DELUSER other",
    "ACL LOAD",
    "SHUTDOWN",
    "CLIENT PAUSE 60000",
    "CLIENT KILL TYPE normal",
    "PUBLISH __sentinel__:hello another-master",
)
_REPLIES_MAX = 1000
_GIVE_UP_SECONDS = 65  # the exercise's minute, plus one more attempt


def opening_view(seed: int) -> LoginsView:
    """Draw the five kinds of connections, while a replica gets the wrong password."""
    with _quick_lab(seed=seed, password=PASSWORD, sentinel_password=SENTINEL_PASSWORD) as lab:
        view = LoginsView(lab)
    view.open_at(view.recording.frames[-1].time)
    return view


def print_reaction(lab: SentinelLab, broken_at: float) -> None:
    """Wait until Sentinels with a wrong `auth-pass` give up a failover, and print their steps."""
    gave_up = "-failover-abort-no-good-slave"

    def logged() -> set[str]:
        return {event.kind for event in lab.log_events() if event.time >= broken_at}

    _reconnect_old_sentinels(lab)
    lab.wait_until(lambda _: gave_up in logged(), timeout=60)
    steps = [kind for kind in ("+sdown", "+odown", "+elected-leader", gave_up) if kind in logged()]
    print(tr("The Sentinels logged:"), *steps, sep="\n  ")


def wait_for_recovery(lab: SentinelLab) -> None:
    """Run the lab until it has settled, after its Sentinels got the right `auth-pass` again."""
    _reconnect_old_sentinels(lab)
    lab.wait_until(lambda state: state.settled, timeout=60, every=0.25)


def try_permissions(seed: int) -> bool:
    """Print whether a failover succeeds with all of a Sentinel's permissions, and without one.

    Returns:
        Whether it succeeded without `+config|rewrite`.
    """
    for label, rules in (
        (tr("With the full list"), _SENTINEL_RULES),
        (tr("Without +config|rewrite"), _SENTINEL_RULES.replace("+config|rewrite ", "")),
    ):
        is_replaced = _fails_over_with(rules, seed)
        print(
            tr("{rules}: looks healthy, and the failover succeeds.", rules=label)
            if is_replaced
            else tr("{rules}: looks healthy, and the failover fails.", rules=label)
        )
    return is_replaced


def count_rejections(lab: SentinelLab, password: str, *, reconnect: bool) -> int:
    """Count the logins that the servers reject during 1.5 s.

    Args:
        lab: The lab whose servers to watch.
        password: A password that the servers accept.
        reconnect: Whether to kill all their connections first.
    """
    for server in lab.servers:
        lab.cli("ACL LOG RESET", server, password=password)
    if reconnect:
        for server in lab.servers:
            for kind in ("replica", "normal", "pubsub"):
                lab.cli(f"CLIENT KILL TYPE {kind}", server, password=password)
    lab.run_for(1.5)
    logs: list[Any] = [
        lab.client(server, password=password, decode_responses=True).acl_log()
        for server in lab.servers
    ]
    return sum(entry["count"] for log in logs for entry in log if entry["reason"] == "auth")


def timeout_figure(seed: int) -> tuple[Figure, float | None]:
    """Show how long a hung master blocks a redis-py client, for each `socket_timeout`.

    Returns:
        The figure, and the seconds until the client without a timeout wrote again, if it did.
    """
    with _quick_lab(seed=seed, password=PASSWORD, sentinel_password=SENTINEL_PASSWORD) as lab:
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
                tr("the client catches on"),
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


def compare_logs() -> None:
    """Print what Redis and our own programs log about a wrong password. Needs Redis installed."""
    with _quick_lab(
        world="live",
        sentinels=2,
        ready=False,
        real_servers={0, 1},
        real_sentinels={0},
        config={"requirepass": PASSWORD, "masterauth": "654321"},
        sentinel_config={"sentinel": ("auth-pass mymaster 654321",)},
    ) as lab:
        lab.run_for(2.5)
        for label, replica, sentinel in (
            (tr("Real Redis"), "redis-2", "sentinel-1"),
            (tr("Python implementation"), "redis-3", "sentinel-2"),
        ):
            line = re.findall(r"Unable to AUTH.*?: \S+", lab.log(replica))[0]
            sdown = next(
                event
                for event in lab.log_events()
                if event.node == sentinel and event.kind == "+sdown"
            )
            print(label)
            print(" ", tr("replica:  {line} ...", line=line))
            print(" ", tr("Sentinel: {event} {detail}", event=sdown.kind, detail=sdown.detail))


def bind_helpers(
    current_lab: Callable[[], SentinelLab], passwords: Callable[[], tuple[str, str]]
) -> tuple[Callable[..., None], ...]:
    """Return the notebook's three helpers, which follow it from one lab to the next.

    Args:
        current_lab: Returns the notebook's lab.
        passwords: Returns the password of its servers and that of its Sentinels.
    """

    def admin(command: str, *nodes: NodeHandle) -> None:
        """Send a command to each node, logged in with its password."""
        lab = current_lab()
        for_servers, for_sentinels = passwords()
        for node in nodes:
            password = for_sentinels if node in lab.sentinels else for_servers
            reply = lab.cli(command, node, password=password)
            if reply.startswith("(error)"):
                print(tr("{node}: {reply}", node=node, reply=reply))

    def wait_for_link(node: NodeHandle, status: str) -> None:
        """Run the lab until a replica's link is "up" or "down"."""
        current_lab().wait_until(
            lambda state: any(
                follower.name == node.name and follower.link == status
                for follower in state.followers
            ),
            timeout=20,
        )

    def print_log(node: NodeHandle, text: str) -> None:
        """Print the first log line that contains a text, from there on."""
        for line in current_lab().log(node).splitlines():
            if text in line:
                print(tr("log:"), line[line.index(text) :].split(" or user")[0], "...")
                break

    return admin, wait_for_link, print_log


def wait_for_city(lab: SentinelLab, password: str) -> None:
    """Run the lab until every server has the lesson's first write."""
    lab.wait_until(
        lambda _: all(
            "Paris" in lab.cli("GET city", node, password=password) for node in lab.servers
        ),
        timeout=20,
    )


@exercise
def check_finder(acl_rules: str) -> str:
    """Check ACL rules with which a user of a Sentinel can find the master, and do no harm."""
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as trial:
        reply = trial.cli(f"ACL SETUSER finder on >f1nd {acl_rules}", "sentinel-1")
        require(not reply.startswith("(error)"), tr("Sentinel said: {reply}", reply=reply))
        replies = trial.exchange(b"AUTH finder f1nd\r\nSENTINEL MASTERS\r\n", "sentinel-1")
        require(replies.startswith(b"+OK"), tr("finder can't log in anymore."))
        require(
            b"-NOPERM" not in replies,
            tr(
                "redis-py's discovery request got NOPERM. Which command does it send in the "
                "picture at the top of the page?"
            ),
        )
        for request in _HARMFUL_REQUESTS:
            reply = trial.cli(f"ACL DRYRUN finder {request}", "sentinel-1")
            require(reply.strip() != "OK", tr("This user can also run {request}.", request=request))
    return tr("finder can look up the master, but can't reconfigure Sentinel.")


@exercise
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
            raise redis.TimeoutError("Timeout reading from socket")

        def visit_and_lose_reply() -> NoReturn:
            visit()
            lose_reply()

        total, reply_count = count_after_visit({})
        require(total == 2, tr("After two normal visits, the count is {total}.", total=total))
        require(reply_count, tr("record_visit sent nothing to Redis."))
        for number in range(1, reply_count + 1):
            total, _ = count_after_visit({number: lose_reply})
            require(
                total == 2,
                tr(
                    "Reply {number} of the second visit was lost, so the client sent the command "
                    "again. The count is now {total} instead of 2.",
                    number=number,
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


def _quick_lab(**options: Any) -> SentinelLab:
    """Start a lab with the lesson's short timeouts."""
    return SentinelLab(down_after_ms=1000, failover_timeout_ms=4000, **options)


def _reconnect_old_sentinels(lab: SentinelLab) -> None:
    """Reconnect Sentinels older than 7.0, which may keep their links when `auth-pass` changes."""
    if lab.server.version < (7, 0):
        for sentinel in lab.sentinels:
            for server in lab.servers:
                lab.drop(sentinel, server)


def _fails_over_with(rules: str, seed: int) -> bool:
    """Return whether Sentinels with these ACL rules replace a dead master."""
    users = ("replica-user on >r3plica +psync +replconf +ping", f"sentinel-user on >s3ntry {rules}")
    login = ("auth-user mymaster sentinel-user", "auth-pass mymaster s3ntry")
    # Starting the lab raises unless everything looks healthy.
    with _quick_lab(
        seed=seed,
        password=PASSWORD,
        config={"user": users, "masteruser": "replica-user", "masterauth": "r3plica"},
        sentinel_config={"sentinel": login},
    ) as lab:
        lab.kill(lab.master)
        lab.run_for(5)
        return lab.snapshot().master.up


def _intercept_replies(
    client: redis.Redis, actions: dict[int, Callable[[], object]]
) -> list[object]:
    """Call each action when the reply with its number has arrived, before the client sees it.

    Returns:
        A list that collects the replies. The check ends if it grows too long.
    """
    connection = get_connection(client.connection_pool)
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
        try:
            elapsed = _time_write(set_with_retry, trial, "Paris")
        except redis.TimeoutError:
            require(not hangs, tr("The master hung, and your function raised redis.TimeoutError."))
            raise
        require(
            "Paris" in trial.cli("GET city", "redis-2"),
            tr(
                "Your function returned after {seconds:.1f} s, but the key was never written.",
                seconds=elapsed,
            ),
        )
        delay = trial.now - trial.master_history()[-1].since
        require(
            delay < 5.5,
            tr(
                "The write came {seconds:.0f} s after the failover. Retry more often.",
                seconds=delay,
            ),
        )


def _check_write_without_master(set_with_retry: _SetWithRetry) -> None:
    """Require an exception within a minute if both servers are dead."""
    with _small_lab(2000) as trial:
        trial.kill("redis-2")
        trial.kill("redis-1")
        trial.after(_GIVE_UP_SECONDS, trial.restart, "redis-1")  # ends an endless loop
        began, has_raised = trial.now, False
        try:
            _time_write(set_with_retry, trial, "Nice")
        except Exception:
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
