"""Specs of the Redis 7.0 connection commands.

The notation is described in `redislab/server/command_specs/loader.py`.
"""

# (command group, spec text) pairs, which `loader.load` parses into command specs.
TABLES = (
    (
        "connection",
        """
auth -2 noscript loading stale fast no_auth allow_busy @connection
  Authenticate with a password and an optional username.
  since 1.0.0, O(N), N = the user's passwords
  args [username@6.0.0] password
  6.0.0 User names.

client -2
  Parent command for the CLIENT subcommands.
  since 2.4.0, Varies by subcommand

client|caching 3 noscript loading stale @connection
  Turn key tracking on or off for the next command.
  since 6.0.0, O(1)
  args mode<YES | NO>

client|getname 2 noscript loading stale @connection
  Return the name of this connection.
  since 2.6.9, O(1)

client|getredir 2 noscript loading stale @connection
  Return the ID of the client that receives this connection's invalidations.
  since 6.0.0, O(1)

client|help 2 loading stale @connection
  Show usage for the CLIENT subcommands.
  since 5.0.0, O(1)

client|id 2 noscript loading stale @connection
  Return the ID of this connection.
  since 5.0.0, O(1)

client|info 2 noscript loading stale @connection
  Describe this connection in one line.
  since 6.2.0, O(1)
  tips nondeterministic_output

client|kill -3 admin noscript loading stale @connection
  Close connections by address or by filter.
  since 2.4.0, O(N), N = connections
  args filter<"ip:port"!2.8.12 | new-format<[ID=client-id:int@2.8.12] |
    [TYPE=normal_master_slave_pubsub@2.8.12<NORMAL | MASTER@3.2.0 | SLAVE | REPLICA@5.0.0 |
    PUBSUB>] | [USER=username] | [ADDR="ip:port"] | [LADDR="ip:port"@6.2.0] |
    [SKIPME="yes/no"]>...>
  2.8.12 Filters.
  2.8.12 `ID`.
  3.2.0 `TYPE master`.
  5.0.0 `TYPE replica`, with `slave` still understood.
  6.2.0 `LADDR`.

client|list -2 admin noscript loading stale @connection
  Describe the open connections, one line each.
  since 2.4.0, O(N), N = connections
  args [TYPE=normal_master_replica_pubsub@5.0.0<NORMAL | MASTER | REPLICA | PUBSUB>]
    [ID=id@6.2.0{client-id:int...}]
  tips nondeterministic_output
  2.8.12 The field `id`.
  5.0.0 `TYPE`.
  6.0.0 The field `user`.
  6.2.0 `ID`; the fields `argv-mem`, `tot-mem`, `laddr`, `redir`.
  7.0.0 The fields `resp`, `multi-mem`, `rbs`, `rbp`.
  7.0.3 The field `ssub`.

client|no-evict 3 admin noscript loading stale @connection
  Exempt this connection from client eviction.
  since 7.0.0, O(1)
  args enabled<ON | OFF>

client|pause -3 admin noscript loading stale @connection
  Suspend all client commands, or only writes, until a timeout.
  since 2.9.50, O(1)
  args timeout:int [mode@6.2.0<WRITE | ALL>]
  6.2.0 Modes `WRITE` and `ALL`.

client|reply 3 noscript loading stale @connection
  Turn replies to this connection on or off.
  since 3.2.0, O(1)
  args on_off_skip<ON | OFF | SKIP>

client|setname 3 noscript loading stale @connection
  Assign a name to this connection.
  since 2.6.9, O(1)
  args connection-name

client|tracking -3 noscript loading stale @connection
  Turn invalidation messages for client-side caching on or off.
  since 6.0.0, O(1); some options cost more
  args status<ON | OFF> [REDIRECT=client-id:int] [PREFIX=prefix]...+ [BCAST] [OPTIN] [OPTOUT]
    [NOLOOP]

client|trackinginfo 2 noscript loading stale @connection
  Show this connection's key tracking settings.
  since 6.2.0, O(1)

client|unblock -3 admin noscript loading stale @connection
  Unblock a client that is waiting in a blocking command.
  since 5.0.0, O(log(N)), N = connections
  args client-id:int [timeout_error<TIMEOUT | ERROR>]

client|unpause 2 admin noscript loading stale @connection
  Resume clients suspended by CLIENT PAUSE.
  since 6.2.0, O(N), N = paused clients

echo 2 loading stale fast @connection
  Reply with the given message.
  since 1.0.0, O(1)
  args message

hello -1 noscript loading stale fast no_auth allow_busy @connection
  Negotiate the protocol version, optionally authenticating and naming the client.
  since 6.0.0, O(1)
  args [arguments{protover:int [AUTH=username_password{username password}] [SETNAME=clientname]}]
  6.2.0 Without a version, only the report.

ping -1 fast @connection
  Reply with PONG, or with the given message.
  since 1.0.0, O(1)
  args [message]
  tips request_policy:all_shards response_policy:all_succeeded

quit -1 noscript loading stale fast no_auth allow_busy @connection
  Reply with OK and close the connection.
  since 1.0.0, O(1)

reset 1 noscript loading stale fast no_auth allow_busy @connection
  Restore the connection to its initial state.
  since 6.2.0, O(1)

select 2 loading stale fast @connection
  Switch this connection to another database.
  since 1.0.0, O(1)
  args index:int
""",
    ),
)
