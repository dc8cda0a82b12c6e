"""Sentinel's intervals, timeouts and defaults. All times are in milliseconds.

`Timing` holds the values that `SENTINEL DEBUG` can change at runtime, so each Sentinel has its own
instance. The module constants are the defaults for masters and replicas, two fixed limits, and the
name of the hello channel. The values are those at the top of `src/sentinel.c` of Redis 7.0.
"""

from dataclasses import dataclass

DEFAULT_DOWN_AFTER = 30_000
DEFAULT_FAILOVER_TIMEOUT = 180_000
DEFAULT_PARALLEL_SYNCS = 1
DEFAULT_REPLICA_PRIORITY = 100
# The most commands that may await a reply from one instance; no more periodic ones are sent.
PENDING_COMMANDS_MAX = 100
# The maximum random delay that keeps Sentinels from starting elections at the same moment.
DESYNC_MAX = 1_000
HELLO_CHANNEL = b"__sentinel__:hello"


@dataclass(slots=True)
class Timing:
    """The timing of one Sentinel; the fields are the `SENTINEL DEBUG` names with underscores."""

    info_period: int = 10_000
    ping_period: int = 1_000
    ask_period: int = 1_000
    publish_period: int = 2_000
    default_down_after: int = DEFAULT_DOWN_AFTER
    default_failover_timeout: int = DEFAULT_FAILOVER_TIMEOUT
    tilt_trigger: int = 2_000
    tilt_period: int = 30_000
    slave_reconf_timeout: int = 10_000
    min_link_reconnect_period: int = 15_000
    election_timeout: int = 10_000
    script_max_runtime: int = 60_000
    script_retry_delay: int = 30_000
