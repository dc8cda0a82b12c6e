spring:
  data:
    redis:
      sentinel:
        master: ${REDIS_SERVICE:mymaster}
        nodes: ${REDIS_SENTINELS}
        password: ${REDIS_SENTINEL_PASSWORD:}
      lettuce:
        # If Lettuce misses a failover, it stays on the old master until you reconnect.
        read-from: upstream
