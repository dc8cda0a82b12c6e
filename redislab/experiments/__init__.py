"""Experiments that lessons run on labs, one per module; each returns plain result data."""

from redislab.lazy import lazy_exports

__all__ = [
    "big_key",
    "cache_tuning",
    "cluster_clients",
    "cluster_commands",
    "cluster_steps",
    "durability",
    "external_writer",
    "failed_delete",
    "flash_sale",
    "gossip",
    "manual_failover",
    "memory_release",
    "monitoring",
    "on_call",
    "overload",
    "replica_outage",
    "sentinel_agreement",
    "sentinel_tuning",
    "shard_outage",
    "slot_migration",
    "stale_reads",
    "two_level",
]

__getattr__, __dir__ = lazy_exports(globals())
