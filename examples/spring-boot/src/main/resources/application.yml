spring:
  cache:
    type: redis  # or Spring picks Redisson's JCache, if it's there
    redis:
      time-to-live: 10m
  data:
    redis:
      host: ${REDIS_HOST:localhost}
      port: ${REDIS_PORT:6379}
      username: ${REDIS_USERNAME:}
      password: ${REDIS_PASSWORD:}
      timeout: 1s  # also ends blocking pops and stream listeners that wait longer
      connect-timeout: 1s
