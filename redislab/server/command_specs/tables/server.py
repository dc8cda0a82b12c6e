"""Specs of the Redis 7.0 server commands.

The notation is described in `redislab/server/command_specs/loader.py`.
"""

# (command group, spec text) pairs, which `loader.load` parses into command specs.
TABLES = (
    (
        "server",
        """
bgrewriteaof 1 admin noscript no_async_loading
  Compact the append-only file in the background.
  since 1.0.0, O(1)

bgsave -1 admin noscript no_async_loading
  Write an RDB snapshot in the background.
  since 1.0.0, O(1)
  args [SCHEDULE@3.2.2]
  3.2.2 `SCHEDULE`.

dbsize 1 readonly fast @keyspace
  Count the keys in the current database.
  since 1.0.0, O(1)
  tips request_policy:all_shards response_policy:agg_sum

failover -1 admin noscript stale
  Hand over the master role to a replica without losing writes.
  since 6.2.0, O(1)
  args [TO=target{host port:int [FORCE]}] [ABORT] [TIMEOUT=milliseconds:int]

flushall -1 write @keyspace @dangerous
  Delete every key in every database.
  since 1.0.0, O(N), N = keys in all databases
  args [async<ASYNC@4.0.0 | SYNC@6.2.0>]
  tips request_policy:all_shards response_policy:all_succeeded
  4.0.0 `ASYNC`.
  6.2.0 `SYNC`.

flushdb -1 write @keyspace @dangerous
  Delete every key in the current database.
  since 1.0.0, O(N), N = keys in the database
  args [async<ASYNC@4.0.0 | SYNC@6.2.0>]
  tips request_policy:all_shards response_policy:all_succeeded
  4.0.0 `ASYNC`.
  6.2.0 `SYNC`.

info -1 loading stale @dangerous
  Report the state of the server, section by section.
  since 1.0.0, O(1)
  args [section]...
  tips nondeterministic_output request_policy:all_shards response_policy:special
  7.0.0 Several sections.

lastsave 1 loading stale fast @admin @dangerous
  Return the Unix time of the latest successful snapshot.
  since 1.0.0, O(1)
  tips nondeterministic_output

lolwut -1 readonly fast
  Draw a picture and show the version.
  since 5.0.0
  args [VERSION=version:int]

monitor 1 admin noscript loading stale
  Stream every command that the server handles.
  since 1.0.0

psync -3 admin noscript no_async_loading no_multi
  Request the replication stream from a master, starting at an offset.
  since 2.8.0
  args replicationid offset:int

replconf -1 admin noscript loading stale allow_busy
  Exchange replication settings and offsets between replica and master.
  since 3.0.0, O(1)
  system

replicaof 3 admin noscript stale no_async_loading
  Start replicating from a master, or stop and become a master.
  since 5.0.0, O(1)
  args args<host-port{host port:int} | no-one{NO ONE}>

restore-asking -4 write denyoom asking @keyspace @dangerous 1:OW,update
  RESTORE on a slot that is being imported.
  since 3.0.0, O(1) for the key and O(N*M) for the value, N = elements, M = average element size;
    O(N*M*log(N)) for sorted sets
  args key#0 ttl:int serialized-value [REPLACE@3.0.0] [ABSTTL@5.0.0] [IDLETIME=seconds:int@5.0.0]
    [FREQ=frequency:int@5.0.0]
  system
  3.0.0 `REPLACE`.
  5.0.0 `ABSTTL`.
  5.0.0 `IDLETIME` and `FREQ`.

role 1 noscript loading stale fast @admin @dangerous
  Return this server's replication role, offsets and peers.
  since 2.8.12, O(1)

save 1 admin noscript no_async_loading no_multi
  Write an RDB snapshot, blocking all clients until it is done.
  since 1.0.0, O(N), N = keys in all databases

shutdown -1 admin noscript loading stale no_multi allow_busy
  Stop the server, optionally saving a snapshot first.
  since 1.0.0, O(N) when saving, N = keys in all databases; otherwise O(1)
  args [nosave_save<NOSAVE | SAVE>] [NOW@7.0.0] [FORCE@7.0.0] [ABORT@7.0.0]
  7.0.0 `NOW`, `FORCE` and `ABORT`.

slaveof 3 admin noscript stale no_async_loading
  Deprecated alias of REPLICAOF.
  since 1.0.0, O(1)
  args args<host-port{host port:int} | no-one{NO ONE}>
  gone 5.0.0 `REPLICAOF`

swapdb 3 write fast @keyspace @dangerous
  Swap the contents of two databases.
  since 4.0.0, O(N), N = clients watching or blocked on keys in either database
  args index1:int index2:int

sync 1 admin noscript no_async_loading no_multi
  Request a full resynchronization from a master (superseded by PSYNC).
  since 1.0.0

time 1 loading stale fast
  Return the server's current Unix time.
  since 2.6.0, O(1)
  tips nondeterministic_output
""",
    ),
)
