"""Specs of the Redis 7.0 pub/sub, transaction and scripting commands.

The notation is described in `redislab/server/command_specs/loader.py`.
"""

# (command group, spec text) pairs, which `loader.load` parses into command specs.
TABLES = (
    (
        "pubsub",
        """
psubscribe -2 pubsub noscript loading stale
  Subscribe to channels by glob pattern.
  since 2.0.0, O(N), N = this client's patterns
  args pattern{pattern:pattern}...

publish 3 pubsub loading stale fast
  Send a message to a channel.
  since 2.0.0, O(N+M), N = subscribers of the channel, M = patterns across all clients
  args channel message

pubsub -2
  Parent command for the PUBSUB subcommands.
  since 2.8.0, Varies by subcommand

pubsub|channels -2 pubsub loading stale
  List channels that have subscribers.
  since 2.8.0, O(N), N = active channels
  args [pattern:pattern]

pubsub|help 2 loading stale
  Show usage for the PUBSUB subcommands.
  since 6.2.0, O(1)

pubsub|numpat 2 pubsub loading stale
  Count the distinct patterns that have subscribers.
  since 2.8.0, O(1)

pubsub|numsub -2 pubsub loading stale
  Count the subscribers of channels.
  since 2.8.0, O(N), N = channels requested
  args [channel]...

pubsub|shardchannels -2 pubsub loading stale
  List shard channels that have subscribers.
  since 7.0.0, O(N), N = active shard channels
  args [pattern:pattern]

pubsub|shardnumsub -2 pubsub loading stale
  Count the subscribers of shard channels.
  since 7.0.0, O(N), N = shard channels requested
  args [shardchannel]...

punsubscribe -1 pubsub noscript loading stale
  Unsubscribe from some or all patterns.
  since 2.0.0, O(N+M), N = this client's patterns, M = patterns across all clients
  args [pattern:pattern]...

spublish 3 pubsub loading stale fast 1:not_key
  Send a message to a shard channel.
  since 7.0.0, O(N), N = subscribers of the shard channel
  args shardchannel message

ssubscribe -2 pubsub noscript loading stale 1..-1:not_key
  Subscribe to one or more shard channels.
  since 7.0.0, O(N), N = shard channels given
  args shardchannel...

subscribe -2 pubsub noscript loading stale
  Subscribe to one or more channels.
  since 2.0.0, O(N), N = channels given
  args channel...

sunsubscribe -1 pubsub noscript loading stale 1..-1:not_key
  Unsubscribe from some or all shard channels.
  since 7.0.0, O(N), N = subscribers of the shard channel
  args [shardchannel]...

unsubscribe -1 pubsub noscript loading stale
  Unsubscribe from some or all channels.
  since 2.0.0, O(N), N = subscribers of the channel
  args [channel]...
""",
    ),
    (
        "transactions",
        """
discard 1 noscript loading stale fast allow_busy @transaction
  Drop the queued commands of a transaction.
  since 2.0.0, O(N), N = queued commands

exec 1 noscript loading stale skip_slowlog @transaction
  Run the queued commands of a transaction.
  since 1.2.0, The total cost of the queued commands

multi 1 noscript loading stale fast allow_busy @transaction
  Begin a transaction: queue commands until EXEC.
  since 1.2.0, O(1)

unwatch 1 noscript loading stale fast allow_busy @transaction
  Stop watching all keys.
  since 2.2.0, O(1)

watch -2 noscript loading stale fast allow_busy @transaction 1..-1:RO
  Watch keys so that EXEC aborts if any of them changes.
  since 2.2.0, O(1) per key
  args key#0...
""",
    ),
    (
        "scripting",
        """
eval -3 noscript stale skip_monitor no_mandatory_keys movablekeys @scripting 2#:RW,access,update
  Run a Lua script.
  since 2.6.0, Varies with the script
  args script numkeys:int [key#0]... [arg]...
  note 0 What a script does with its keys is unknown: taken as RW, update.

eval_ro -3 readonly noscript stale skip_monitor no_mandatory_keys movablekeys @scripting
    2#:RO,access
  Run a read-only Lua script.
  since 7.0.0, Varies with the script
  args script numkeys:int [key#0]... [arg]...
  note 0 What a script does with its keys is unknown: taken as RO, access.

evalsha -3 noscript stale skip_monitor no_mandatory_keys movablekeys @scripting
    2#:RW,access,update
  Run a cached Lua script by its SHA1.
  since 2.6.0, Varies with the script
  args sha1 numkeys:int [key#0]... [arg]...

evalsha_ro -3 readonly noscript stale skip_monitor no_mandatory_keys movablekeys @scripting
    2#:RO,access
  Run a cached, read-only Lua script by its SHA1.
  since 7.0.0, Varies with the script
  args sha1 numkeys:int [key#0]... [arg]...

fcall -3 noscript stale skip_monitor no_mandatory_keys movablekeys @scripting 2#:RW,access,update
  Call a function from a loaded library.
  since 7.0.0, Varies with the function
  args function numkeys:int [key#0]... [arg]...
  note 0 What a function does with its keys is unknown: taken as RW, update.

fcall_ro -3 readonly noscript stale skip_monitor no_mandatory_keys movablekeys @scripting
    2#:RO,access
  Call a read-only function.
  since 7.0.0, Varies with the function
  args function numkeys:int [key#0]... [arg]...
  note 0 What a function does with its keys is unknown: taken as RO, access.

function -2
  Parent command for the FUNCTION subcommands.
  since 7.0.0, Varies by subcommand

function|delete 3 write noscript @scripting
  Remove a library and all its functions.
  since 7.0.0, O(1)
  args library-name
  tips request_policy:all_shards response_policy:all_succeeded

function|dump 2 noscript @scripting
  Serialize all libraries.
  since 7.0.0, O(N), N = functions

function|flush -2 write noscript @scripting
  Remove all libraries.
  since 7.0.0, O(N), N = functions removed
  args [async<ASYNC | SYNC>]
  tips request_policy:all_shards response_policy:all_succeeded

function|help 2 loading stale @scripting
  Show usage for the FUNCTION subcommands.
  since 7.0.0, O(1)

function|kill 2 noscript allow_busy @scripting
  Stop the function that is running.
  since 7.0.0, O(1)
  tips request_policy:all_shards response_policy:one_succeeded

function|list -2 noscript @scripting
  Describe the loaded libraries.
  since 7.0.0, O(N), N = functions
  args [LIBRARYNAME=library-name-pattern] [WITHCODE]
  tips nondeterministic_output_order

function|load -3 write denyoom noscript @scripting
  Load a library from source code.
  since 7.0.0, O(1), excluding compilation
  args [REPLACE] function-code
  tips request_policy:all_shards response_policy:all_succeeded

function|restore -3 write denyoom noscript @scripting
  Load libraries from a serialized payload.
  since 7.0.0, O(N), N = functions in the payload
  args serialized-value [policy<FLUSH | APPEND | REPLACE>]
  tips request_policy:all_shards response_policy:all_succeeded

function|stats 2 noscript allow_busy @scripting
  Describe the running function and the engines.
  since 7.0.0, O(1)
  tips nondeterministic_output request_policy:all_shards response_policy:special

script -2
  Parent command for the SCRIPT subcommands.
  since 2.6.0, Varies by subcommand

script|debug 3 noscript @scripting
  Set the Lua debugger mode for this connection.
  since 3.2.0, O(1)
  args mode<YES | SYNC | NO>

script|exists -3 noscript @scripting
  Check which of the given SHA1 digests are in the script cache.
  since 2.6.0, O(N), N = scripts requested
  args sha1...
  tips request_policy:all_shards response_policy:agg_logical_and

script|flush -2 noscript @scripting
  Empty the script cache.
  since 2.6.0, O(N), N = cached scripts
  args [async@6.2.0<ASYNC | SYNC>]
  tips request_policy:all_nodes response_policy:all_succeeded
  6.2.0 `ASYNC` and `SYNC`.

script|help 2 loading stale @scripting
  Show usage for the SCRIPT subcommands.
  since 5.0.0, O(1)

script|kill 2 noscript allow_busy @scripting
  Stop the script that is running.
  since 2.6.0, O(1)
  tips request_policy:all_shards response_policy:one_succeeded

script|load 3 noscript stale @scripting
  Cache a script and return its SHA1.
  since 2.6.0, O(N), N = script length
  args script
  tips request_policy:all_nodes response_policy:all_succeeded
""",
    ),
)
