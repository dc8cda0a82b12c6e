"""The claims that captions make after a lab's nodes or settings have changed."""

DISCOVERY = {
    "@ hasn't found every replica of @": lambda f, sentinel, master: (
        f.group_of(master).sentinel(sentinel).replicas < len(f.group_of(master).followers)
    ),
    "@ hasn't heard from every other Sentinel": lambda f, name: any(
        each.sentinel(name).others < len(f.sentinels) - 1 for each in f.groups
    ),
}

CHANGES = {
    "sentinel": {
        **DISCOVERY,
        "votes of # of the # Sentinels that it knows, and @": lambda f, votes, total, name: (
            len(f.peers(name)) < votes and total == f.now.sentinel(name).others + 1
        ),
    },
    "proxy": {
        **DISCOVERY,
        "quorum is #, which is more": lambda f, quorum: (
            max(each.quorum for each in f.sentinels) == quorum > len(f.lab.sentinels)
        ),
        "Writes are refused with “(.*)”": lambda f, reply: any(
            reply in each.error for load in f.lab.loads for each in load.requests[-50:]
        ),
    },
    "replication": {
        "@ refuses writes .*? is #, and it has #": lambda f, name, needed, good: (
            f.had_good_replicas(name, good)
            and good < needed
            and f.lab._observer.client(name).config_get("min-*-to-write")["min-replicas-to-write"]
            == str(needed)
        ),
    },
    "server": {
        "has evicted # keys?": lambda f, count: 0 <= f.now.node.info["evicted_keys"] - count <= 2,
        "has refused # commands?": lambda f, count: (
            0 <= f.now.node.info["errorstat_OOM"]["count"] - count <= 2  # a client keeps writing
        ),
    },
}
CHANGES["backlog"] = CHANGES["replication"]
