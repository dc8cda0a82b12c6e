"""The checker and figures of lesson 3.5, Passwords and Permissions."""

import re
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from redislab import SentinelLab
from redislab.i18n import tr, trc
from redislab.lessons.sentinel.common import PASSWORD, SENTINEL_PASSWORD
from redislab.views import Boxes, Figure, Outcome, Slider, exercise, expect, require
from redislab.views.lessons.logins import LoginsView
from redislab.views.sliders import Link, Network, Node
from redislab.wire.clitext import quote
from redislab.worlds.base import Event, NodeHandle

__all__ = [
    "bind_helpers",
    "check_finder",
    "compare_logs",
    "count_rejections",
    "opening_view",
    "permission_figure",
    "print_reaction",
    "restore_password",
    "restore_sentinel_logins",
    "wait_for_city",
]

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


def opening_view(seed: int) -> LoginsView:
    """Draw the five kinds of connections, while a replica gets the wrong password."""
    with _quick_lab(seed=seed, password=PASSWORD, sentinel_password=SENTINEL_PASSWORD) as lab:
        view = LoginsView(lab)
    view.open_at(view.recording.frames[-1].time)
    return view


def print_reaction(lab: SentinelLab, broken_at: float) -> list[str]:
    """Give Sentinels with a wrong `auth-pass` a minute to react; print and return their steps."""
    endings = ("-failover-abort-no-good-slave", "+switch-master")

    def logged() -> set[str]:
        return {event.kind for event in lab.log_events() if event.time >= broken_at}

    _reconnect_old_sentinels(lab)
    with suppress(TimeoutError):  # fewer Sentinels than the quorum never start a failover
        lab.wait_until(lambda _: not logged().isdisjoint(endings), timeout=60, every=0.5)
    steps = [kind for kind in ("+sdown", "+odown", "+elected-leader", *endings) if kind in logged()]
    heading = tr("The Sentinels logged:") if steps else tr("The Sentinels logged no failure.")
    print(heading, *steps, sep="\n  ")
    return steps


def wait_for_recovery(lab: SentinelLab) -> None:
    """Run the lab until it has settled, after its Sentinels got the right `auth-pass` again."""
    _reconnect_old_sentinels(lab)
    lab.wait_until(lambda state: state.settled, timeout=60, every=0.25)


def permission_figure(seed: int) -> tuple[Figure, bool]:
    """Show how far a failover gets with all of a Sentinel's permissions, and without one.

    Returns:
        The figure, and whether a replica was promoted without `+config|rewrite`.
    """
    full, missing = tr("the full list"), tr("without +config|rewrite")
    events = {
        full: _failover_events(_SENTINEL_RULES, seed),
        missing: _failover_events(_SENTINEL_RULES.replace("+config|rewrite ", ""), seed),
    }
    steps = {
        "+odown": tr("they agree that the master is down"),
        "+elected-leader": tr("they elect a leader"),
        "+promoted-slave": tr("the leader promotes a replica"),
    }

    def draw(rules: str) -> Outcome:
        is_promoted = "+promoted-slave" in events[rules]
        return Outcome(
            tr("Everything looks healthy until the master dies, and then a replica takes over.")
            if is_promoted
            else tr("Everything looks healthy until the master dies, but no replica takes over."),
            _promotion_network(is_promoted=is_promoted),
            *(
                Boxes(label, [("", "teal")], tr("logged {event}", event=kind))
                if kind in events[rules]
                else Boxes(label, [("", "red")], tr("never logged {event}", event=kind))
                for kind, label in steps.items()
            ),
            good=is_promoted,
        )

    figure = Figure(
        tr("How far do the Sentinels get?"),
        draw,
        Slider(tr("their permissions"), [full, missing], start=missing),
        source=tr("Simulated: the master is killed once for each list."),
    )
    return figure, "+promoted-slave" in events[missing]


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


def restore_password(lab: SentinelLab, password: str, *, current: str) -> None:
    """Set the servers' `requirepass` back to `password`, and wait until everyone has logged in."""
    for server in lab.servers:
        lab.cli(f"CONFIG SET requirepass {quote(password.encode())}", server, password=current)
    count_rejections(lab, password, reconnect=True)
    lab.wait_until(lambda state: state.settled, timeout=60, every=0.25)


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

        def complaints(replica: str, sentinel: str) -> tuple[str, Event] | None:
            """Return the replica's first failed login and the Sentinel's first SDOWN, if both."""
            lines = re.findall(r"Unable to AUTH.*?: \S+", lab.log(replica))
            sdowns = [x for x in lab.log_events() if (x.node, x.kind) == (sentinel, "+sdown")]
            return (lines[0], sdowns[0]) if lines and sdowns else None

        pairs = {
            tr("Real Redis"): ("redis-2", "sentinel-1"),
            tr("Python implementation"): ("redis-3", "sentinel-2"),
        }
        lab.wait_until(lambda _: all(complaints(*pair) for pair in pairs.values()), timeout=60)
        for label, pair in pairs.items():
            logged = complaints(*pair)
            assert logged is not None
            line, sdown = logged
            print(label)
            print(" ", tr("replica:  {line} ...", line=line))
            print(" ", tr("Sentinel: {event} {detail}", event=sdown.kind, detail=sdown.detail))
            # The lesson's table has these symptoms.
            expect("WRONGPASS" in line and sdown.detail.startswith("master "))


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
        lambda _: len({lab.cli("GET city", node, password=password) for node in lab.servers}) == 1,
        timeout=20,
    )


def restore_sentinel_logins(lab: SentinelLab, password: str) -> None:
    """Give every Sentinel the right `auth-pass` again, and wait for the lab to settle."""
    for node in lab.sentinels:
        lab.client(node).sentinel_set("mymaster", "auth-pass", password)
    wait_for_recovery(lab)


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


def _quick_lab(**options: Any) -> SentinelLab:
    """Start a lab with the lesson's short timeouts."""
    return SentinelLab(down_after_ms=1000, failover_timeout_ms=4000, **options)


def _reconnect_old_sentinels(lab: SentinelLab) -> None:
    """Reconnect Sentinels older than 7.0, which may keep their links when `auth-pass` changes."""
    if lab.server.version < (7, 0):
        for sentinel in lab.sentinels:
            for server in lab.servers:
                lab.drop(sentinel, server)


def _failover_events(rules: str, seed: int) -> set[str]:
    """Return the kinds of events that Sentinels with these ACL rules log about a dead master."""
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
        return {event.kind for event in lab.log_events()}


def _promotion_network(*, is_promoted: bool) -> Network:
    """Draw the dead master, the Sentinels, and the replica that their leader tries to promote."""
    master = Node(trc("node", "master"), "master", 0.25, 0, tr("dead"), "red")
    name = trc("node", "replica")
    leader = Node("S3", "sentinel", 0.75, 1, tr("the leader"))
    sentinels = [Node("S1", "sentinel", 0.25, 1), Node("S2", "sentinel", 0.5, 1), leader]
    if is_promoted:
        replica = Node(name, "master", 0.75, 0, tr("now the master"))
        promotion = Link(leader, replica, "teal", "arrow")
        label = tr("The master is dead, and the leader of three Sentinels promotes a replica.")
    else:
        replica = Node(name, "replica", 0.75, 0, tr("not promoted"))
        promotion = Link(leader, replica, "red", "arrow")
        label = tr("The master is dead, and the replica refuses the leader of three Sentinels.")
    links = [Link(each, master, "gray", "broken") for each in sentinels]
    return Network(label, [master, replica, *sentinels], [*links, promotion])
