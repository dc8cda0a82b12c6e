spring:
  data:
    redis:
      sentinel:
        master: ${REDIS_SERVICE:mymaster}
        nodes: ${REDIS_SENTINELS}
        password: ${REDIS_SENTINEL_PASSWORD:}
