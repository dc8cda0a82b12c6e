"""What is true in a view's lab, for the checks in `caption_claims.py`."""

from contextlib import suppress
from functools import cache, cached_property

import redis

from redislab.cluster.slots import key_slot
from redislab.labs.internals import Internals
from redislab.views.core.timed import PLAY_BUTTON_LABEL

FRAME_AGE_SECONDS_MAX = 0.05  # an older frame makes no claim about the present
SAMPLING_SECONDS = 0.001  # a frame's queries to the servers, one after another, take less


class Facts:
    """The state and history of a view's lab, read from the lab and not from the view's frames."""

    def __init__(self, view):
        self.view = view
        self.watch = getattr(view, "watch", view)
        self.lab = getattr(self.watch, "lab", None) or getattr(view, "source_lab", None)

    @property
    def is_current(self):
        """Whether the last frame shows the lab as it is. In real time, the lab has moved on."""
        if self.watch is self.view:  # a model or a finished measurement
            is_timed = PLAY_BUTTON_LABEL in self.view.panel
            return not is_timed or self.view.now <= self.view.recorder.last.time + 1e-3
        age = self.lab.now - self.view.recorder.last.time
        return self.lab.world == "sim" and not self.lab.closed and age < FRAME_AGE_SECONDS_MAX

    @cached_property
    def now(self):
        return self.lab.snapshot()

    @cached_property
    def servers(self):
        """The snapshot of each server that answers, by name."""
        now = self.now
        if hasattr(now, "members"):
            nodes = [each.node for each in now.members]
        elif hasattr(now, "holders"):
            nodes = [node for shard in now.shards for node in shard.group.nodes]
        else:
            nodes = getattr(now, "nodes", None) or [now.node]
        return {each.name: each for each in nodes if each.up}

    def state(self, name):
        workers = self.watch.workers.members if hasattr(self.watch, "workers") else {}
        return workers[name].state if name in workers else self.lab.backend.state(name)

    def is_cut(self, a, b):
        return (a, b) in self.lab.cuts or (b, a) in self.lab.cuts

    def is_master(self, name):
        return name in self.servers and self.servers[name].role == "master"

    def is_out(self, name):
        """Whether a node is dead, frozen or too busy to answer."""
        return self.state(name) != "running" or name not in self.servers

    def has_logged(self, node, kind):
        return any((each.node, each.kind) == (node, kind) for each in self.lab.events)

    def copying(self, master):
        """Return the replicas that are connected to a master over a working link."""
        linked = [x.name for x in self.now.followers if (x.master, x.link) == (master, "up")]
        return [x for x in linked if not self.is_cut(x, master) and not self.linked_too_late(x)]

    def has_missed_a_restart(self, replica):
        """Whether a replica is still in the history that its master had before a restart."""
        names = (replica, self.now.follower(replica).master)
        return len({self.servers[x].info["master_replid"] for x in names if x in self.servers}) > 1

    def has_copies(self, master, count):
        """Whether `count` replicas were copying a master when the last frame asked them.

        A replica whose link broke during the frame's queries may have given either answer.
        """
        copying = self.copying(master)
        began = self.view.recorder.last.time - SAMPLING_SECONDS
        others = [x.name for x in self.now.followers if x.name not in copying]
        logs = (self.lab.backend.log_lines(name) for name in others if self.lab.world == "sim")
        unsure = sum(any(x.time > began and "master lost" in x.text for x in log) for log in logs)
        return len(copying) <= count <= len(copying) + unsure

    def had_good_replicas(self, master, count):
        """Whether `count` replicas were keeping up when the last frame asked their master.

        A master notices that a replica has restarted only when its connection closes, which can
        be just after it has answered.
        """
        good = self.servers[master].info["min_slaves_good_slaves"]
        asked = self.view.recorder.last.time - SAMPLING_SECONDS
        lines = (x.text for x in self.lab.backend.log_lines(master) if x.time > asked)
        lost = sum("Connection with replica" in text and "lost" in text for text in lines)
        return good <= count <= good + lost

    def had_keys(self, name, count):
        """Whether a server had `count` keys at the last frame. A write can land right after it."""
        keys, shown = self.servers[name].keys, self.view.recorder.last.time
        writes = self.writes if self.lab.world == "sim" else []  # other labs are checked at rest
        late = sum(each.ended is None or each.ended > shown for each in writes)
        return keys - late <= count <= keys

    def linked_too_late(self, replica):
        """Whether a replica connected after the last frame, while the check's own queries ran."""
        if self.lab.world != "sim":
            return False
        shown = self.view.recorder.last.time
        lines = (x.text for x in self.lab.backend.log_lines(replica) if x.time > shown)
        return any(
            "Successful partial" in text or "Finished with success" in text for text in lines
        )

    # -- writes ----------------------------------------------------------------------------------

    @cached_property
    def writes(self):
        return [write for writer in self.lab.writers for write in writer.writes]

    @property
    def refused(self):
        return sum(len(writer.failed) for writer in self.lab.writers)

    @cached_property
    def missing(self):
        if not hasattr(self.lab, "proxies"):
            with suppress(redis.RedisError):
                return [write for writer in self.lab.writers for write in writer.missing()]
        # A proxy, a Sentinel or a replica may refuse to help while all the data is there.
        stored = cache(lambda name: set(Internals(self.lab).observer.client(name).keys()))
        acknowledged = (x for x in self.writes if x.ended and x.ended <= self.shown_at)
        return [
            x for x in acknowledged if not x.error and x.key not in stored(self.master_of(x.key))
        ]

    def master_of(self, key):
        if hasattr(self.now, "members"):
            return self.now.owner(key_slot(key.encode()))
        if not hasattr(self.now, "shards"):
            return self.now.master_name
        shard = self.now.shard(self.lab.shard_of(key))
        return getattr(shard, "master", shard).name

    @cached_property
    def shown_at(self):
        return self.view.recorder.last.time

    def failed_since(self, time):
        return [x for x in self.writes if x.error and time < x.ended]

    @property
    def result(self):
        return self.view.recorder.last.state.get("result")

    @property
    def episode_failures(self):
        """The failed writes of the episode that the view gives its verdict on."""
        return [x for x in self.failed_since(self.result["since"]) if x.ended <= self.shown_at]

    @property
    def writes_to(self):
        return next((each.node for each in reversed(self.writes) if each.ended is not None), "")

    def became_master(self, name):
        if hasattr(self.now, "members"):
            slots = [first for first, _, _ in self.now.slot_ranges()]
            terms = [term for slot in slots for term in self.lab.master_history(slot)]
        elif hasattr(self.now, "holders"):
            terms = [term for shard in self.lab.shards for term in self.lab.master_history(shard)]
        else:
            terms = self.lab.master_history()
        return [term.since for term in terms if term.node == name]

    def lost_around_promotion(self, successor, *, after):
        """Count the missing writes that another server acknowledged before or after a promotion."""
        times = self.became_master(successor)
        return sum(
            getattr(write, "node", "") != successor  # a proxy's client doesn't know the server
            and any((write.ended >= at) == after for at in times)
            for write in self.missing
        )

    def lost_before_restart(self, name):
        starts = [x.time for x in self.lab.events if (x.node, x.kind) == (name, "start")][1:]
        return sum(write.ended <= max(starts, default=0) for write in self.missing)

    def lost_before_command(self, command, name):
        typed = [x for x in self.lab.scenario().actions if (x.do, x.a) == ("cli", name)]
        times = [x.at for x in typed if x.options["command"].upper().split()[:1] == [command]]
        return sum(write.ended <= max(times, default=0) for write in self.missing)

    @property
    def last_errors(self):
        """The error of each client's last finished write; "" if it succeeded."""
        finished = ([x for x in each.writes if x.ended is not None] for each in self.lab.writers)
        return [writes[-1].error for writes in finished if writes]

    # -- Sentinel --------------------------------------------------------------------------------

    @cached_property
    def sentinels(self):
        return [each for each in self.now.sentinels if each.up]

    @property
    def unmonitoring(self):
        return [each.name for each in self.now.sentinels if each.unmonitored]

    @property
    def groups(self):
        """The state of each master with its replicas and Sentinels."""
        return (
            [each.group for each in self.now.shards] if hasattr(self.now, "holders") else [self.now]
        )

    def group_of(self, master):
        return next(each for each in self.groups if each.master_name == master)

    def peers(self, name):
        return [each for each in self.sentinels if not self.is_cut(name, each.name)]

    def witnesses(self, name):
        master = self.now.master_name
        return [
            each
            for each in self.peers(name)
            if each.s_down or self.is_out(master) or self.is_cut(each.name, master)
        ]

    @property
    def can_agree(self):
        return any(len(self.witnesses(each.name)) >= each.quorum for each in self.sentinels)

    # -- Cluster ---------------------------------------------------------------------------------

    @cached_property
    def members(self):
        """Each answering node's own line of CLUSTER NODES, by name."""
        return {each.node.name: each.myself for each in self.now.members if each.myself}

    @property
    def owners(self):
        return {owner for _, _, owner in self.now.slot_ranges()}

    @property
    def slots_resharded(self):
        """How many slots of the running resharding its target claims, or claimed when it died."""
        job = self.lab.resharding
        if self.is_out(job.target) or not self.is_master(job.target):
            return job.moved
        owned = self.now.claims().get(job.target, 0)
        return sum(owned >> slot & 1 for slot in job.slots)

    @property
    def stale_slots(self):
        """The number of slots for which the first client has another owner than the cluster."""
        known = self.lab.writers[0].slot_map
        return sum(
            known.get(slot, owner) != owner
            for first, last, owner in self.now.slot_ranges()
            for slot in range(first, last + 1)
        )

    def replicas_of(self, master):
        return [name for name, own in self.members.items() if own.master == master]

    def flagged(self, name, flag):
        views = {x.node.name: x.sights.get(name) for x in self.now.members}
        return [by for by, view in views.items() if view and flag in view.flags]

    # -- caches ----------------------------------------------------------------------------------

    @property
    def app(self):
        return self.watch.app

    @property
    def database(self):
        return self.app.database

    @cached_property
    def recent(self):
        """The requests and queries of the last second."""
        return self.app.report(self.lab.now - 1, self.lab.now)

    @property
    def trace(self):
        """The keys that the test gave to a cache-size view."""
        return self.view.given_keys

    # -- the gossip model ------------------------------------------------------------------------

    def is_silent(self, name):
        return self.view.names.index(name) in self.view.bus.silent
