# What the search knows beyond the pages' text. Write Latin letters in lowercase, without a space before them.

# The terms for which a lesson comes first, as in book/static/search-ranking.js.
topics:
  01-measure/meet-redis: [数据类型, 有序集合]
  01-measure/inside-a-key: [跳表, 渐进式rehash, 字符串还是哈希, 位图]
  01-measure/benchmark: [事件循环, 多路复用, i/o线程, 性能测试, 吞吐量, 管道, 协调遗漏, 响应时间, 每秒查询数]
  02-replication/read-write-split: [读写分离, 主从复制, 复制延迟, 从节点 过期]
  02-replication/how-replicas-sync: [全量同步, 增量同步, 复制积压缓冲区]
  02-replication/persistence: [持久化, 快照, 刷盘, 冷备, 混合持久化, 透明大页]
  03-sentinel/manual-failover: [高可用, 手动故障转移]
  03-sentinel/automatic-failover: [哨兵, 哨兵 新主节点, 故障转移, 主观下线, 客观下线]
  03-sentinel/how-sentinels-agree: [脑裂, 多数派, 法定人数]
  03-sentinel/passwords: [密码]
  04-cluster/build-a-cluster: [集群]
  04-cluster/slots-and-redirection: [哈希槽, 哈希标签, 重定向]
  04-cluster/failure-and-consistency: [疑似下线, 集群 写入丢失]
  04-cluster/maintenance: [重新分片, 扩容, 缩容, 添加 节点, 移除 节点]
  05-sharding/limits-of-gossip: [16384个槽]
  05-sharding/consistent-hashing: [一致性哈希, 哈希环, 虚拟节点, 取模]
  05-sharding/ring-proxy: [代理]
  05-sharding/failing-shards: [摘除]
  06-choosing/which-mode: [选型]
  07-caching/cache-aside: [旁路缓存, 延迟双删]
  07-caching/queues: [任务队列, 延迟任务]
  07-caching/stampede: [缓存击穿, 缓存穿透, 缓存雪崩, 击穿, 雪崩, 布隆过滤器, 逻辑过期, 缓存空值, 请求合并, 互斥锁]
  07-caching/hot-keys: [热key, 大key, 慢查询日志]
  07-caching/locks: [锁, 分布式锁, 看门狗]
  07-caching/eviction: [内存淘汰, 淘汰策略, 惰性删除, 定期删除]
  07-caching/on-call: [亚稳态故障, 过载保护]
  07-caching/two-level-caches: [两级缓存, 本地缓存]
  07-caching/sold-twice: [事务, 乐观锁, 秒杀, 超卖, 幂等, 令牌桶]
  08-on-call/what-to-watch: [监控, 告警]
  08-on-call/changing-a-running-system: [滚动升级]
  08-on-call/sentinel-in-containers: [容器, 编排]

# Words of a question. A page has to contain every other part of a query.
ignored: [什么是, 是什么, 为什么是, 为什么用, 有什么区别, 区别, 为什么, 怎么办, 怎么, 怎样, 如何, 解决方案, 解决, 防止, 避免, 原理, 模式, 机制, 整合, 集成, 介绍, 实现, 的使用, 的缺陷, 的]

# The book's term, and other common names for the same thing.
synonyms:
  事件循环: [为什么快, 为什么这么快, 为什么那么快, 单线程模型, 线程模型]
  快照: [为什么快照]  # which would otherwise be read as 为什么快
  多路复用: [i/o多路复用, io多路复用]
  i/o线程: [io线程, 多线程]
  跳表: [跳跃表, 有序集合为什么用跳表, zset为什么用跳表]
  渐进式rehash: [渐进式哈希, 渐进式重哈希]
  字符串还是哈希: [string还是hash]
  16384个槽: ["16384", 16384个, 16384个哈希槽, 16384个槽位]
  从节点 过期: [从节点过期, 从库过期, 从节点key过期, 从节点的key怎么过期, 从节点如何处理过期key]
  任务队列: [消息队列]
  哨兵 新主节点: [哨兵选主, 哨兵如何选主, 哨兵如何选择新主节点]
  延迟任务: [延迟队列, 延时队列, 延时任务]
  两级缓存: [多级缓存, 二级缓存]
  主节点: [主库, 主服务器]
  从节点: [从库, 从服务器, 副本节点]
  主从复制: [主从同步]
  复制延迟: [主从延迟]
  全量同步: [同步原理, 全量复制, 完整重同步, 完全重同步]
  增量同步: [增量复制, 部分重同步, 部分复制]
  复制积压缓冲区: [复制缓冲区, 积压队列]
  故障转移: [主从切换, 故障切换, 主备切换, 故障迁移]
  重新分片: [分片重哈希, 重哈希, 重分片, 集群维护]
  添加 节点: [添加节点]
  移除 节点: [移除节点, 删除节点]
  取模: [传统哈希方案, 传统哈希]
  每秒查询数: [每秒查询率]
  冷备: [冷备和热备, 热备]
  集群 写入丢失: [一致性保证]
  spring boot: [springboot, springdataredis]
  哨兵: [sentinel实现高可用, 高可用sentinel, 哨兵高可用]
  主观下线: [主观宕机]
  客观下线: [客观宕机]
  集群: [切片集群, 分片集群, 内置集群]
  哈希槽: [槽位, 插槽, hash槽, 散列槽, 数据分配]
  gossip: [流言协议, 流言]
  一致性哈希: [一致性哈希算法, 一致性hash算法, 一致性hash, 一致性散列]
  哈希环: [hash环]
  性能测试: [压测, 压力测试, 基准测试]
  管道: [流水线]
  协调遗漏: [协同遗漏]
  旁路缓存: [缓存旁路, 缓存一致性, 双写一致性, 缓存不一致, 数据库和缓存不一致, 缓存和数据库不一致, 缓存与数据库一致性]
  过期时间: [生存时间]
  定期删除: [过期策略]
  延迟双删: [延时双删]
  缓存击穿: [惊群效应, 惊群, 热点key失效]
  缓存空值: [缓存空对象, 空值缓存, 空对象]
  热key: [热点key, 热键]
  大key: [大键]
  慢查询日志: [慢日志]
  redlock: [红锁]
  内存淘汰: [内存驱逐, 缓存淘汰, 驱逐]
  告警: [报警]

# What the language switch searches the English edition for. Each topic needs an entry.
english:
  数据类型: data types
  有序集合: sorted set
  跳表: skip list
  哨兵 新主节点: sentinel new master
  渐进式rehash: incremental rehashing
  字符串还是哈希: string or hash
  位图: bitmap
  事件循环: event loop
  多路复用: multiplexing
  i/o线程: i/o threads
  从节点 过期: expire on a replica
  混合持久化: hybrid persistence
  透明大页: huge pages
  16384个槽: 16384 slots
  任务队列: job queue
  延迟任务: delayed job
  两级缓存: two-level cache
  本地缓存: local cache
  性能测试: benchmark
  响应时间: response time
  每秒查询数: qps
  冷备: cold backup
  高可用: high availability
  手动故障转移: manual failover
  集群 写入丢失: cluster lost writes
  取模: modulo
  吞吐量: throughput
  管道: pipeline
  协调遗漏: coordinated omission
  读写分离: splitting reads
  主从复制: replication
  复制延迟: replication lag
  全量同步: full sync
  增量同步: partial resync
  复制积压缓冲区: backlog
  持久化: persistence
  快照: snapshot
  刷盘: fsync
  哨兵: sentinel
  故障转移: failover
  主观下线: sdown
  客观下线: odown
  脑裂: split brain
  多数派: majority
  法定人数: quorum
  集群: cluster
  哈希槽: hash slot
  哈希标签: hash tag
  重定向: redirect
  疑似下线: pfail
  重新分片: reshard
  扩容: add master
  缩容: remove master
  添加 节点: add node
  移除 节点: remove node
  一致性哈希: consistent hashing
  哈希环: ring
  虚拟节点: virtual node
  代理: proxy
  摘除: eject
  选型: which mode
  旁路缓存: cache-aside
  延迟双删: double delete
  缓存击穿: stampede
  缓存穿透: penetration
  缓存雪崩: avalanche
  击穿: stampede
  雪崩: avalanche
  布隆过滤器: bloom filter
  逻辑过期: serve stale
  缓存空值: negative caching
  请求合并: single flight
  互斥锁: lock
  热key: hot key
  大key: big key
  慢查询日志: slowlog
  锁: lock
  分布式锁: distributed lock
  看门狗: watchdog
  内存淘汰: eviction
  淘汰策略: eviction policy
  亚稳态故障: metastable failure
  过载保护: load shedding
  事务: transaction
  乐观锁: optimistic locking
  令牌桶: token bucket
  惰性删除: passive expiry
  定期删除: active expiry
  秒杀: flash sale
  幂等: idempotency
  监控: monitoring
  告警: alert
  滚动升级: upgrade
  容器: docker
  编排: kubernetes
  主节点: master
  从节点: replica
  缓存: cache
  超卖: sold twice
  选举: election
  分片: shard
  客户端: client
  服务器: server
  密码: password
  宕机: crash
  值班: on call
  同步: sync
  过期时间: ttl
  超时: timeout
  内存: memory
  网络分区: partition
  限流: rate limiter
  慢命令: slow command
  穿透: penetration
  延迟: latency
