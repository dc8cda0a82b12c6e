"""Recognize what later versions have added to Redis 7.0, so that a test's report can name it.

The lists are the difference in `COMMAND DOCS` and `CONFIG` to Valkey 9.1 and Redis 8.8, without
what clients send when they connect and get along without. Commands and their options are in upper
case, and settings and their values in lower case, except for the classes of keyspace events.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from redislab.server.environment import Environment


def _names(text: str) -> frozenset[str]:
    return frozenset(name.replace("|", " ") for name in text.split())


def _options(command: str, text: str) -> frozenset[str]:
    return frozenset(f"{command} {word}" for word in text.split())


_EVENTS = "notify-keyspace-events"
_CLIENT_FILTERS = (
    "CAPA DB FLAGS IDLE IP LIB-NAME LIB-VER MAXAGE NAME NOT-ADDR NOT-CAPA NOT-DB NOT-FLAGS NOT-ID"
    " NOT-IP NOT-LADDR NOT-LIB-NAME NOT-LIB-VER NOT-NAME NOT-TYPE NOT-USER"
)
_VECTOR_SETS = _names(
    "VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VRANGE VREM VSETATTR VSIM"
)

IN_VALKEY = frozenset[str]().union(
    _names(
        "CLIENT|IMPORT-SOURCE CLIENT|NO-TOUCH CLUSTER|CANCELSLOTMIGRATIONS CLUSTER|FLUSHSLOT"
        " CLUSTER|GETSLOTMIGRATIONS CLUSTER|MIGRATESLOTS CLUSTER|MYSHARDID CLUSTER|SLOT-STATS"
        " CLUSTER|SYNCSLOTS CLUSTERSCAN COMMANDLOG DELIFEQ HEXPIRE HEXPIREAT HEXPIRETIME HGETDEL"
        " HGETEX HPERSIST HPEXPIRE HPEXPIREAT HPEXPIRETIME HPTTL HSETEX HTTL MSETEX SCRIPT|SHOW"
        " WAITAOF"
    ),
    _names(
        "BGSAVE|CANCEL CLUSTER|REPLICATE|NO CLUSTER|SETSLOT|TIMEOUT GEOSEARCH|BYPOLYGON"
        " GEOSEARCHSTORE|BYPOLYGON HSCAN|NOVALUES SET|IFEQ SHUTDOWN|FAILOVER SHUTDOWN|SAFE"
        " ZRANK|WITHSCORE ZREVRANK|WITHSCORE ZSCAN|NOSCORES"
    ),
    _options("CLIENT KILL", f"{_CLIENT_FILTERS} PRIMARY"),
    _options("CLIENT LIST", f"{_CLIENT_FILTERS} ADDR LADDR SKIPME USER"),
    _names(
        "active-defrag-cycle-us aof-rewrite-cpulist availability-zone bgsave-cpulist bio-cpulist"
        " cluster-announce-client-ipv4 cluster-announce-client-ipv6 cluster-announce-client-port"
        " cluster-announce-client-tls-port cluster-announce-human-nodename cluster-blacklist-ttl"
        " cluster-config-save-behavior cluster-databases cluster-manual-failover-timeout"
        " cluster-slot-migration-log-max-len cluster-slot-stats-enabled"
        " commandlog-execution-slower-than commandlog-large-reply-max-len"
        " commandlog-large-request-max-len commandlog-reply-larger-than"
        " commandlog-request-larger-than commandlog-slow-execution-max-len"
        " dual-channel-replication-enabled extended-redis-compatibility hash-seed"
        " hide-user-data-from-log import-mode locale-collate log-format log-timestamp-format"
        " max-new-connections-per-cycle max-new-tls-connections-per-cycle mptcp"
        " prefetch-batch-max-size primaryauth primaryuser rdb-version-check rdma-bind"
        " rdma-completion-vector rdma-port rdma-rx-size repl-mptcp server-cpulist"
        " set-max-listpack-entries set-max-listpack-value slot-migration-max-failover-repl-bytes"
        " tls-auth-clients-user tls-auto-reload-interval unixsocketgroup"
    ),
    _names("loglevel|nothing repl-diskless-load|flush-before-load"),
    _options("shutdown-on-sigint", "failover safe"),
    _options("shutdown-on-sigterm", "failover safe"),
)
"""The commands, options, settings and values that the Valkey of the extra `server` has."""

ONLY_IN_REDIS = _VECTOR_SETS.union(
    _names(
        "ARCOUNT ARDEL ARDELRANGE ARGET ARGETRANGE ARGREP ARINFO ARINSERT ARLASTITEMS ARLEN ARMGET"
        " ARMSET ARNEXT AROP ARRING ARSCAN ARSEEK ARSET CLUSTER|MIGRATION DELEX DIGEST HOTKEYS"
        " INCREX TRIMSLOTS XACKDEL XCFGSET XDELEX XIDMPRECORD XNACK"
    ),
    _names("XREADGROUP|CLAIM ZINTER|COUNT ZINTERSTORE|COUNT ZUNION|COUNT ZUNIONSTORE|COUNT"),
    _options("BITOP", "ANDOR DIFF DIFF1 ONE"),
    _options("SET", "IFDEQ IFDNE IFNE"),
    _options("XADD", "ACKED DELREF IDMP IDMPAUTO KEEPREF"),
    _options("XTRIM", "ACKED DELREF KEEPREF"),
    _names(
        "aof-load-corrupt-tail-max-size array-slice-size array-sparse-kmax array-sparse-kmin"
        " cluster-compatibility-sample-ratio cluster-slot-migration-handoff-max-lag-bytes"
        " cluster-slot-migration-write-pause-timeout key-memory-histograms lookahead"
        " replica-full-sync-buffer-limit slowlog-entry-max-argc slowlog-entry-max-string-len"
        " stream-idmp-duration stream-idmp-maxsize vset-force-single-threaded-execution"
    ),
    _names("maxmemory-policy|allkeys-lrm maxmemory-policy|volatile-lrm repl-diskless-load|flushdb"),
    _options(_EVENTS, "a c o I S T V"),
)
"""Those that need Redis 8."""

_LATER = IN_VALKEY | ONLY_IN_REDIS
# This waits for nothing. Redisson sends it to learn whether the server has the command.
_PROBES = frozenset({"WAITAOF 0 0 0"})
_MODULES = ("BF.", "CF.", "CMS.", "FT.", "JSON.", "TDIGEST.", "TOPK.", "TS.")
_REFUSALS = (
    *("err unknown", "err syntax error", "err wrong number of arguments"),
    *("err invalid", "err config set failed"),
)
# Where a command's options begin, so that a key or a value isn't taken for one.
_FIRST_OPTION = {"XADD": 2, "XTRIM": 2, "XREADGROUP": 4} | dict.fromkeys(
    ("SET", "HSCAN", "ZSCAN", "ZRANK", "ZREVRANK"), 3
)
_WORD_BYTES_MAX = 64
_WORDS_MAX = 100


def report_if_later(environment: Environment, args: Sequence[bytes], error: str) -> None:
    """Tell the environment if a command has failed because it's newer than this server."""
    if args and error.lower().startswith(_REFUSALS):
        words = [word[:_WORD_BYTES_MAX].decode("latin-1") for word in args[:_WORDS_MAX]]
        if " ".join(words).upper() not in _PROBES:
            for name in _later_parts(words):
                environment.on_later_command(name)


def explain_later_settings(config_file: bytes) -> str:
    """Return which server a configuration file needs, or "" if nothing in it is newer than 7.0."""
    lines = (line.partition(" ") for line in config_file.decode("latin-1").splitlines())
    names = [each for name, _, value in lines for each in _later_settings(name, value)]
    if not names:
        return ""
    server = "Valkey" if IN_VALKEY.issuperset(names) else "Redis 8"
    return f"redislab's servers are Redis 7.0, which has no {', '.join(names)}. Use {server}."


def is_from_module(name: str) -> bool:
    """Return whether a command belongs to a module, which not every build of a server has."""
    return name.startswith(_MODULES) or name in _VECTOR_SETS


def _later_parts(words: list[str]) -> Iterator[str]:
    upper = [word.upper() for word in words]
    command, subcommand = upper[0], " ".join(upper[:2])
    if subcommand == "CONFIG SET":
        for name, value in zip(words[2::2], words[3::2], strict=False):
            yield from _later_settings(name, value)
    elif command in _LATER or is_from_module(command):
        yield command
    elif command in {"CLIENT", "CLUSTER"}:
        names = (subcommand, *(f"{subcommand} {word}" for word in upper[2:]))
        yield from (name for name in names if name in _LATER)
    else:
        names = tuple(f"{command} {word}" for word in upper[_FIRST_OPTION.get(command, 1) :])
        yield from (name for name in names if name in _LATER)


def _later_settings(name: str, value: str) -> list[str]:
    """Return what Redis 7.0 lacks: a setting's name, or parts of its value."""
    name = name.lower()
    parts = value if name == _EVENTS else value.lower().split()
    return [each for each in (name, *(f"{name} {part}" for part in parts)) if each in _LATER]
