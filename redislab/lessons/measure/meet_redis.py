"""The labs, the figure and the checkers of lesson 1.0, Meet Redis."""

from collections.abc import Callable

import redis

from redislab import ReplicationLab, SingleLab
from redislab.caching import Database, Workload
from redislab.i18n import tr
from redislab.lessons._processes import new_process_per_call
from redislab.views import ApplicationView, Figure, Outcome, ServerView, Slider, exercise, require
from redislab.views.sliders import Link, Network, Node

__all__ = [
    "check_code",
    "check_top_two",
    "check_visit",
    "expiry_prompt",
    "failover_figure",
    "opening_view",
    "types_prompt",
]

_CODE_SECONDS = 300


def opening_view(seed: int) -> ApplicationView:
    """Record a shop whose database falls behind until it gets a cache."""
    lab = SingleLab("sim", seed=seed)
    view = ApplicationView.start(
        lab,
        *("no cache", "cache-aside"),
        ttl=3600,
        warm=False,
        workload=Workload(rate=40, keys=10, writes=0, timeout=5, prices=True),
        database=Database(workers=4, latency=0.16),
    )
    watch = view.watch
    watch.follow()
    watch.say(tr("This shop uses no cache yet, so it asks its database for every product."))
    watch.run_for(1.5)
    watch.say(tr("The database can't keep up, so a queue forms and users wait."), verdict="bad")
    watch.run_for(2)
    watch.deploy("cache-aside")
    watch.say(tr("Now the shop keeps each answer in Redis, and looks there first."), 60)
    while view.app.database.queue_length:
        watch.run_for(0.5)
    watch.run_for(1)
    watch.say(tr("Redis answers from memory, and the queue is gone."), verdict="good")
    watch.run_for(2)
    view.open_at(lab.now)
    view.feature("flush the cache", "strategy")
    view.recorder.set_meta(is_introduction=True)
    view.suggest((lab.node, "GET product:1"))
    return view


def expiry_prompt(seed: int) -> ServerView:
    """Offer an empty server, and the commands that make a key expire."""
    view = _prompt(SingleLab("sim", seed=seed), "SET code 4711 EX 20", "TTL code", "GET code")
    view.feature("run 10 s")
    return view


def types_prompt(seed: int) -> ServerView:
    """Offer a server that has a key of each type, and no files to restart from."""
    lab = SingleLab("sim", seed=seed, config={"save": ""})
    lab.cli("SET likes 42")
    lab.cli("HSET user:1 name Ada city London")
    lab.cli("RPUSH jobs email invoice")
    lab.cli("SADD visitors ada bob cy")
    lab.cli("ZADD scores 30 ada 50 bob 40 cy")
    lab.run_for(0.1)  # let that connection close, or the first frame counts its memory
    commands = ("KEYS *", "TYPE jobs", "LRANGE jobs 0 -1", "HGETALL user:1", "SMEMBERS visitors")
    view = _prompt(lab, *commands)
    view.feature("kill -9", "restart")
    return view


def failover_figure(seed: int) -> Figure:
    """Show a master and its replica before a crash, after it, and after the failover."""
    with ReplicationLab("sim", replicas=1, seed=seed) as lab:
        first, second = lab.nodes
        lab.cli("SET likes 42", first)
        lab.run_for(1)
        lab.kill(first)
        copy = lab.cli("GET likes", second)
        lab.promote(second)
        lab.cli("INCR likes", second)
        latest = lab.cli("GET likes", second)

    shop = Node(tr("your shop"), "client", 0.5, 0)
    master = Node(first, "master", 0.2, 1, tr("the master"))
    dead = Node(first, "master", 0.2, 1, tr("has crashed"), "red")
    replica = Node(second, "replica", 0.8, 1, tr("its replica"))
    promoted = Node(second, "master", 0.8, 1, tr("the new master"))

    def outcome(sentence: str, nodes: list[Node], *links: Link, good: bool | None) -> Outcome:
        return Outcome(sentence, Network(sentence, [shop, *nodes], links), good=good)

    steps = {
        tr("1. copy"): outcome(
            tr("The shop sets likes to 42 on the master, which passes that on to its replica."),
            [master, replica],
            Link(shop, master, "blue", "arrow"),
            Link(master, replica, "teal", "arrow"),
            good=None,
        ),
        tr("2. crash"): outcome(
            tr("The master dies, so writes fail. The replica still has {value}.", value=copy),
            [dead, replica],
            Link(shop, dead, "red", "broken"),
            Link(dead, replica, "red", "broken"),
            good=False,
        ),
        tr("3. failover"): outcome(
            tr("The replica becomes the master, and the next like makes it {value}.", value=latest),
            [dead, promoted],
            Link(shop, promoted, "blue", "arrow"),
            good=True,
        ),
    }
    return Figure(
        tr("How does the data outlive a server?"),
        steps.__getitem__,
        Slider(tr("what happens"), list(steps)),
        source=tr("The values come from two simulated servers."),
    )


@exercise
def check_code(command: str) -> str:
    """Check a command that stores a login code for five minutes."""
    with SingleLab("sim") as trial:
        _send(trial, command)
        require(
            trial.cli("GET code:ada") == '"4711"',
            tr("GET code:ada should return 4711. The key comes first, and then the value."),
        )
        seconds = trial.client().ttl("code:ada")
    require(seconds != -1, tr("The code is there, but it never expires. Add EX and the seconds."))
    require(
        seconds == _CODE_SECONDS,
        tr("The code expires after {seconds} s, and not after five minutes.", seconds=seconds),
    )
    return tr("Redis will delete the code in 300 seconds.")


@exercise
def check_top_two(command: str) -> str:
    """Check a command that lists a leaderboard's two best players."""
    with SingleLab("sim") as trial:
        trial.cli("ZADD scores 30 ada 50 bob 40 cy 10 dee")
        reply = _send(trial, command)
        players = trial.client().zcard("scores")
    require(players == 4, tr("That changed the leaderboard. Only read it."))
    require(
        reply == '1) "bob" 2) "cy"',
        tr("The best two are bob and then cy, but the reply was: {reply}", reply=reply),
    )
    return tr("bob leads with 50 points, and cy follows with 40.")


@exercise
@new_process_per_call
def check_visit(visit: Callable[[redis.Redis, str, str], object]) -> str:
    """Check a function that counts each page's distinct visitors."""
    visits = (
        ("home", "ada", 1, tr("Return the number of the page's visitors, including this one.")),
        ("home", "bob", 2, tr("Count the earlier visitors too.")),
        ("home", "ada", 2, tr("ada has been here before. Which type ignores duplicates?")),
        ("cart", "bob", 1, tr("Each page needs a key of its own.")),
        ("home", "cy", 3, tr("Count the earlier visitors too.")),
    )
    with SingleLab("sim") as trial:
        client = trial.client(decode_responses=True)
        for page, user, expected, hint in visits:
            count = visit(client, page, user)
            problem = tr(
                "When {user} visited {page}, you returned {count} instead of {expected}. {hint}",
                user=user,
                page=page,
                count=repr(count),
                expected=expected,
                hint=hint,
            )
            require(count == expected, problem)
        require(client.dbsize(), tr("The server is still empty: nothing was stored."))
    return tr("Every page counts each of its visitors once.")


def _prompt(lab: SingleLab, *commands: str) -> ServerView:
    view = lab.view()
    view.recorder.set_meta(charts=False)  # they would push the prompt off a phone's screen
    view.suggest(*((lab.node, command) for command in commands))
    return view


def _send(lab: SingleLab, command: str) -> str:
    """Return the reply to a reader's command on one line, and reject an error."""
    require(isinstance(command, str), tr("Put the command between quotes."))
    require("\n" not in command.strip(), tr("Do it with a single command."))
    reply = " ".join(lab.cli(command.strip()).split())
    require(
        not reply.startswith(("(error)", "Invalid")),
        tr("The server replied {received}.", received=reply),
    )
    return reply
