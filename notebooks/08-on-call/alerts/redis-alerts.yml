# Prometheus alert rules for redis_exporter, from lesson 8.1 of The Redis Lab.
#
# They go with prometheus.yml and exporter.env, and book/alerts.md explains the setup.
# After a change, run: promtool check rules redis-alerts.yml
#
# "page" means that users are affected or soon may be. "ticket" can wait for the morning.
# "runbook" is a path in the book's repository. On its website, the file ends in .html.
groups:
  - name: redis
    interval: 15s
    rules:
      # The share of scrapes that the node answered. One that fails or times out has no redis_up
      # at all, so divide by the number of attempts.
      - record: redis:answered
        expr: sum_over_time(redis_up[2m]) / count_over_time(up[2m]) or 0 * up{job=~"redis.*"}

      # A node that is down reports no role, so these two keep their last value, 1 or 0.
      # If Prometheus never saw the role, the node counts as a master, and pages.
      - record: redis:was_replica
        expr: >-
          group by (job, instance) (redis_instance_info{role="slave"})
          or 0 * group by (job, instance) (redis_instance_info)
          or (last_over_time(redis:was_replica[1h]) and on (job, instance) redis:answered)

      - record: redis:was_sentinel
        expr: >-
          group by (job, instance) (redis_sentinel_masters)
          or 0 * group by (job, instance) (redis_instance_info)
          or (last_over_time(redis:was_sentinel[1h]) and on (job, instance) redis:answered)

      - record: redis:standby
        expr: redis:was_replica == 1 or redis:was_sentinel == 1

      # Every start has a new run_id, even if no scrape sees the node down.
      - record: redis:runs_10m
        expr: count by (job, instance) (group by (job, instance, run_id) (last_over_time(redis_instance_info[10m])))

      # This keeps its last value while the server is down or loading.
      - record: redis:keys
        expr: >-
          (sum without (db) (redis_db_keys) and on (job, instance) redis_loading_dump_file == 0)
          or (last_over_time(redis:keys[1h]) and redis:answered)

      # A master that came back with under half of its keys, for 30 minutes or until it is demoted.
      - record: redis:lost_keys
        expr: >-
          (redis:keys < 0.5 * (redis:keys offset 1m >= 10) and on (job, instance) redis_uptime_in_seconds < 60
          or redis:lost_keys unless on (job, instance) redis_uptime_in_seconds > 1800)
          unless on (job, instance) redis:standby

      # A share, because a server that answers now and then would reset a plain `redis_up == 0`.
      - alert: RedisDown
        expr: redis:answered < 0.6 unless on (job, instance) redis:standby
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is down, often too slow to answer, or can't be monitored."
          runbook: book/what-can-go-wrong.md#a-crash

      # Make this a page if your clients read from replicas and can't fall back to another server.
      - alert: RedisReplicaDown
        expr: redis:answered < 0.6 and on (job, instance) redis:was_replica == 1
        for: 30s
        labels: {severity: ticket}
        annotations:
          summary: "The replica {{ $labels.instance }} is down, often too slow to answer, or can't be monitored."
          runbook: book/what-can-go-wrong.md#a-crash

      # RedisSentinelNoQuorum pages once too few are left.
      - alert: RedisSentinelDown
        expr: redis:answered < 0.6 and on (job, instance) redis:was_sentinel == 1
        for: 30s
        labels: {severity: ticket}
        annotations:
          summary: "The Sentinel {{ $labels.instance }} is down, often too slow to answer, or can't be monitored."
          runbook: book/what-can-go-wrong.md#lost-quorum

      # One of the three alerts above fires too, so a master without an exporter pages.
      - alert: RedisExporterDown
        expr: up{job=~"redis.*"} == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Prometheus can't scrape {{ $labels.instance }}. Its exporter or its host is down."
          runbook: book/alerts.md#run-the-exporters

      - alert: RedisCrashLoop
        expr: redis:answered and on (job, instance) redis:runs_10m > 3 unless on (job, instance) redis:standby
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has restarted at least three times in ten minutes."
          runbook: book/what-can-go-wrong.md#a-crash

      - alert: RedisStandbyCrashLoop
        expr: redis:answered and on (job, instance) redis:runs_10m > 3 and on (job, instance) redis:standby
        labels: {severity: ticket}
        annotations:
          summary: "The replica or Sentinel {{ $labels.instance }} has restarted at least three times in ten minutes."
          runbook: book/what-can-go-wrong.md#a-crash

      # `for` gives Sentinel time to demote a master that it has already replaced.
      - alert: RedisRestartedEmpty
        expr: redis:lost_keys{usage!="cache"}
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "The master {{ $labels.instance }} lost most of its keys in a restart, and any replicas will copy that."
          runbook: book/what-can-go-wrong.md#restore-a-backup

      # The last part keeps a deployment without replicas quiet, so the alert also ends after a day
      # without any. If every master of yours must have a replica, remove that part.
      - alert: RedisMasterWithoutReplicas
        expr: redis_connected_slaves == 0 and on (job, instance) redis_instance_info{role="master"} and on (job) max_over_time(redis_connected_slaves[1d]) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has no replica left, so nothing can take over from it."
          runbook: book/what-can-go-wrong.md#a-crash

      # `for` is longer than the window, so one short burst of errors doesn't page.
      - alert: RedisRejectsCommands
        expr: rate(redis_errors_total{err=~"READONLY|MISCONF|OOM|NOREPLICAS|MASTERDOWN|CLUSTERDOWN|TRYAGAIN"}[1m]) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} keeps answering {{ $labels.err }}."
          runbook: book/alerts.md#rejected-commands

      # A replica causes one NOAUTH whenever it connects, and the exporter a few NOPERM per scrape.
      - alert: RedisDeniesAccess
        expr: >-
          rate(redis_errors_total{err="WRONGPASS"}[1m]) > 0
          or rate(redis_errors_total{err="NOAUTH"}[1m]) > 0.25
          or rate(redis_errors_total{err="NOPERM"}[1m]) > 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} keeps answering {{ $labels.err }}. Look at ACL LOG."
          runbook: book/what-can-go-wrong.md#change-a-password

      - alert: RedisRejectsConnections
        expr: rate(redis_rejected_connections_total[1m]) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing connections. Check maxclients."
          runbook: book/alerts.md#too-many-clients

      # No `for`: by default, Redis refuses writes as soon as one of these fails.
      - alert: RedisPersistenceFailing
        expr: redis_rdb_last_bgsave_status == 0 or redis_aof_last_write_status == 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} can't save its data. Check its log and its disk."
          runbook: book/alerts.md#rejected-commands

      # Make `for` longer than your slowest full sync.
      - alert: RedisReplicaLinkDown
        expr: max without (master_host, master_port) (redis_master_link_up) == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is not in sync with its master."
          runbook: notebooks/02-replication/how-replicas-sync.ipynb#the-first-copy

      # The replica lacks what the master had a minute ago. INFO's `lag` can't show that, because
      # it is only the age of the last acknowledgment.
      - alert: RedisReplicaBehind
        expr: redis_connected_slave_offset_bytes{slave_state="online"} < on (job, instance) group_left redis_master_repl_offset offset 1m
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "The replica {{ $labels.slave_ip }}:{{ $labels.slave_port }} is over a minute behind {{ $labels.instance }}."
          runbook: notebooks/02-replication/read-write-split.ipynb#replication-lag-and-stale-reads

      # A failover can cost one full sync for each replica, so stay above their number. Make the
      # window longer than six of your full syncs: with 10m, this misses a loop of two-minute syncs.
      - alert: RedisFullSyncLoop
        expr: increase(redis_replica_resyncs_full[10m]) > 5
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} starts one full sync after another. Read its log before you restart it."
          runbook: notebooks/02-replication/how-replicas-sync.ipynb#what-a-full-resync-costs

      - alert: RedisClientBuffersLarge
        expr: redis_mem_clients_normal / (redis_memory_max_bytes > 0) > 0.25
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "Clients hold over a quarter of maxmemory on {{ $labels.instance }}. Look at omem in CLIENT LIST."
          runbook: book/alerts.md#too-many-clients

      # Only for targets with the label usage="cache". Put the threshold well below your usual hit rate.
      - alert: RedisHitRateLow
        expr: rate(redis_keyspace_hits_total{usage="cache"}[1m]) / (rate(redis_keyspace_hits_total[1m]) + rate(redis_keyspace_misses_total[1m]) > 1) < 0.5
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Most reads on {{ $labels.instance }} find no key."
          runbook: notebooks/07-caching/eviction.ipynb#how-much-memory-do-you-need

      # A cache that evicts is meant to be full, so this covers only servers that can't evict.
      # The volatile policies can evict only keys with a TTL.
      - alert: RedisMemoryHigh
        expr: >-
          redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9 and on (job, instance)
          (redis_instance_info{maxmemory_policy="noeviction"}
          or redis_instance_info{maxmemory_policy=~"volatile.*"}
          and on (job, instance) sum without (db) (redis_db_keys_expiring) <= 0.05 * redis:keys)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} is close to maxmemory, where it will refuse writes."
          runbook: notebooks/07-caching/eviction.ipynb#hitting-the-limit

      # A current exporter finds the limit in INFO, but 1.45 needs CONFIG GET. Without either, this
      # assumes the default of 10000, so replace that number if your maxclients differs.
      - alert: RedisConnectionsHigh
        expr: redis_connected_clients / (redis_max_clients or redis_config_maxclients or 10000 * redis_up) > 0.8
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is close to maxclients."
          runbook: book/alerts.md#too-many-clients

      # Make `for` longer than a failover takes once the master counts as down.
      - alert: RedisSentinelMasterDown
        expr: max by (job, master_name) (redis_sentinel_master_status) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Every Sentinel sees {{ $labels.master_name }} as down, and no replica has taken over."
          runbook: book/what-can-go-wrong.md#lost-quorum

      # SENTINEL CKQUORUM fails on every Sentinel that answers, or none answers.
      - alert: RedisSentinelNoQuorum
        expr: >-
          max by (job, master_name) (redis_sentinel_master_ckquorum_status) == 0
          or (max by (job) (redis:was_sentinel) == 1 unless on (job) redis_sentinel_master_ckquorum_status)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The Sentinels of {{ $labels.job }} can't fail over {{ or $labels.master_name `any master` }}."
          runbook: book/what-can-go-wrong.md#lost-quorum

      - alert: RedisSentinelsDisagree
        expr: count by (job, master_name) (group by (job, master_name, master_address) (redis_sentinel_master_status)) > 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "The Sentinels name different masters for {{ $labels.master_name }}, so clients may write to both."
          runbook: notebooks/03-sentinel/how-sentinels-agree.ipynb#the-split-brain

      # Compares the Sentinels that any of them remembers with the fewest that one can reach.
      - alert: RedisSentinelsMissing
        expr: max by (job, master_name) (redis_sentinel_master_sentinels) > min by (job, master_name) (redis_sentinel_master_ok_sentinels)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Some Sentinels of {{ $labels.master_name }} are gone or cut off, but still count toward the majority."
          runbook: book/what-can-go-wrong.md#lost-quorum

      - alert: RedisClusterDown
        expr: redis_cluster_state == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} sees the cluster as down."
          runbook: book/what-can-go-wrong.md#lost-quorum
