# Prometheus alert rules for redis_exporter, from lesson 8.1 of The Redis Lab.
#
# They assume a scrape every 15 seconds, one target for each Redis server and each Sentinel, and a
# job for each deployment, whose name starts with "redis". They were checked with Prometheus 2.42,
# redis_exporter 1.45 and Redis 7.0. After a change, run: promtool check rules redis-alerts.yml
#
# "page" means that users are affected or soon may be. "ticket" can wait for the morning.
groups:
  - name: redis
    interval: 15s
    rules:
      # Without this rule, a dead exporter would silence all the others.
      - alert: RedisExporterDown
        expr: up{job=~"redis.*"} == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "Prometheus can't scrape {{ $labels.instance }}, so its other alerts are blind."

      # A server that is down reports no role, so this series keeps itself alive until it is back.
      # If Prometheus never saw the role, the server counts as a master, and pages.
      - record: redis:was_replica
        expr: max by (job, instance) (redis_instance_info{role="slave"}) or (redis:was_replica and on (job, instance) redis_up == 0)

      # An average, because a server that answers now and then would reset a plain `redis_up == 0`.
      - alert: RedisDown
        expr: avg_over_time(redis_up[2m]) < 0.6 unless on (job, instance) redis:was_replica
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is down, or often too slow to answer."

      # Make this a page if your clients read from replicas and can't fall back to another server.
      - alert: RedisReplicaDown
        expr: avg_over_time(redis_up[2m]) < 0.6 and on (job, instance) redis:was_replica
        for: 30s
        labels: {severity: ticket}
        annotations:
          summary: "The replica {{ $labels.instance }} is down, or often too slow to answer."

      # The last part keeps a deployment without replicas quiet, so the alert also ends after a day
      # without any. If every master of yours must have a replica, remove that part.
      - alert: RedisMasterWithoutReplicas
        expr: redis_connected_slaves == 0 and on (job, instance) redis_instance_info{role="master"} and on (job) max_over_time(redis_connected_slaves[1d]) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has no replica left, so nothing can take over from it."

      # `for` is longer than the window, so one short burst of errors doesn't page.
      - alert: RedisRejectsCommands
        expr: rate(redis_errors_total{err=~"READONLY|MISCONF|OOM|NOREPLICAS|MASTERDOWN|CLUSTERDOWN|TRYAGAIN"}[1m]) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} keeps answering {{ $labels.err }}."

      # No `for`: by default, Redis refuses writes as soon as one of these fails.
      - alert: RedisPersistenceFailing
        expr: redis_rdb_last_bgsave_status == 0 or redis_aof_last_write_status == 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} can't save its data. Check its log and its disk."

      # Make `for` longer than your slowest full sync.
      - alert: RedisReplicaLinkDown
        expr: max without (master_host, master_port) (redis_master_link_up) == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is not in sync with its master."

      # A failover can cost one full sync for each replica, so stay above their number. Make the
      # window longer than six of your full syncs: with 10m, this misses a loop of two-minute syncs.
      - alert: RedisFullSyncLoop
        expr: increase(redis_replica_resyncs_full[10m]) > 5
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} starts one full sync after another. Read its log before you restart it."

      - alert: RedisClientBuffersLarge
        expr: redis_mem_clients_normal / (redis_memory_max_bytes > 0) > 0.25
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "Clients hold over a quarter of maxmemory on {{ $labels.instance }}. Look at omem in CLIENT LIST."

      # Only for caches. Put the threshold well below your usual hit rate.
      - alert: RedisHitRateLow
        expr: rate(redis_keyspace_hits_total[1m]) / (rate(redis_keyspace_hits_total[1m]) + rate(redis_keyspace_misses_total[1m]) > 1) < 0.5
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Most reads on {{ $labels.instance }} find no key."

      # A cache that evicts is meant to be full, so this covers only servers that can't evict.
      - alert: RedisMemoryHigh
        expr: redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9 and on (job, instance) redis_instance_info{maxmemory_policy="noeviction"}
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is close to maxmemory, where it will refuse writes."

      - alert: RedisConnectionsHigh
        expr: redis_connected_clients / redis_config_maxclients > 0.8
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is close to maxclients."

      # Make `for` longer than a failover takes once the master counts as down.
      - alert: RedisSentinelMasterDown
        expr: max by (job, master_name) (redis_sentinel_master_status) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Every Sentinel sees {{ $labels.master_name }} as down, and no replica has taken over."

      # Compares the Sentinels that any of them remembers with the number that answer.
      - alert: RedisSentinelsMissing
        expr: max by (job, master_name) (redis_sentinel_master_sentinels) > count by (job, master_name) (redis_sentinel_master_sentinels)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Some Sentinels of {{ $labels.master_name }} are gone, but still count toward the majority."

      - alert: RedisClusterDown
        expr: redis_cluster_state == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} sees the cluster as down."
