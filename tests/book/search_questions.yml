# Queries as readers type them, and the pages that answer each. One of those has to be among the first three results.

questions:
  how many sentinels do i need: how-sentinels-agree review-sentinel which-mode
  how do i submit my homework: exercise-sheets solve-a-sheet
  sentinal vs cluster: which-mode review-choose
  "ModuleNotFoundError: No module named 'redislab'": how-to-run
  why did i lose writes after a failover: how-sentinels-agree manual-failover automatic-failover failure-and-consistency review-sentinel
  can i read from a replica: read-write-split review-replicate
  how do i add a node to the cluster: maintenance what-can-go-wrong
  delete_pattern is slow: invalidating-pages
  how do i invalidate every page that contains a row: invalidating-pages review-cache
  should i delete or update the cache: cache-aside review-cache
  what happens when redis runs out of memory: eviction review-cache
  how to back up redis: persistence routine-tasks
  replica keeps doing a full sync: how-replicas-sync runbooks-troubleshooting
  how do i find big keys: hot-keys
  is my lock safe after a failover: locks review-cache
  how to change the password without downtime: what-can-go-wrong changing-a-running-system
  why do keys move when i add a server: consistent-hashing ring-proxy failing-shards review-shard
  can i run this on windows: how-to-run
  got Future attached to a different loop: your-client cache-code use-the-package errors
  database overloaded when a key expires: stampede review-cache
  stale cache after a deploy: deploying review-cache
  how to change the format of a cached value: deploying review-cache
  redistemplate garbled keys: appendix-spring-boot
  'keys start with \xAC\xED\x00\x05': appendix-spring-boot
  how do i grade a class: instructors
  which metrics should i alert on: what-to-watch alerts review-on-call

# For each edition, the terms of the trade. Each has to find one of its pages among the first three results.
standard_terms:
  en:
    monitoring: what-to-watch alerts
    performance: benchmark hot-keys
    authentication: passwords
    setnx: locks
    zset: inside-a-key
    nodejs: your-client
    golang: your-client
    keys are gone after a restart: persistence
    observability: what-to-watch alerts
    encryption: your-own-servers deploy-on-three-hosts
    quickstart: how-to-run
    quick start: how-to-run
    tutorial: meet-redis
    data loss: persistence
    horizontal scaling: maintenance
    cap theorem: failure-and-consistency
    eventual consistency: read-write-split
    high availability: automatic-failover manual-failover
    failback: &sentinel manual-failover automatic-failover how-sentinels-agree clients-and-passwords passwords
  zh:
    重启后数据丢失: persistence
    哨兵模式: *sentinel
    扩容: maintenance

# For each edition, the queries that have to find a page among the first three results.
en:
  meet-redis: [data type, sorted set]
  first-server: [resp]
  inside-a-key: [activedefrag, listpack, quicklist, sds, skip list, skiplist, sorted set a skip list, rehash, rehashing,
    string or hash, string or a hash, bitmap, hyperloglog, geo, memcached, 'SDS, listpack and quicklist', 'Why is
      a sorted set a skip list?', incremental rehashing, string or hash for an object, 'bitmap, HyperLogLog and
      GEO', Redis vs Memcached]
  benchmark: [redis-benchmark, latency, throughput, pipeline, redis fast, redis so fast, redis is fast, event loop,
    multiplexing, epoll, i/o thread, io-threads, 'Why is Redis fast?', I/O multiplexing, Redis 6.0 I/O threads]
  read-write-split: [replicaof, stale read, WAIT, expire on a replica, expire on replica, 'How do keys expire on
      a replica?']
  how-replicas-sync: [psync, backlog]
  persistence: [rdb, aof, bgsave, appendfsync, hybrid persistence, cold backup, hot backup, huge page, 'What is
      hybrid persistence?']
  automatic-failover: [sentinel, down-after-milliseconds]
  how-sentinels-agree: [quorum, split brain, min-replicas-to-write, qourum]
  build-a-cluster: [cluster meet, cluster nodes]
  slots-and-redirection: [MOVED, ASK, hash slot, hash tag]
  failure-and-consistency: [pfail]
  maintenance: [reshard, rebalance]
  limits-of-gossip: [gossip, 16384 slots, '16,384 slots', 'Why 16384 slots?']
  consistent-hashing: [consistent hashing, ketama, consistent hasjing]
  ring-proxy: [twemproxy, Twemproxxy]
  failing-shards: [auto_eject_hosts]
  which-mode: [sentinel vs cluster, cluster vs sentinel, sentinel or cluster, cluster or sentinel, Sentinel vs.
      Cluster, sentinel vs clustr]
  cache-aside: [cache-aside, double delete, stale set, asyncio]
  stampede: [stampede, thundering herd, penetration, avalanche, single flight, bloom filter]
  hot-keys: [hot key, big key, slowlog, bigkeys, hotkeys, unlink, client tracking]
  locks: [lock, locks, distributed lock, redlock, fencing token, redlok]
  eviction: [eviction, maxmemory, lru, lfu, miss ratio, active expiry, passive expiry]
  on-call: [metastable failure, load shedding, cold cache, goodput]
  two-level-caches: [two-level cache, local cache, near cache]
  test-your-code: [pytest, fakeredis, fixture, fixtures]
  failed-delete: [outbox, change data capture, cdc, canal, debezium, dual write, read-through, write-through]
  queues: [write-behind, job queue, list or stream, list or a stream, consumer group, delayed job, delay queue,
    delayed queue, message queue, 'message queue: list or stream?', delayed jobs]
  sold-twice: [transaction, rollback, optimistic locking, rate limiter, flash sale, idempotency key, evalsha, token
      bucket]
  invalidating-pages: [cache tags, delete keys by pattern, versioned key, what belongs in a cache key]
  deploying: [rolling deploy, expand and contract, pickle, key prefix, serialization]
  what-to-watch: [alert, alerts, prometheus, promtool, redis_exporter, errorstats]
  changing-a-running-system: [upgrade, rdb version, nat, announce-ip, managed service]
  sentinel-in-containers: [kubernetes, docker, statefulset, resolve-hostnames]
  appendix-spring-boot: [spring boot]
zh:
  meet-redis: [数据类型, 有序集合]
  inside-a-key: [跳表, 渐进式rehash, 字符串还是哈希, 位图, SDS、listpack 和 quicklist, 有序集合为什么用跳表, 渐进式 rehash, 对象用 String 还是 Hash,
    位图、HyperLogLog 和 GEO, Redis 和 Memcached 的区别]
  benchmark: [事件循环, 多路复用, i/o线程, 性能测试, 吞吐量, 管道, 协调遗漏, 响应时间, 每秒查询数, Redis性能测试, 吞吐量TPS, 每秒查询率QPS, Redis 为什么快, I/O
      多路复用, Redis 6.0 多线程]
  read-write-split: [读写分离, 主从复制, 复制延迟, 从节点 过期, Redis读写分离, 从节点如何处理过期 key]
  how-replicas-sync: [全量同步, 增量同步, 复制积压缓冲区, Redis同步原理, 完整重同步, 部分重同步, ＰＳＹＮＣ]
  persistence: [持久化, 快照, 刷盘, 冷备, 混合持久化, 透明大页, 冷备和热备, 什么是混合持久化]
  manual-failover: [高可用, 手动故障转移, 高可用介绍, 手动主从切换]
  automatic-failover: [哨兵, 哨兵 新主节点, 故障转移, 主观下线, 客观下线, 故障迁移, 自动故障迁移, Sentinel介绍]
  how-sentinels-agree: [脑裂, 多数派, 法定人数]
  passwords: [密码, 设置Redis密码]
  build-a-cluster: [集群, Redis内置集群, 搭建集群, 集群原理]
  slots-and-redirection: [哈希槽, 哈希标签, 重定向, 哈希槽的使用]
  failure-and-consistency: [疑似下线, 集群 写入丢失]
  maintenance: [重新分片, 缩容, 添加 节点, 移除 节点, 分片重哈希, 移除节点, 添加节点]
  limits-of-gossip: [16384个槽, Gossip的缺陷, 为什么是 16384 个槽]
  consistent-hashing: [一致性哈希, 哈希环, 虚拟节点, 取模, 一致性哈希算法, 传统哈希方案]
  ring-proxy: [代理, twemproxy介绍, twemproxy实现hash分片, twemproxy安装]
  failing-shards: [摘除]
  which-mode: [选型]
  cache-aside: [旁路缓存, 延迟双删]
  queues: [任务队列, 延迟任务, Redis 如何实现消息队列, 延迟队列]
  stampede: [缓存击穿, 缓存穿透, 缓存雪崩, 击穿, 雪崩, 布隆过滤器, 逻辑过期, 缓存空值, 请求合并, 互斥锁, 什么是 Redis 缓存击穿？, redis雪崩]
  hot-keys: [热key, 大key, 慢查询日志, 热点 Key]
  locks: [锁, 分布式锁, 看门狗]
  eviction: [内存淘汰, 淘汰策略, 惰性删除, 定期删除]
  on-call: [亚稳态故障, 过载保护]
  two-level-caches: [两级缓存, 本地缓存, 多级缓存, 二级缓存]
  sold-twice: [事务, 乐观锁, 秒杀, 超卖, 幂等, 令牌桶, 如何防止超卖]
  invalidating-pages: [缓存标签, 按模式删除]
  deploying: [滚动部署, 序列化, 先扩展后收缩]
  what-to-watch: [监控, 告警]
  changing-a-running-system: [滚动升级]
  sentinel-in-containers: [容器, 编排]
  appendix-spring-boot: [整合SpringBoot, Sentinel整合SpringBoot, SpringDataRedis]
