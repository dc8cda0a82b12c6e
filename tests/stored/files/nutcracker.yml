alpha:
  listen: 127.0.0.1:22121
  hash: fnv1a_64
  distribution: ketama
  redis: true
  timeout: 400
  auto_eject_hosts: true
  server_failure_limit: 1
  server_retry_timeout: 600
  servers:
    - 127.0.0.1:6379:1 redis-1
    - 127.0.0.1:6380:1 redis-2
    - 127.0.0.1:6381:1 redis-3
    - 127.0.0.1:6382:2 redis-4
