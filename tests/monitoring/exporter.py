"""The metrics that redis_exporter makes of INFO fields. `test_exporter.py` compares the two."""

from collections.abc import Iterator, Mapping
from typing import Any

METRICS = {
    "rdb_last_bgsave_status": "redis_rdb_last_bgsave_status",
    "aof_last_write_status": "redis_aof_last_write_status",
    "master_link_status": "redis_master_link_up",
    "connected_slaves": "redis_connected_slaves",
    "sync_full": "redis_replica_resyncs_full",
    "mem_clients_normal": "redis_mem_clients_normal",
    "used_memory": "redis_memory_used_bytes",
    "maxmemory": "redis_memory_max_bytes",
    "keyspace_hits": "redis_keyspace_hits_total",
    "keyspace_misses": "redis_keyspace_misses_total",
    "connected_clients": "redis_connected_clients",
    "cluster_state": "redis_cluster_state",
}
"""The metric of each field that has one of its own."""


def metrics_of(info: Mapping[str, Any] | None) -> Iterator[tuple[str, dict[str, str], float]]:
    """Yield the name, the labels and the value of each metric; `info` is None without an answer."""
    yield "redis_up", {}, int(info is not None)
    for field, value in (info or {}).items():
        if field == "master_link_status":
            labels = {key: str(info[key]) for key in ("master_host", "master_port")}
            yield METRICS[field], labels, _number(value)
        elif field in METRICS:
            yield METRICS[field], {}, _number(value)
        elif field.startswith("errorstat_"):
            yield "redis_errors_total", {"err": field.removeprefix("errorstat_")}, value["count"]
        elif field == "maxmemory_policy":
            labels = {field: value, "role": info["role"]}  # the real one has more
            yield "redis_instance_info", labels, 1
        elif field == "maxclients" and info["redis_mode"] != "sentinel":
            yield "redis_config_maxclients", {}, value  # the exporter asks CONFIG GET
        elif field.startswith("master") and field.removeprefix("master").isdigit():
            labels = {"master_name": value["name"], "master_address": value["address"]}
            yield "redis_sentinel_master_sentinels", labels, value["sentinels"]
            status = {"master_status": value["status"]}
            yield "redis_sentinel_master_status", labels | status, _number(value["status"])


def _number(value: str | float) -> float:
    if isinstance(value, str):
        return int(value) if value.isdigit() else int(value in {"ok", "up"})
    return value
