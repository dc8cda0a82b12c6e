"""Earlier wordings of multiple-choice options.

A student may answer by copying an option's text instead of its letter. A sheet that was handed out
before an option was reworded still shows the old text, so that text has to keep counting. The
same holds for an earlier translation, which is listed under the English text too.
"""

EARLIER_WORDINGS: dict[str, tuple[str, ...]] = {
    # final.py
    "Raise the memory limit, or set an eviction policy.": (
        "Give the server more memory, or a policy that lets it drop keys.",
    ),
    "Look up the current master, and send the write there.": (
        "Ask who the master is now, and write there.",
    ),
    "Bring a replica back online, or require fewer replicas for writes.": (
        "Bring a replica back, or ask for fewer of them.",
    ),
    "Use a cluster-aware client, which keeps a slot map.": (
        "Use a client that keeps a table of slots.",
    ),
    # sentinel.py
    "They elect a leader, which promotes a replica.": (
        "They elect a leader, and it promotes a replica.",
    ),
    "They elect a leader, but the leader has no replica to promote.": (
        "They elect a leader, but it finds no replica to promote.",
    ),
    "They agree that the master is down, but can't elect a leader.": (
        "They agree that the master is down, but they elect no leader.",
    ),
    "They can't even agree that the master is down.": (
        "They do not agree that the master is down.",
    ),
    # cluster.py
    "The cluster fails over, and every key is available again.": (
        "Replicas take over, and all keys can be read and written again.",
    ),
    "The dead nodes are marked as failed, but no node is left to serve some slots.": (
        "The masters agree on who is dead, but some slots have no server left.",
    ),
    "Too few masters are left to mark a node as failed or to elect a replica.": (
        "Nobody is declared dead, and no replica is elected: too few masters are left.",
    ),
    # replicate.py
    "Just the delayed writes, because neither server notices the outage.": (
        "Nothing special: nobody notices the outage.",
    ),
    "A partial resync, with only the bytes it missed.": (
        "A partial copy: the bytes that it missed.",
    ),
    "A full resync, with a copy of the whole dataset.": ("A full copy of all data.",),
    # choose.py
    "There's no failover, because the remaining Sentinels aren't a majority.": (
        "Nobody takes over: the Sentinels that are left are no majority.",
    ),
    # edition2/replicate.py
    "The delayed writes on the same connection, because neither server timed out.": (
        "The delayed stream, on the same connection: neither server timed out.",
    ),
    "A partial resync: the replica reconnects and gets only the bytes it missed.": (
        "A partial resync: it reconnects, and gets the bytes that it missed.",
    ),
    "A full resync: the replica reconnects and gets a copy of the whole dataset.": (
        "A full resync: it reconnects, and gets a copy of all data.",
    ),
    # edition2/choose.py
    "The Sentinels agree that the master is down, but can't elect a leader.": (
        "They agree that the master is down, but they cannot elect a leader.",
    ),
    "The Sentinels can't even agree that the master is down.": (
        "They cannot even agree that the master is down.",
    ),
}
"""The texts that an option has had, by its current text."""
