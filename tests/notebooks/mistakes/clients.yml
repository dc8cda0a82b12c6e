1:
  - code: check_transfer("account:{ann}", "account:{bob}")
    says: CROSSSLOT
  - code: 'check_transfer("{account}", "{account}")'
    says: separate accounts
    exhaustive: true
  - code: 'check_transfer("{}account:ann", "{}account:bob")'
    says: CROSSSLOT
    exhaustive: true
  - code: 'check_transfer("{account:ann}", "{account:bob}")'
    says: CROSSSLOT
    exhaustive: true
  - code: 'check_transfer("ann:{bank}", "bob:{bank}")'
    right: true
    exhaustive: true
2:
  - code: 'check_count(lambda cluster: cluster.dbsize(target_nodes=cluster.PRIMARIES))'
    says: not just the items
  - code: 'check_count(lambda cluster: len(cluster.keys("item:*", target_nodes=cluster.RANDOM)))'
    says: only its own keys
  - code: 'check_count(lambda cluster: len(cluster.scan(match="item:*", count=100)[1]))'
    says: one SCAN call
  - code: 'check_count(lambda cluster: len(cluster.keys("item:*", target_nodes=cluster.ALL_NODES)))'
    right: true
    exhaustive: true
  - code: 'check_count(lambda cluster: len(cluster.keys("item*", target_nodes=cluster.PRIMARIES)))'
    says: not just the items
  - code: 'check_count(lambda cluster: len({key for key in cluster.scan_iter("item:*", count=7)}))'
    right: true
    exhaustive: true
  - code: 'check_count(lambda cluster: len(cluster.scan(match="item:*", count=1000)[1]))'
    says: one SCAN call
  - code: 'check_count(lambda cluster: 137)'
    says: 137 of 3500
  - code: |
      def count_items(cluster):
          names = set()
          for node in cluster.get_primaries():
              server = cluster.get_redis_connection(node)
              names.update(server.scan_iter(match="item:*", count=500))
          return len(names)
      check_count(count_items)
    right: true
    exhaustive: true
  - code: |
      def count_items(cluster):
          return len(cluster.keys("item:*", target_nodes=cluster.ALL_NODES))
      check_count(count_items)
    right: true
    exhaustive: true
3:
  - code: 'check_retry(lambda cluster, name, data, sleep: cluster.set(name, data))'
    says: ConnectionError
  - code: 'check_retry(lambda cluster, name, data, sleep: sleep(1))'
    says: without storing the key
  - code: |
      from redis import exceptions
      def retry(cluster, name, data, sleep):
          while True:
              try:
                  return cluster.set(name, data)
              except (exceptions.RedisError, exceptions.RedisClusterException):
                  sleep(1)
      check_retry(retry)
    says: still trying after 20 s
  - code: |
      from redis import exceptions
      def retry(cluster, name, data, sleep):
          for attempt in range(50):
              try:
                  return cluster.set(name, data)
              except exceptions.ClusterDownError:
                  sleep(0.2)
      check_retry(retry)
    says: ConnectionError
    exhaustive: true
  - code: |
      from redis import exceptions
      def retry(cluster, name, data, sleep):
          for attempt in range(10):
              try:
                  return cluster.set(name, data)
              except (exceptions.RedisError, exceptions.RedisClusterException):
                  sleep(10)
      check_retry(retry)
    says: Retry sooner
  - code: |
      from redis import exceptions
      def retry(cluster, name, data, sleep):
          for pause in (0.1, 0.2, 0.4, 0.8, 1.6, 3.2, 3.2, None):
              try:
                  return cluster.set(name, data)
              except (exceptions.RedisError, exceptions.RedisClusterException):
                  if pause is None:
                      raise
                  sleep(pause)
      check_retry(retry)
    right: true
    exhaustive: true
  - code: |
      from redis import exceptions
      def retry(cluster, name, data, sleep):
          for attempt in range(10):
              try:
                  return cluster.set(name, data)
              except (exceptions.RedisError, exceptions.RedisClusterException):
                  sleep(1)
      check_retry(retry)
    says: as if it had stored
  - code: |
      from redis import exceptions
      def retry(cluster, name, data, sleep):
          while True:
              try:
                  return cluster.set(name, data)
              except Exception:
                  pass
      check_retry(retry)
    says: still trying after 20 s
    exhaustive: true
  - code: |
      import time
      from redis import exceptions
      def retry(cluster, name, data, sleep):
          deadline = time.monotonic() + 10
          while True:
              try:
                  return cluster.set(name, data)
              except (exceptions.RedisError, exceptions.RedisClusterException):
                  if time.monotonic() > deadline:
                      raise
                  sleep(0.5)
      check_retry(retry)
    right: true
    exhaustive: true
  - code: |
      from time import monotonic as now
      def set_with_retry(cluster, name, data, sleep):
          deadline = now() + 12
          while True:
              try:
                  return cluster.set(name, data)
              except Exception:
                  if now() > deadline:
                      raise
                  sleep(0.5)
      check_retry(set_with_retry)
    right: true
    misjudged: true
  - code: |
      from redis.exceptions import RedisClusterException, RedisError
      def set_with_retry(cluster, name, data, sleep):
          waited, pause = 0, 0.125
          while True:
              try:
                  return cluster.set(name, data)
              except (RedisError, RedisClusterException):
                  if waited >= 10:
                      raise
              sleep(pause)
              waited += pause
              pause = min(pause * 2, 1)
      check_retry(set_with_retry)
    right: true
    exhaustive: true
  - code: |
      from redis import exceptions
      def set_with_retry(cluster, name, data, sleep):
          for attempt in range(4):  # 4 times 2.5 seconds is 10 seconds
              try:
                  return cluster.set(name, data)
              except (exceptions.RedisError, exceptions.RedisClusterException):
                  if attempt < 3:
                      sleep(2.5)
          raise TimeoutError("the cluster is still down")
      check_retry(set_with_retry)
    right: true
    exhaustive: true
