"""Claims that data is there, safe or lost, by kind of view; see `caption_claims.py`.

Each check reads the servers' own keys. Those about a count of lost writes are in `write_claims.py`.
"""

import re

from redislab.labs.internals import Internals
from redislab.views.core.followed_keys import shown_value
from tests.views.lock_claims import failover_time

DATA_WORDS = re.compile(
    r"\b(?:lost|loses?|surviv\w+|vanish\w+|gone|missing|safe|intact|discards|data|empty|stale"
    r"|on disk|still (?:there|cached|has|have|serves)|holds|has all|(?:more|fewer) keys"
    r"|(?:no|an?|own) copy|cop(?:y|ies) (?:every|the)|without (?:at least|the latest|whatever)"
    r"|caught up|it's on|doesn't have|hadn't reached)\b|(?:is still|it's) “"
)

NO_CLAIMS = {
    "says what would or will happen, by Redis's rules": [
        "will be lost when it becomes a replica",
        "Those writes get an OK, and will be lost",
        "it discards whatever only it had",
        "accepts now is lost then",
        "only the writes that it has will survive. Whatever \\S+ accepts now will be lost",
        "full resync, which copies the whole dataset",
        "could lose the writes that aren't on disk yet(, and even kill -9 would lose some)?",
        "misses if its new shard has no copy",
        "serves the keys that it still has",
        "reads from its own copy",
        "(reads could|replica can) be stale",
        "replaces its own data",
        "remapped keys but moved no data",
        "have to wait until it's gone",
        "A process (can only show a copy|that has a copy)",
        "Even an empty server",
        "more than the backlog holds",
        "A failure stops writes .* and loses up to",
    ],
    "is about something other than stored data": [
        "has lost (sight|its connection|its lease)",
        "slot map is stale",
        "its? data is too old",
        "virtual IP(, which @ holds)?",
        "still has the virtual IP",
        "@ has all the keys",  # the ring places names, and stores nothing
        "has gone unanswered|The connection survived|doesn't have this fault",
        "choose a copy|so copy the link",
        "The empty string|braces are empty|An empty command",
        "a value is missing|its end is missing|your own code, data or servers",
    ],
    "tells an incident's history, or introduces a story": [
        "On February 22, 2022, .*",
        "Slack's trigger: an empty cache",
        "The empty cache sent the database",
        "Two replicas copy every write",
    ],
    "repeats a count of the picture, in the text version for pages without scripts": [
        "Acknowledged writes lost: #|acknowledged and lost|found lost",
    ],
    "is in a finished run's earlier frames, and repeats their counts": ["All writes are on disk"],
}
"""The other uses of `DATA_WORDS`, under the reason that they need no check."""


def value_on(f, server, key):
    """Return a server's own value of a key, as far as a caption shows it; None if it has none."""
    (stored,) = Internals(f.lab).observer.stored_keys(server, [str(key)])
    return stored and stored.value and shown_value(stored.value)


def are_on(f, server, keys):
    return all(value_on(f, server, key) is not None for key in re.split(", | and ", str(keys)))


def have_diverged(f, key, shard, old, other, new):
    return value_on(f, shard, key) == str(old) != str(new) == value_on(f, other, key)


def lost_in_round(f):
    """Count the writes that the master's memory lacks, without those of earlier rounds."""
    keys = [x.key for x in f.writes if x.acknowledged and x.ended <= f.shown_at]
    master = f.view.recorder.last.state["master"]
    missing = sum(value_on(f, master, key) is None for key in keys)
    return missing - sum(each.total for each in f.watch.rounds[:-1])


def has_lost_its_lock(f, worker):
    return worker not in (value_on(f, f.watch.workers.servers[0], "lock") or "")


def has_fewer_keys_than_a_replica(f):
    keys = f.servers[f.now.master_name].keys
    return any(f.servers[each.name].keys > keys for each in f.now.followers)


def was_held_at_failover(f):
    time = failover_time(f)
    return any(x.start < time < (x.end or f.lab.now) for x in f.watch.workers.holds)


LAST_SET = "“(.*?)”\\. The last SET went to @, where it's “(.*?)”"

DATA = {
    "proxy": {
        f"@ is back on the ring, where (.*?) is still {LAST_SET}": lambda f, shard, key, *rest: (
            have_diverged(f, key, shard, *rest)
        ),
        f"A read of (.*?) goes to @, where it's {LAST_SET}": lambda f, key, shard, *rest: (
            have_diverged(f, key, shard, *rest) and f.lab.shard_of(str(key)) == shard
        ),
    },
    "cluster": {
        "@ now holds (.*?), (?:while @ still serves (.*?)\\.(?: |$)|but)": (
            lambda f, target, moved, source, kept: (
                are_on(f, target, moved) and (not source or are_on(f, source, kept))
            )
        ),
        "can't reach ([^,]*), because it's on @, while @": lambda f, key, holder, owner: (
            are_on(f, holder, key) and not are_on(f, owner, key)
        ),
        "@ doesn't have (.*?), and its slot": lambda f, name, key: not are_on(f, name, key),
    },
    "partition": {
        "and (?:no|#) acknowledged writes? w(?:as|ere) lost": lambda f, count: (
            # The verdict is about the partition, and not about what the reader does afterward.
            f.watch.script.steps[-1]["do"] != "heal" or lost_in_round(f) == (count or 0)
        ),
    },
    "locks": {
        "key is gone, but @": has_lost_its_lock,
        "@ is frozen and doesn't know that its own key is gone": has_lost_its_lock,
        "Nobody tells @ that its key is gone": has_lost_its_lock,
        "No worker held the lock just then, so none could lose it": lambda f: (
            not was_held_at_failover(f)
        ),
        "didn't protect the data": lambda f: any(
            each.kind == "overwrite" for each in f.watch.workers.events
        ),
    },
    "sentinel": {
        "more keys, but (?:it is|they are) about to copy the master": has_fewer_keys_than_a_replica,
    },
    "failover": {"# replicas copy every": lambda f, count: f.has_copies(f.now.master_name, count)},
    "durability": {"No acknowledged write was lost": lambda f: not f.view.plug.lost},
}
