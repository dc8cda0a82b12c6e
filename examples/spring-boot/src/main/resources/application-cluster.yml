spring:
  data:
    redis:
      cluster:
        nodes: ${REDIS_NODES:localhost:7001}
      lettuce:
        cluster:
          refresh:
            period: 5s
