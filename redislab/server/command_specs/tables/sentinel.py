"""Specs of the Redis 7.0 Sentinel commands, and the names of those shared with servers.

The notation is described in `redislab/server/command_specs/loader.py`.
"""

# The server commands that a Sentinel also has, including all their subcommands.
SHARED_COMMANDS = (
    "acl",
    "auth",
    "client",
    "command",
    "hello",
    "info",
    "ping",
    "psubscribe",
    "publish",
    "punsubscribe",
    "role",
    "shutdown",
    "subscribe",
    "unsubscribe",
)

# (command group, spec text) pairs, which `loader.load` parses into command specs.
TABLES = (
    (
        "sentinel",
        """
sentinel -2 admin
  Parent command for the SENTINEL subcommands.
  since 2.8.4, Varies by subcommand

sentinel|ckquorum 3 admin
  Check whether enough Sentinels are reachable to authorize a failover.
  since 2.8.4
  args master-name

sentinel|config -3 admin
  Get or set global Sentinel parameters.
  since 6.2.0, O(1)
  args set_or_get<SET=set_param_value{parameter value}... | GET=parameter...>

sentinel|debug -2 admin
  Get or set Sentinel's internal timing parameters.
  since 7.0.0, O(N), N = parameters
  args parameter_value{parameter value}...

sentinel|failover 3 admin
  Force a failover without agreement from other Sentinels.
  since 2.8.4
  args master-name

sentinel|flushconfig 2 admin
  Write the configuration file.
  since 2.8.4, O(1)

sentinel|get-master-addr-by-name 3 admin
  Return the address of a master.
  since 2.8.4, O(1)
  args master-name

sentinel|help 2 loading stale
  Show usage for the SENTINEL subcommands.
  since 6.2.0, O(1)

sentinel|info-cache -3 admin
  Return the most recent INFO replies from masters and their replicas.
  since 3.2.0, O(N), N = instances
  args nodename...

sentinel|is-master-down-by-addr 6 admin
  Report whether a master is subjectively down, and vote if requested.
  since 2.8.4, O(1)
  args ip port:int current-epoch:int runid

sentinel|master 3 admin
  Describe a master.
  since 2.8.4, O(1)
  args master-name

sentinel|masters 2 admin
  Describe all monitored masters.
  since 2.8.4, O(N), N = masters

sentinel|monitor 6 admin
  Add a master to monitor.
  since 2.8.4, O(1)
  args name ip port:int quorum:int

sentinel|myid 2 admin
  Return this Sentinel's ID.
  since 6.2.0, O(1)

sentinel|pending-scripts 2 admin
  List running and queued scripts.
  since 2.8.4

sentinel|remove 3 admin
  Remove a master from monitoring.
  since 2.8.4, O(1)
  args master-name

sentinel|replicas 3 admin
  Describe the replicas of a master.
  since 5.0.0, O(N), N = replicas
  args master-name

sentinel|reset 3 admin
  Clear the state, replicas and Sentinels recorded for matching masters.
  since 2.8.4, O(N), N = masters
  args pattern:pattern

sentinel|sentinels 3 admin
  Describe the other Sentinels that monitor a master.
  since 2.8.4, O(N), N = Sentinels
  args master-name

sentinel|set -5 admin
  Change the monitoring settings for a master.
  since 2.8.4, O(1)
  args master-name option_value{option value}...

sentinel|simulate-failure -3 admin
  Crash this Sentinel partway through the next failover, for testing.
  since 3.2.0
  args [mode<crash-after-election:pure-token | crash-after-promotion:pure-token
    | help:pure-token>]...

sentinel|slaves 3 admin
  Deprecated alias of SENTINEL REPLICAS.
  since 2.8.0, O(N), N = replicas
  args master-name
  gone 5.0.0 `SENTINEL REPLICAS`
""",
    ),
)
