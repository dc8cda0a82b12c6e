spring:
  data:
    redis:
      cluster:
        nodes: ${REDIS_NODES}
      lettuce:
        cluster:
          refresh:
            period: 5s
