"""Select the replica to promote in a failover: filter the eligible ones, then rank them.

Pure functions over the state. Follows `sentinelSelectSlave` and `compareSlavesForPromotion` in
`src/sentinel.c` of Redis 7.0.
"""

from redislab.sentinel.model import Master, Replica
from redislab.sentinel.timing import Timing


def select_replica(master: Master, now: int, timing: Timing) -> Replica | None:
    """Return the replica to promote, or None if none is eligible."""
    fit = [each for each in master.replicas.values() if not ineligibility_reason(each, now, timing)]
    return min(fit, key=rank, default=None)


def rank(replica: Replica) -> tuple[int, int, bool, str]:
    """Return the sort key for promotion; the best replica sorts first.

    The order is lowest priority value, then highest replication offset, then smallest run ID. A
    replica with an unknown run ID sorts after the others.
    """
    return replica.priority, -replica.offset, not replica.run_id, replica.run_id.lower()


def ineligibility_reason(replica: Replica, now: int, timing: Timing) -> str:
    """Return why a replica cannot be promoted, or an empty string if it can.

    Its master link may have been down for as long as the master has been SDOWN, plus ten times
    `down-after-milliseconds`.
    """
    master = replica.master
    max_link_down = master.down_after * 10
    # The replicas of a master that is down are asked for INFO every second.
    max_info_age = timing.info_period * 3
    if master.s_down:
        max_link_down += now - master.s_down_since
        max_info_age = timing.ping_period * 5
    if replica.s_down:
        return "it is down"
    if replica.link.is_disconnected:
        return "it is disconnected"
    if now - replica.link.last_available > timing.ping_period * 5:
        return "it has not replied to PING recently"
    if replica.priority == 0:
        return "its priority is 0"
    if now - replica.info_time > max_info_age:
        return "its last INFO reply is too old"
    if replica.master_link_down > max_link_down:
        return "its master link was down for too long"
    return ""
