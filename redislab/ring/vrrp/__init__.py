"""VRRP: several hosts share a virtual IP address that one of them holds, as with keepalived.

In reading order: `messages.py` defines the advertisement, the protocol's only message. `table.py`
is the state machine, and `router.py` runs it on an event loop. A router acts on the network through
its `Segment`.

Follows RFC 5798 (VRRP version 3), plus two extensions of keepalived 2.2: it health-checks the
service behind the address, and it answers an advertisement from a competing master.
"""

from redislab.ring.vrrp.messages import Advertisement
from redislab.ring.vrrp.router import Router, Segment, Settings
from redislab.ring.vrrp.table import TRANSITIONS, Event, State

__all__ = ["TRANSITIONS", "Advertisement", "Event", "Router", "Segment", "Settings", "State"]
