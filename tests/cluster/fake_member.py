"""One member of a cluster with a mock host and mock links, at a time that the test sets.

The masters `a`, `b` and `c` share the slots, `d` and `e` replicate `a`, and `f` is a master without
slots. The node timeout is one second.
"""

from random import Random
from types import SimpleNamespace
from unittest.mock import Mock

from redislab.cluster import receive, slots
from redislab.cluster.host import ClusterHost
from redislab.cluster.links import Links
from redislab.cluster.membership import Membership
from redislab.cluster.model import Cluster, Member, attach
from redislab.server.configuration.config import Config
from redislab.wire.bus import Flag, Header, Message

NOW_MS = 1_000_000_000
TIMEOUT_MS = 1000
SHARES = {"a": (0, 5460), "b": (5461, 10922), "c": (10923, 16383)}


class FakeMembership(Membership):
    """The view of the member `me`. Each member is an attribute, named by its letter."""

    def __init__(self, me="a", **config):
        self.now, self.sent = NOW_MS, []
        members = {letter: self._member(letter, me) for letter in "abcdef"}
        vars(self).update(members)
        cluster = Cluster(members[me], {each.name: each for each in members.values()})
        cluster.current_epoch, cluster.size, cluster.is_ok = 3, 3, True
        for epoch, (letter, (first, last)) in enumerate(SHARES.items(), 1):
            members[letter].config_epoch = epoch
            slots.assign(cluster, members[letter], (1 << last + 1) - (1 << first))
        attach(self.d, self.a)
        attach(self.e, self.a)
        super().__init__(self._host(config), cluster)
        self.links = Links(self)
        self.links.send = lambda link, message: self.sent.append((link.member, message))
        self.links.connect = Mock()

    def deliver(self, sender, kind, header=None, **body):
        """Receive a message on the link to `sender`, which describes itself as we know it."""
        shard = sender.master or sender
        master = sender.master.name if sender.master else ""
        known = Header(
            *(sender.name, sender.flags, master, shard.slots, self.cluster.current_epoch),
            *(shard.config_epoch, sender.offset, sender.host, sender.port, sender.bus_port),
        )
        receive.receive(self, sender.link, Message(kind, known._replace(**header or {}), **body))

    def receivers(self, kind):
        """Return the letters of the members that were sent a message of this kind."""
        return "".join(member.name[0] for member, message in self.sent if message.kind == kind)

    def _member(self, letter, me):
        role = Flag.REPLICA if letter in "de" else Flag.MASTER
        member = Member(letter * 40, role, 0, "10.0.0.1", 7000 + ord(letter), 17000 + ord(letter))
        member.pong_received = member.data_received = NOW_MS
        if letter == me:
            member.flags |= Flag.MYSELF
        else:
            idle = {"is_inbound": False, "transport": None, "dialing": None, "unsent_bytes": 0}
            member.link = _Link(member=member, created=NOW_MS, **idle)
        return member

    def _host(self, settings):
        config = Config()
        vars(config).update(cluster_node_timeout=TIMEOUT_MS, **settings)
        host = Mock(ClusterHost, config=config, random=Random(1), log=Mock(), loop=Mock())
        host.asleep = host.is_busy = False
        host.now_ms = lambda: self.now
        host.stream_offset.return_value = 100
        host.master_silence_ms.return_value = host.count_keys.return_value = 0
        return host


class _Link(SimpleNamespace):
    __hash__ = object.__hash__
