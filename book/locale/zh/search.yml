# What the search knows about Chinese beyond the pages' text, in addition to book/search.yml.
# Nothing here names a page or a question.

# Words that say nothing about the subject.
stop_words: >-
  什么 为什么 为何 怎么 怎么办 怎么样 怎样 如何 哪些 哪个 多少 几个 是否 能否 能不能 可以 应该 需要 还是 或者 这么 那么
  之后 以后 时候 区别 介绍 原理 机制 实现 使用 解决 方案 请问 我们 一个 一直 我 的 了 吗 呢 是 和 与 在 有 会 要 该 把 被

# Names for the same thing. The book's term comes first.
synonyms:
  - [主节点, 主库, 主服务器]
  - [从节点, 从库, 从服务器, 副本]
  - [主从复制, 主从同步]
  - [复制延迟, 主从延迟]
  - [全量同步, 全量复制, 完整重同步, 完全重同步]
  - [增量同步, 增量复制, 部分重同步, 部分复制]
  - [复制积压缓冲区, 复制缓冲区, 积压队列]
  - [故障转移, 主从切换, 故障切换, 主备切换, 故障迁移]
  - [主观下线, 主观宕机]
  - [客观下线, 客观宕机]
  - [宕机, 挂了, 挂掉, 崩溃]
  - [集群, 切片集群, 分片集群, 内置集群]
  - [哈希, 散列]
  - [槽, 哈希槽, 槽位, 插槽]
  - [重新分片, 重分片, 分片重哈希]
  - [rehash, 重哈希]
  - [添加, 增加, 新增]
  - [移除, 删除]
  - [丢失, 丢]
  - [gossip, 流言协议]
  - [跳表, 跳跃表]
  - [i/o线程, 多线程]
  - [性能测试, 压测, 压力测试, 基准测试]
  - [管道, 流水线]
  - [协调遗漏, 协同遗漏]
  - [旁路缓存, 缓存旁路]
  - [两级缓存, 多级缓存, 二级缓存]
  - [任务队列, 消息队列]
  - [延迟任务, 延迟队列, 延时队列, 延时任务]
  - [延迟双删, 延时双删]
  - [过期时间, 生存时间]
  - [缓存击穿, 惊群]
  - [缓存空值, 缓存空对象, 空值缓存]
  - [key, 键]
  - [热key, 热点key, 热键]
  - [慢查询日志, 慢日志]
  - [redlock, 红锁]
  - [内存淘汰, 缓存淘汰, 驱逐]
  - [告警, 报警]
  - [习题单, 作业]
  - [评分, 批改, 打分]
  - [教师, 老师]

# The English for a term. It counts as a synonym, and the language switch translates a query with it.
english:
  数据类型: data types
  有序集合: sorted set
  跳表: skip list
  渐进式rehash: incremental rehashing
  位图: bitmap
  事件循环: event loop
  多路复用: multiplexing
  i/o线程: i/o threads
  混合持久化: hybrid persistence
  透明大页: huge pages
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
  一致性哈希: consistent hashing
  哈希环: ring
  虚拟节点: virtual node
  代理: proxy
  摘除: eject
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
  节点: node
  添加: add
  移除: remove
  扩容: scale out
  缩容: scale in
  字符串: string
  哈希: hash
  槽: slot
