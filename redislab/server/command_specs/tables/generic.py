"""Specs of the Redis 7.0 generic key commands.

The notation is described in `redislab/server/command_specs/loader.py`.
"""

# (command group, spec text) pairs, which `loader.load` parses into command specs.
TABLES = (
    (
        "generic",
        """
copy -3 write denyoom @keyspace 1:RO,access 2:OW,update
  Copy a value to another key.
  since 6.2.0, O(1) for a string, otherwise O(N), N = elements
  args source#0 destination#1 [DB=destination-db:int] [REPLACE]

del -2 write @keyspace 1..-1:RM,delete
  Delete one or more keys.
  since 1.0.0, O(N), N = keys removed; plus O(M) for each key with M elements
  args key#0...
  tips request_policy:multi_shard response_policy:agg_sum

dump 2 readonly @keyspace 1:RO,access
  Serialize the value of a key.
  since 2.6.0, O(1) for the key and O(N*M) for the value, N = elements, M = average element size
  args key#0
  tips nondeterministic_output

exists -2 readonly fast @keyspace 1..-1:RO
  Count how many of the keys exist.
  since 1.0.0, O(N), N = keys requested
  args key#0...
  tips request_policy:multi_shard response_policy:agg_sum
  3.0.3 Several keys.

expire -3 write fast @keyspace 1:RW,update
  Set a key's TTL in seconds.
  since 1.0.0, O(1)
  args key#0 seconds:int [condition@7.0.0<NX | XX | GT | LT>]
  7.0.0 `NX`, `XX`, `GT` and `LT`.

expireat -3 write fast @keyspace 1:RW,update
  Expire a key at a Unix timestamp given in seconds.
  since 1.2.0, O(1)
  args key#0 unix-time-seconds:unix-time [condition@7.0.0<NX | XX | GT | LT>]
  7.0.0 `NX`, `XX`, `GT` and `LT`.

expiretime 2 readonly fast @keyspace 1:RO,access
  Return a key's expiration time as a Unix timestamp in seconds.
  since 7.0.0, O(1)
  args key#0

keys 2 readonly @keyspace @dangerous
  List the keys that match a pattern.
  since 1.0.0, O(N), N = keys in the database
  args pattern:pattern
  tips request_policy:all_shards nondeterministic_output_order

migrate -6 write movablekeys @keyspace @dangerous 3:RW,access,delete
    KEYS@-2..-1:RW,access,delete,incomplete
  Move keys to another server atomically.
  since 2.6.0, DUMP and DEL on the source, RESTORE on the target, plus O(N) for the transfer
  args host port:int key_or_empty_string<key#0 | ''/empty_string> destination-db:int timeout:int
    [COPY@3.0.0] [REPLACE@3.0.0] [authentication<[AUTH=password@4.0.7] |
    [AUTH2=username_password@6.0.0{username password}]>] [KEYS=key#1@3.0.6]...
  tips nondeterministic_output
  3.0.0 `COPY` and `REPLACE`.
  3.0.6 `KEYS`.
  4.0.7 `AUTH`.
  6.0.0 `AUTH2`.

move 3 write fast @keyspace 1:RW,access,update
  Move a key to a different database on this server.
  since 1.0.0, O(1)
  args key#0 db:int

object -2
  Parent command for the OBJECT subcommands.
  since 2.2.3, Varies by subcommand

object|encoding 3 readonly @keyspace 2:RO
  Return a value's internal encoding.
  since 2.2.3, O(1)
  args key#0
  tips nondeterministic_output

object|freq 3 readonly @keyspace 2:RO
  Return a key's access counter under an LFU policy.
  since 4.0.0, O(1)
  args key#0
  tips nondeterministic_output

object|help 2 loading stale @keyspace
  Show usage for the OBJECT subcommands.
  since 6.2.0, O(1)

object|idletime 3 readonly @keyspace 2:RO
  Return the seconds since a key was last used.
  since 2.2.3, O(1)
  args key#0
  tips nondeterministic_output

object|refcount 3 readonly @keyspace 2:RO
  Return a value's reference count.
  since 2.2.3, O(1)
  args key#0
  tips nondeterministic_output

persist 2 write fast @keyspace 1:RW,update
  Clear a key's TTL so that it never expires.
  since 2.2.0, O(1)
  args key#0

pexpire -3 write fast @keyspace 1:RW,update
  Set a key's TTL in milliseconds.
  since 2.6.0, O(1)
  args key#0 milliseconds:int [condition@7.0.0<NX | XX | GT | LT>]
  7.0.0 `NX`, `XX`, `GT` and `LT`.

pexpireat -3 write fast @keyspace 1:RW,update
  Expire a key at a Unix timestamp given in milliseconds.
  since 2.6.0, O(1)
  args key#0 unix-time-milliseconds:unix-time [condition@7.0.0<NX | XX | GT | LT>]
  7.0.0 `NX`, `XX`, `GT` and `LT`.

pexpiretime 2 readonly fast @keyspace 1:RO,access
  Return a key's expiration time as a Unix timestamp in milliseconds.
  since 7.0.0, O(1)
  args key#0

pttl 2 readonly fast @keyspace 1:RO,access
  Return a key's remaining TTL in milliseconds.
  since 2.6.0, O(1)
  args key#0
  tips nondeterministic_output
  2.8.0 -2 for a key that does not exist.

randomkey 1 readonly @keyspace
  Return the name of a randomly chosen key.
  since 1.0.0, O(1)
  tips request_policy:all_shards nondeterministic_output

rename 3 write @keyspace 1:RW,access,delete 2:OW,update
  Rename a key, overwriting any key with the new name.
  since 1.0.0, O(1)
  args key#0 newkey#1

renamenx 3 write fast @keyspace 1:RW,access,delete 2:OW,insert
  Rename a key unless the new name is taken.
  since 1.0.0, O(1)
  args key#0 newkey#1
  3.2.0 No error for a key renamed to itself.

restore -4 write denyoom @keyspace @dangerous 1:OW,update
  Create a key from a DUMP payload.
  since 2.6.0, O(1) for the key and O(N*M) for the value, N = elements, M = average element size;
    O(N*M*log(N)) for sorted sets
  args key#0 ttl:int serialized-value [REPLACE@3.0.0] [ABSTTL@5.0.0] [IDLETIME=seconds:int@5.0.0]
    [FREQ=frequency:int@5.0.0]
  3.0.0 `REPLACE`.
  5.0.0 `ABSTTL`.
  5.0.0 `IDLETIME` and `FREQ`.

scan -2 readonly @keyspace
  Iterate over keys with a cursor.
  since 2.8.0, O(1) per call, O(N) for a full iteration, N = keys
  args cursor:int [MATCH=pattern:pattern] [COUNT=count:int] [TYPE=type@6.0.0]
  tips nondeterministic_output request_policy:special
  6.0.0 `TYPE`.

sort -2 write denyoom movablekeys @set @sortedset @list @dangerous 1:RO,access ?:RO,access
    ?:OW,update
  Sort a list, set or sorted set, optionally storing the result.
  since 1.0.0, O(N+M*log(M)), N = elements, M = elements returned; O(N) without sorting
  args key#0 [BY=pattern:pattern#1] [LIMIT=offset_count{offset:int count:int}]
    [GET=pattern:pattern#1]...+ [order<ASC | DESC>] [ALPHA/sorting] [STORE=destination#2]
  note 1 The keys of BY and GET come out of the sorted elements.
  note 2 STORE can stand anywhere.

sort_ro -2 readonly movablekeys @set @sortedset @list @dangerous 1:RO,access ?:RO,access
  Sort a list, set or sorted set (read-only, no STORE).
  since 7.0.0, O(N+M*log(M)), N = elements, M = elements returned; O(N) without sorting
  args key#0 [BY=pattern:pattern#1] [LIMIT=offset_count{offset:int count:int}]
    [GET=pattern:pattern#1]...+ [order<ASC | DESC>] [ALPHA/sorting]
  note 1 The keys of BY and GET come out of the sorted elements.

touch -2 readonly fast @keyspace 1..-1:RO
  Update the access time of keys and count those that exist.
  since 3.2.1, O(N), N = keys touched
  args key#0...
  tips request_policy:multi_shard response_policy:agg_sum

ttl 2 readonly fast @keyspace 1:RO,access
  Return a key's remaining TTL in seconds.
  since 1.0.0, O(1)
  args key#0
  tips nondeterministic_output
  2.8.0 -2 for a key that does not exist.

type 2 readonly fast @keyspace 1:RO
  Return the type of the value at a key.
  since 1.0.0, O(1)
  args key#0

unlink -2 write fast @keyspace 1..-1:RM,delete
  Remove keys and free their memory in the background.
  since 4.0.0, O(1) per key, plus O(N) in a background thread, N = allocations to free
  args key#0...
  tips request_policy:multi_shard response_policy:agg_sum

wait 3 noscript @connection
  Block until enough replicas acknowledge this connection's writes.
  since 3.0.0, O(1)
  args numreplicas:int timeout:int
  tips request_policy:all_shards response_policy:agg_min
""",
    ),
)
