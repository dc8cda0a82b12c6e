spring:
  data:
    redis:
      sentinel:
        master: ${REDIS_SERVICE:mymaster}
        nodes: ${REDIS_SENTINELS:localhost:26379}
        password: ${REDIS_SENTINEL_PASSWORD:}
