"""The table of all Redis 7.0 directives: type, default, bounds and flags.

This table is their only definition (`static_configs` in `src/config.c`). Each line is

    name/alias  type  default  flags

with at least two spaces between fields and `-` for an empty default. The types are `bool`; `text`;
`text?`, where empty means "not set"; `password`, which may also contain NUL bytes; `a|b|c` for a
choice and `any:a|b` for several; and `int`, `memory` (5mb), `percent` (memory or 5%) and `octal`,
with bounds and a `u` prefix if Redis stores them unsigned. The other types have their own classes
in `value_types.py`.

The flags are `immutable` (rejected by CONFIG SET), `protected` (rejected unless
enable-protected-configs allows it), `deny-loading` (rejected during loading), `hidden` (CONFIG GET
needs the exact name), `sensitive` (redacted in MONITOR and the slow log) and `unimplemented`
(accepted, but the feature is not implemented).

One default differs from Redis: `bind` is the loopback interface, whereas Redis without a
configuration file listens on all interfaces and relies on protected mode.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Final

from redislab.server.configuration.value_types import (
    Addresses,
    Bool,
    BufferLimits,
    Choice,
    Choices,
    Directory,
    KeyspaceEvents,
    Number,
    OomScores,
    Percentiles,
    ReplicaOf,
    SavePoints,
    Text,
    ValueType,
    parse_memory,
)


@dataclass(frozen=True, slots=True)
class Directive:
    """The definition of one configuration directive.

    Attributes:
        name: The canonical name.
        alias: An older name, or empty.
        kind: The value type.
        default: The default value.
        immutable: Whether CONFIG SET rejects it.
        protected: Whether CONFIG SET requires `enable-protected-configs`.
        deny_loading: Whether CONFIG SET rejects it while the dataset is loading.
        hidden: Whether CONFIG GET requires the exact name.
        sensitive: Whether the value is redacted in MONITOR and the slow log.
        unimplemented: Whether it is accepted but has no effect.
    """

    name: str
    alias: str
    kind: ValueType
    default: object
    immutable: bool
    protected: bool
    deny_loading: bool
    hidden: bool
    sensitive: bool
    unimplemented: bool

    @property
    def attribute(self) -> str:
        """The name of the corresponding `Config` attribute."""
        return self.name.replace("-", "_")


# Obsolete directives with one argument, accepted and ignored.
OBSOLETE_DIRECTIVES: Final = frozenset(
    {"list-max-ziplist-entries", "list-max-ziplist-value", "lua-replicate-commands"}
)

_DIRECTIVE_TABLE = """
# Listening and connections
bind  addresses  127.0.0.1 -::1
bind-source-addr  text?  -
client-output-buffer-limit  buffers  normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60
client-query-buffer-limit  umemory 1mb..LONG  1gb
maxclients  uint 1..UINT  10000
maxmemory-clients  percent -100..LONG  0
port  int 0..65535  6379
protected-mode  bool  yes
proto-max-bulk-len  memory 1mb..LONG  512mb
socket-mark-id  uint 0..UINT  0  immutable unbuilt
tcp-backlog  int 0..INT  511  immutable
tcp-keepalive  int 0..INT  300
timeout  int 0..INT  0
unixsocket  text?  -  immutable
unixsocketperm  octal 0..777  0  immutable

# Process and log
always-show-logo  bool  no  immutable
aof_rewrite_cpulist  text?  -  immutable unbuilt
bgsave_cpulist  text?  -  immutable unbuilt
bio_cpulist  text?  -  immutable unbuilt
crash-log-enabled  bool  yes  unbuilt
crash-memcheck-enabled  bool  yes  unbuilt
daemonize  bool  no  immutable
databases  int 1..INT  16  immutable
dir  directory  .  protected deny-loading
disable-thp  bool  yes  immutable unbuilt
dynamic-hz  bool  yes
hz  int 0..INT  10
ignore-warnings  text  -  unbuilt
io-threads  int 1..128  1  immutable unbuilt
io-threads-do-reads  bool  no  immutable unbuilt
logfile  text  -  immutable
loglevel  debug|verbose|notice|warning  notice
oom-score-adj  no|yes|relative|absolute  no  unbuilt
oom-score-adj-values  scores  0 200 800  unbuilt
pidfile  text?  -  immutable
proc-title-template  title  {title} {listen-addr} {server-mode}  unbuilt
server_cpulist  text?  -  immutable unbuilt
set-proc-title  bool  yes  immutable unbuilt
shutdown-on-sigint  any:default|save|nosave|now|force  default
shutdown-on-sigterm  any:default|save|nosave|now|force  default
shutdown-timeout  int 0..INT  10
supervised  upstart|systemd|auto|no  no  immutable unbuilt
syslog-enabled  bool  no  immutable unbuilt
syslog-facility  facility  local0  immutable unbuilt
syslog-ident  text  redis  immutable unbuilt
use-exit-on-panic  bool  no  hidden
watchdog-period  int 0..INT  0  hidden unbuilt

# Security
acl-pubsub-default  allchannels|resetchannels  resetchannels
aclfile  text  -  immutable
acllog-max-len  int 0..LONG  128
enable-debug-command  no|yes|local  no  immutable
enable-module-command  no|yes|local  no  immutable unbuilt
enable-protected-configs  no|yes|local  no  immutable
requirepass  password  -  sensitive

# Memory and expiry
active-defrag-cycle-max  int 1..99  25  unbuilt
active-defrag-cycle-min  int 1..99  1  unbuilt
active-defrag-ignore-bytes  umemory 1..LONG  100mb  unbuilt
active-defrag-max-scan-fields  int 1..LONG  1000  unbuilt
active-defrag-threshold-lower  int 0..1000  10  unbuilt
active-defrag-threshold-upper  int 0..1000  100  unbuilt
active-expire-effort  int 1..10  1
activedefrag  defrag  no  unbuilt
activerehashing  bool  yes
jemalloc-bg-thread  bool  yes  unbuilt
lazyfree-lazy-eviction  bool  no
lazyfree-lazy-expire  bool  no
lazyfree-lazy-server-del  bool  no
lazyfree-lazy-user-del  bool  no
lazyfree-lazy-user-flush  bool  no
lfu-decay-time  int 0..INT  1
lfu-log-factor  int 0..INT  10
maxmemory  umemory 0..ULONG  0
maxmemory-eviction-tenacity  int 0..100  10
maxmemory-policy  policy  noeviction
maxmemory-samples  int 1..INT  5
tracking-table-max-keys  uint 0..LONG  1000000

# Encodings and scripts
busy-reply-threshold/lua-time-limit  int 0..LONG  5000
hash-max-listpack-entries/hash-max-ziplist-entries  uint 0..LONG  512
hash-max-listpack-value/hash-max-ziplist-value  umemory 0..LONG  64
hll-sparse-max-bytes  umemory 0..LONG  3000
list-compress-depth  int 0..INT  0
list-max-listpack-size/list-max-ziplist-size  int -INT..INT  -2
lua-enable-deprecated-api  bool  no  immutable hidden unbuilt
sanitize-dump-payload  no|yes|clients  no
set-max-intset-entries  uint 0..LONG  512
stream-node-max-bytes  umemory 0..LONG  4kb
stream-node-max-entries  int 0..LONG  100
zset-max-listpack-entries/zset-max-ziplist-entries  uint 0..LONG  128
zset-max-listpack-value/zset-max-ziplist-value  umemory 0..LONG  64

# Monitoring and notifications
latency-monitor-threshold  int 0..LONG  0
latency-tracking  bool  yes
latency-tracking-info-percentiles  percentiles  50 99 99.9
notify-keyspace-events  events  -
slowlog-log-slower-than  int -1..LONG  10000
slowlog-max-len  int 0..LONG  128

# Persistence
aof-disable-auto-gc  bool  no
aof-load-truncated  bool  yes
aof-rewrite-incremental-fsync  bool  yes
aof-timestamp-enabled  bool  no
aof-use-rdb-preamble  bool  yes
appenddirname  appenddirname:dirname!  appendonlydir  immutable
appendfilename  appendfilename:filename!  appendonly.aof  immutable
appendfsync  everysec|always|no  everysec
appendonly  bool  no  deny-loading
auto-aof-rewrite-min-size  memory 0..LONG  64mb
auto-aof-rewrite-percentage  int 0..INT  100
dbfilename  dbfilename:filename  dump.rdb  protected
key-load-delay  int -INT..INT  0  hidden
loading-process-events-interval-bytes  int 1024..INT  2097152  hidden
no-appendfsync-on-rewrite  bool  no
rdb-del-sync-files  bool  no
rdb-key-save-delay  int -INT..INT  0  hidden
rdb-save-incremental-fsync  bool  yes
rdbchecksum  bool  yes  immutable
rdbcompression  bool  yes
save  save  3600 1 300 100 60 10000
stop-writes-on-bgsave-error  bool  yes

# Replication
masterauth  password  -  sensitive
masteruser  text?  -  sensitive
min-replicas-max-lag/min-slaves-max-lag  int 0..INT  10
min-replicas-to-write/min-slaves-to-write  int 0..INT  0
propagation-error-behavior  ignore|panic|panic-on-replicas  ignore
repl-backlog-size  memory 1..LONG  1mb
repl-backlog-ttl  int 0..LONG  3600
repl-disable-tcp-nodelay  bool  no
repl-diskless-load  disabled|on-empty-db|swapdb  disabled  deny-loading
repl-diskless-sync  bool  yes
repl-diskless-sync-delay  int 0..INT  5
repl-diskless-sync-max-replicas  int 0..INT  0
repl-ping-replica-period/repl-ping-slave-period  int 1..INT  10
repl-timeout  int 1..INT  60
replica-announce-ip/slave-announce-ip  text?  -
replica-announce-port/slave-announce-port  int 0..65535  0
replica-announced  bool  yes
replica-ignore-disk-write-errors  bool  no
replica-ignore-maxmemory/slave-ignore-maxmemory  bool  yes
replica-lazy-flush/slave-lazy-flush  bool  no
replica-priority/slave-priority  int 0..INT  100
replica-read-only/slave-read-only  bool  yes
replica-serve-stale-data/slave-serve-stale-data  bool  yes
replicaof/slaveof  replicaof  no one  immutable

# Cluster
cluster-allow-pubsubshard-when-down  bool  yes
cluster-allow-reads-when-down  bool  no
cluster-allow-replica-migration  bool  yes
cluster-announce-bus-port  int 0..65535  0
cluster-announce-hostname  hostname  -
cluster-announce-ip  text?  -
cluster-announce-port  int 0..65535  0
cluster-announce-tls-port  int 0..65535  0
cluster-config-file  text  nodes.conf  immutable
cluster-enabled  bool  no  immutable
cluster-link-sendbuf-limit  umemory 0..ULONG  0
cluster-migration-barrier  int 0..INT  1
cluster-node-timeout  int 0..LONG  15000
cluster-port  int 0..65535  0  immutable
cluster-preferred-endpoint-type  ip|hostname|unknown-endpoint  ip
cluster-replica-no-failover/cluster-slave-no-failover  bool  no
cluster-replica-validity-factor/cluster-slave-validity-factor  int 0..INT  10
cluster-require-full-coverage  bool  yes

# TLS
tls-auth-clients  no|yes|optional  yes
tls-ca-cert-dir  text?  -
tls-ca-cert-file  text?  -
tls-cert-file  text?  -
tls-ciphers  text?  -
tls-ciphersuites  text?  -  unbuilt
tls-client-cert-file  text?  -
tls-client-key-file  text?  -
tls-client-key-file-pass  text?  -
tls-cluster  bool  no
tls-dh-params-file  text?  -
tls-key-file  text?  -
tls-key-file-pass  text?  -
tls-port  int 0..65535  0
tls-prefer-server-ciphers  bool  no
tls-protocols  text?  -
tls-replication  bool  no
tls-session-cache-size  int 0..INT  20480  unbuilt
tls-session-cache-timeout  int 0..INT  300  unbuilt
tls-session-caching  bool  yes  unbuilt
"""

_C_TYPE_MAXIMUMS = {"INT": 2**31 - 1, "UINT": 2**32 - 1, "LONG": 2**63 - 1, "ULONG": 2**64 - 1}
_CHOICES_BY_TYPE = {
    "policy": "volatile-lru|volatile-lfu|volatile-random|volatile-ttl|"
    "allkeys-lru|allkeys-lfu|allkeys-random|noeviction",
    "facility": "user|local0|local1|local2|local3|local4|local5|local6|local7",
}
_SYNONYMS = {"relative": "yes"}  # two names for one value of oom-score-adj
_NUMERIC_TYPE_PATTERN = re.compile(r"(u?)(int|memory|percent|octal) (\S+)\.\.(\S+)")
# The value types that the directive table refers to by a fixed name.
_NAMED_TYPES: dict[str, ValueType] = {
    "bool": Bool(),
    "defrag": Bool(
        "Active defragmentation cannot be enabled: it requires a Redis server compiled with a "
        "modified Jemalloc like the one shipped by default with the Redis source distribution"
    ),
    "text": Text(),
    "text?": Text(empty_is_unset=True),
    "password": Text(empty_is_unset=True, binary=True),
    "hostname": Text("hostname", empty_is_unset=True),
    "title": Text("title"),
    "save": SavePoints(),
    "buffers": BufferLimits(),
    "scores": OomScores(),
    "events": KeyspaceEvents(),
    "addresses": Addresses(),
    "replicaof": ReplicaOf(),
    "percentiles": Percentiles(),
    "directory": Directory(),
}


def _parse_type(text: str) -> ValueType:
    """Return the value type for a type field of the table."""
    if text in _NAMED_TYPES:
        return _NAMED_TYPES[text]
    number = _NUMERIC_TYPE_PATTERN.fullmatch(text)
    if number:
        unsigned, form, low, high = number.groups()
        bounds = [_parse_bound(word, octal=form == "octal") for word in (low, high)]
        return Number(form, *bounds, unsigned=bool(unsigned))
    if text.startswith("any:"):
        return Choices(text.removeprefix("any:").split("|"))
    text = _CHOICES_BY_TYPE.get(text, text)
    if "|" in text:
        return Choice(text.split("|"), _SYNONYMS)
    return Text(text)


def _parse_bound(word: str, *, octal: bool) -> int:
    if word.lstrip("-") in _C_TYPE_MAXIMUMS:
        limit = _C_TYPE_MAXIMUMS[word.lstrip("-")]
        return -limit - 1 if word.startswith("-") else limit
    if octal or word.startswith("-"):
        return int(word, 8 if octal else 10)
    return parse_memory(word.encode()) or 0


def _parse_directive(line: str) -> Directive:
    names, kind_name, default, *flags = re.split(r"\s{2,}", line)
    name, _, alias = names.partition("/")
    kind = _parse_type(kind_name)
    written = b"" if default == "-" else default.encode()
    flag_names = flags[0].split() if flags else []
    if isinstance(kind, Directory):
        value: object = default  # resolved when a Config is made
    else:
        words = written.split() if kind.multi else [written]
        value = kind.parse(words, None, first=True)
    return Directive(
        name,
        alias,
        kind,
        value,
        immutable="immutable" in flag_names,
        protected="protected" in flag_names,
        deny_loading="deny-loading" in flag_names,
        hidden="hidden" in flag_names,
        sensitive="sensitive" in flag_names,
        unimplemented="unbuilt" in flag_names,
    )


# All directives, in the order of the table.
ALL_DIRECTIVES: Final = tuple(
    _parse_directive(line)
    for line in _DIRECTIVE_TABLE.split("\n")
    if line and not line.startswith("#")
)
# All directives by name and by alias.
DIRECTIVES: Final[Mapping[str, Directive]] = MappingProxyType(
    {name: d for d in ALL_DIRECTIVES for name in (d.name, d.alias) if name}
)
