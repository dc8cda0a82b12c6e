"""Apply configuration to a running node, at startup and after CONFIG SET.

Most components read `node.config` whenever they need a value. The ones handled here cache it
because every command needs it, or must react when it changes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.server.log import LEVELS

if TYPE_CHECKING:
    from redislab.server.node import Node


def apply_all(node: Node) -> None:
    """Apply the configuration to a new node and register callbacks for later changes."""
    if node.config.requirepass:
        _apply_requirepass(node)
    _apply_users(node)
    for apply, names in _DIRECTIVES_BY_CALLBACK.items():
        if apply is not _apply_requirepass:
            apply(node)
        for name in names:
            node.config.on_change(name, lambda apply=apply: apply(node))  # type: ignore[misc]


def _apply_users(node: Node) -> None:
    """Create the users from `user` lines; a line for `default` overrides `requirepass`."""
    for name, *rules in () if node.config.aclfile else node.config.users:
        user = node.acl.new_user(name)
        for rule in [b"reset", *rules] if name == b"default" else rules:
            user.apply(rule)
        node.acl.put(user)


def _apply_requirepass(node: Node) -> None:
    node.acl.set_password(node.config.requirepass)


def _apply_keyspace_events(node: Node) -> None:
    node.events.configure(node.config.notify_keyspace_events)


def _apply_slow_threshold(node: Node) -> None:
    """Set the minimum duration that the slow log or the latency monitor records."""
    config = node.config
    thresholds = []
    if config.slowlog_log_slower_than >= 0:
        thresholds.append(config.slowlog_log_slower_than / 1e6)
    if config.latency_monitor_threshold > 0:
        thresholds.append(config.latency_monitor_threshold / 1e3)
    node.slow_seconds = min(thresholds, default=float("inf"))


def _apply_slowlog_length(node: Node) -> None:
    node.slowlog.trim()


def _apply_log_level(node: Node) -> None:
    node.log.level = LEVELS[node.config.loglevel]


def _apply_encoding_limits(node: Node) -> None:
    """Copy the encoding thresholds to the engine."""
    for name in _ENCODING_DIRECTIVES:
        attribute = name.replace("-", "_")
        if hasattr(node.engine.limits, attribute):
            setattr(node.engine.limits, attribute, getattr(node.config, attribute))


def _apply_engine_settings(node: Node) -> None:
    for name in _ENGINE_DIRECTIVES:
        attribute = name.replace("-", "_")
        if hasattr(node.engine, attribute):
            setattr(node.engine, attribute, getattr(node.config, attribute))
    for client in node.clients.values():
        if client.session is not None:
            client.session.parser.bulk_max = node.config.proto_max_bulk_len


def _apply_compression(node: Node) -> None:
    node.engine.compress = node.environment.compress if node.config.rdbcompression else None


def _apply_output_limits(node: Node) -> None:
    node.refresh()


def _apply_maxmemory(node: Node) -> None:
    node.eviction.configure()
    node.refresh()
    if not node.config.maxmemory or not node.clients:
        return
    used = node.stats.memory_for_limit()
    if used > node.config.maxmemory:
        node.log.warning(
            f"WARNING: the new maxmemory value set via CONFIG SET ({node.config.maxmemory}) is "
            f"smaller than the current memory usage ({used}). This will result in key eviction "
            "and/or the inability to accept new write commands depending on the maxmemory-policy."
        )
        node.eviction.start_cycles()


def _apply_eviction_policy(node: Node) -> None:
    node.eviction.configure()


def _apply_maxmemory_clients(node: Node) -> None:
    node.limits.evict_clients()


def _apply_latency_tracking(node: Node) -> None:
    """Clear the histograms on `latency-tracking no`, as Redis does."""
    if not node.config.latency_tracking:
        for entry in node.entries:
            entry.clear_histogram()


def _apply_tracking_table_limit(node: Node) -> None:
    node.tracking.enforce_max_keys()


_ENCODING_DIRECTIVES = (
    "hash-max-listpack-entries",
    "hash-max-listpack-value",
    "set-max-intset-entries",
    "zset-max-listpack-entries",
    "zset-max-listpack-value",
    "list-max-listpack-size",
    "list-compress-depth",
    "hll-sparse-max-bytes",
    "stream-node-max-bytes",
    "stream-node-max-entries",
)
_ENGINE_DIRECTIVES = (
    "proto-max-bulk-len",
    "maxmemory",
    "maxmemory-policy",
    "hll-sparse-max-bytes",
    "stream-node-max-bytes",
    "stream-node-max-entries",
)
_DIRECTIVES_BY_CALLBACK = {
    _apply_requirepass: ("requirepass",),
    _apply_keyspace_events: ("notify-keyspace-events",),
    _apply_slow_threshold: ("slowlog-log-slower-than", "latency-monitor-threshold"),
    _apply_slowlog_length: ("slowlog-max-len",),
    _apply_log_level: ("loglevel",),
    _apply_encoding_limits: _ENCODING_DIRECTIVES,
    _apply_engine_settings: _ENGINE_DIRECTIVES,
    _apply_compression: ("rdbcompression",),
    _apply_maxmemory: ("maxmemory",),
    _apply_output_limits: ("client-output-buffer-limit",),
    _apply_eviction_policy: ("maxmemory-policy", "lfu-log-factor", "lfu-decay-time"),
    _apply_maxmemory_clients: ("maxmemory-clients",),
    _apply_latency_tracking: ("latency-tracking",),
    _apply_tracking_table_limit: ("tracking-table-max-keys",),
}
