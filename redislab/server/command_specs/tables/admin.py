"""Specs of the Redis 7.0 administration commands: ACL, CONFIG, monitoring and modules.

The notation is described in `redislab/server/command_specs/loader.py`.
"""

# (command group, spec text) pairs, which `loader.load` parses into command specs.
TABLES = (
    (
        "server",
        """
acl -2
  Parent command for the ACL subcommands.
  since 6.0.0, Varies by subcommand

acl|cat -2 noscript loading stale
  List the ACL categories, or the commands in one category.
  since 6.0.0, O(1), since commands and categories are fixed
  args [categoryname]

acl|deluser -3 admin noscript loading stale
  Remove users and close their connections.
  since 6.0.0, O(1) amortized for a typical user
  args username...

acl|dryrun -4 admin noscript loading stale
  Check whether a user may run a command, without running it.
  since 7.0.0, O(1)
  args username command [arg]...

acl|genpass -2 noscript loading stale
  Generate a random password.
  since 6.0.0, O(1)
  args [bits:int]

acl|getuser 3 admin noscript loading stale
  Show a user's ACL rules.
  since 6.0.0, O(N), N = the user's rules
  args username
  6.2.0 Patterns of channels.
  7.0.0 Selectors; patterns as rules instead of lists.

acl|help 2 loading stale
  Show usage for the ACL subcommands.
  since 6.0.0, O(1)

acl|list 2 admin noscript loading stale
  List all users and their rules in ACL file syntax.
  since 6.0.0, O(N), N = users

acl|load 2 admin noscript loading stale
  Reload users from the ACL file.
  since 6.0.0, O(N), N = users

acl|log -2 admin noscript loading stale
  Show or clear the log of denied commands and failed logins.
  since 6.0.0, O(N), N = entries shown
  args [operation<count:int | RESET>]

acl|save 2 admin noscript loading stale
  Write the users to the ACL file.
  since 6.0.0, O(N), N = users

acl|setuser -3 admin noscript loading stale
  Create a user or update its rules.
  since 6.0.0, O(N), N = rules given
  args username [rule]...
  6.2.0 Patterns of channels.
  7.0.0 Selectors and key permissions.

acl|users 2 admin noscript loading stale
  List all usernames.
  since 6.0.0, O(N), N = users

acl|whoami 2 noscript loading stale
  Return the username this connection is authenticated as.
  since 6.0.0, O(1)

command -1 loading stale @connection
  Describe all commands that the server supports.
  since 2.8.13, O(N), N = total commands
  tips nondeterministic_output_order

command|count 2 loading stale @connection
  Count the commands.
  since 2.8.13, O(1)

command|docs -2 loading stale @connection
  Return command documentation: arguments, history and complexity.
  since 7.0.0, O(N), N = commands requested
  args [command-name]...
  tips nondeterministic_output_order

command|getkeys -4 loading stale @connection
  List the key arguments of a command line.
  since 2.8.13, O(N), N = arguments

command|getkeysandflags -4 loading stale @connection
  List the key arguments of a command line, with their access flags.
  since 7.0.0, O(N), N = arguments

command|help 2 loading stale @connection
  Show usage for the COMMAND subcommands.
  since 5.0.0, O(1)

command|info -2 loading stale @connection
  Describe commands: arity, flags, keys.
  since 2.8.13, O(N), N = commands requested
  args [command-name]...
  tips nondeterministic_output_order
  7.0.0 Without arguments, all commands.

command|list -2 loading stale @connection
  List command names.
  since 7.0.0, O(N), N = total commands
  args [FILTERBY=filterby<MODULE=module-name | ACLCAT=category | PATTERN=pattern:pattern>]
  tips nondeterministic_output_order

config -2
  Parent command for the CONFIG subcommands.
  since 2.0.0, Varies by subcommand

config|get -3 admin noscript loading stale
  Read configuration parameters.
  since 2.0.0, O(N), N = parameters given
  args parameter{parameter}...
  7.0.0 Several patterns.

config|help 2 loading stale
  Show usage for the CONFIG subcommands.
  since 5.0.0, O(1)

config|resetstat 2 admin noscript loading stale
  Zero the counters that INFO reports.
  since 2.0.0, O(1)

config|rewrite 2 admin noscript loading stale
  Write the current settings to the configuration file.
  since 2.8.0, O(1)

config|set -4 admin noscript loading stale
  Change configuration parameters at runtime.
  since 2.0.0, O(N), N = parameters given
  args parameter_value{parameter value}...
  tips request_policy:all_nodes response_policy:all_succeeded
  7.0.0 Several parameters.

debug -2 admin noscript loading stale
  Internal subcommands for testing and debugging the server.
  since 1.0.0, Varies by subcommand
  system

latency -2
  Parent command for the LATENCY subcommands.
  since 2.8.13, Varies by subcommand

latency|doctor 2 admin noscript loading stale
  Analyze recorded latency spikes and suggest fixes.
  since 2.8.13, O(1)
  tips nondeterministic_output request_policy:all_nodes response_policy:special

latency|graph 3 admin noscript loading stale
  Plot an event's latency samples as ASCII art.
  since 2.8.13, O(1)
  args event
  tips nondeterministic_output request_policy:all_nodes response_policy:special

latency|help 2 loading stale
  Show usage for the LATENCY subcommands.
  since 2.8.13, O(1)

latency|histogram -2 admin noscript loading stale
  Return the latency distribution of commands.
  since 7.0.0, O(N), N = commands reported
  args [command]...
  tips nondeterministic_output request_policy:all_nodes response_policy:special

latency|history 3 admin noscript loading stale
  Return the latency samples of an event.
  since 2.8.13, O(1)
  args event
  tips nondeterministic_output request_policy:all_nodes response_policy:special

latency|latest 2 admin noscript loading stale
  Return the newest latency sample of each event.
  since 2.8.13, O(1)
  tips nondeterministic_output request_policy:all_nodes response_policy:special

latency|reset -2 admin noscript loading stale
  Clear the latency samples of some or all events.
  since 2.8.13, O(1)
  args [event]...
  tips request_policy:all_nodes response_policy:all_succeeded

memory -2
  Parent command for the MEMORY subcommands.
  since 4.0.0, Varies by subcommand

memory|doctor 2
  Analyze memory usage and suggest fixes.
  since 4.0.0, O(1)
  tips nondeterministic_output request_policy:all_shards response_policy:special

memory|help 2 loading stale
  Show usage for the MEMORY subcommands.
  since 4.0.0, O(1)

memory|malloc-stats 2
  Show the allocator's own statistics.
  since 4.0.0, Grows with the memory in use and can be slow
  tips nondeterministic_output request_policy:all_shards response_policy:special

memory|purge 2
  Ask the allocator to return unused pages to the OS.
  since 4.0.0, Grows with the memory in use and can be slow
  tips request_policy:all_shards response_policy:all_succeeded

memory|stats 2
  Show a breakdown of memory usage.
  since 4.0.0, O(1)
  tips nondeterministic_output request_policy:all_shards response_policy:special

memory|usage -3 readonly 2:RO
  Estimate how many bytes a key and its value use.
  since 4.0.0, O(N), N = samples
  args key#0 [SAMPLES=count:int]

module -2
  Parent command for the MODULE subcommands.
  since 4.0.0, Varies by subcommand

module|help 2 loading stale
  Show usage for the MODULE subcommands.
  since 5.0.0, O(1)

module|list 2 admin noscript
  List the loaded modules.
  since 4.0.0, O(N), N = loaded modules
  tips nondeterministic_output_order

module|load -3 admin noscript no_async_loading
  Load a module from a shared library.
  since 4.0.0, O(1)
  args path [arg]...

module|loadex -3 admin noscript no_async_loading
  Load a module with settings and arguments.
  since 7.0.0, O(1)
  args path [CONFIG=configs{name value}]...+ [ARGS=args{arg}]...

module|unload 3 admin noscript no_async_loading
  Unload a module by name.
  since 4.0.0, O(1)
  args name

slowlog -2
  Parent command for the SLOWLOG subcommands.
  since 2.2.12, Varies by subcommand

slowlog|get -2 admin loading stale
  Return the newest entries of the slow log.
  since 2.2.12, O(N), N = entries returned
  args [count:int]
  tips request_policy:all_nodes nondeterministic_output
  4.0.0 The client's address and name.

slowlog|help 2 loading stale
  Show usage for the SLOWLOG subcommands.
  since 6.2.0, O(1)

slowlog|len 2 admin loading stale
  Count the entries of the slow log.
  since 2.2.12, O(1)
  tips request_policy:all_nodes response_policy:agg_sum nondeterministic_output

slowlog|reset 2 admin loading stale
  Clear the slow log.
  since 2.2.12, O(N), N = slow log entries
  tips request_policy:all_nodes response_policy:all_succeeded
""",
    ),
)
