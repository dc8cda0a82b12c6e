1:
  - code: |
      check_visit_counter(lambda r, visit_id: r.incr("visits"), lambda r: r.get("visits"))
    says: 3 instead of 2
  - code: |
      check_visit_counter(lambda r, visit_id: r.set("visits", 1), lambda r: r.get("visits"))
    says: After two normal visits, the count is 1
  - code: |
      def record_visit(r, visit_id):
          r.set("visits", int(r.get("visits") or 0) + 1)
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    says: Another client recorded a visit
  - code: |
      def record_visit(r, visit_id):
          if r.sadd("seen", visit_id):
              r.incr("visits")
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    says: 1 instead of 2
    exhaustive: true
  - code: |
      def record_visit(r, visit_id):
          if not r.sismember("seen", visit_id):
              r.incr("visits")
              r.sadd("seen", visit_id)
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    says: 3 instead of 2
  - code: |
      seen = set()
      def record_visit(r, visit_id):
          seen.add(visit_id)
      def count_visits(r):
          return len(seen)
      check_visit_counter(record_visit, count_visits)
    says: Keep what they must share in Redis
  - code: |
      def record_visit(r, visit_id):
          script = "if redis.call('SADD', KEYS[1], ARGV[1]) == 1 then redis.call('INCR', KEYS[2]) end"
          r.eval(script, 2, "seen", "visits", visit_id)
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    right: true
    exhaustive: true
  - code: |
      def record_visit(r, visit_id):
          with r.lock("lock"):
              r.incr("visits")
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    says: waiting for a lock
  - code: |
      def record_visit(r, visit_id):
          def add(pipe):
              if not pipe.sismember("seen", visit_id):
                  pipe.multi()
                  pipe.sadd("seen", visit_id).incr("visits")
          r.transaction(add, "seen")
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    right: true
    exhaustive: true
  - code: |
      def record_visit(r, visit_id):
          script = "if redis.call('GETSET', KEYS[1], ARGV[1]) ~= ARGV[1] then redis.call('INCR', KEYS[2]) end"
          r.eval(script, 2, "last", "visits", visit_id)
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    says: between a lost reply and the retry
  - code: |
      check_visit_counter(lambda r, visit_id: r.pfadd("visits", visit_id), lambda r: r.pfcount("visits"))
    says: It must be exact
  - code: |
      seen = set()
      def record_visit(r, visit_id):
          seen.add(visit_id)
          r.set("visits", len(seen))
      def count_visits(r):
          return int(r.get("visits"))
      check_visit_counter(record_visit, count_visits)
    says: Each call stands for another process
    misjudged: true
  - code: |
      RECORD = """
      if redis.call('SETNX', KEYS[1], 1) == 1 then
        redis.call('INCR', KEYS[2])
      end
      return 1
      """
      def record_visit(r, visit_id):
          r.eval(RECORD, 2, f"visit:seen:{visit_id}", "visit:total")
      def count_visits(r):
          return int(r.get("visit:total") or 0)
      check_visit_counter(record_visit, count_visits)
    right: true
    exhaustive: true
  - code: |
      def record_visit(r, visit_id):
          if r.set(f"seen:{visit_id}", 1, nx=True):
              r.incr("visits")
      def count_visits(r):
          return int(r.get("visits") or 0)
      check_visit_counter(record_visit, count_visits)
    says: 1 instead of 2
    exhaustive: true
  - code: |
      def record_visit(r, visit_id):
          r.set(f"visit:{visit_id}", 1, ex=1)
      def count_visits(r):
          return len(r.keys("visit:*"))
      check_visit_counter(record_visit, count_visits)
    says: Once your keys with a TTL have expired, the count is 0 instead of 2
    misjudged: true
  - code: |
      def record_visit(r, visit_id):
          r.sadd("visits", visit_id)
          r.expire("visits", 86400)
      def count_visits(r):
          return r.scard("visits")
      check_visit_counter(record_visit, count_visits)
    says: Once your keys with a TTL have expired, the count is 0 instead of 2
    misjudged: true
  - code: |
      def record_visit(r, visit_id):
          script = "if redis.call('SET', KEYS[1], 1, 'NX', 'EX', 1) then redis.call('INCR', KEYS[2]) end"
          r.eval(script, 2, f"seen:{visit_id}", "visits")
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    says: again 5 s later. The count is now 3 instead of 2
    misjudged: true
  - code: |
      def record_visit(r, visit_id):
          script = "if redis.call('SET', KEYS[1], 1, 'NX', 'EX', 60) then redis.call('INCR', KEYS[2]) end"
          r.eval(script, 2, f"seen:{visit_id}", "visits")
      def count_visits(r):
          return r.get("visits")
      check_visit_counter(record_visit, count_visits)
    right: true
    exhaustive: true
2:
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(3):
              try:
                  return r.set(key, value)
              except redis.ConnectionError:
                  time.sleep(0.1)
      check_retry_loop(set_with_retry)
    says: the key was never written
  - code: |
      def set_with_retry(r, key, value):
          r.set(key, value)
      check_retry_loop(set_with_retry)
    says: raised redis.ConnectionError
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          time.sleep(5)
          r.set(key, value)
      check_retry_loop(set_with_retry)
    says: Try first, then sleep
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(50):
              try:
                  return r.set(key, value)
              except redis.ConnectionError:
                  time.sleep(0.2)
          raise TimeoutError
      check_retry_loop(set_with_retry)
    says: The master hung
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          while True:
              try:
                  return r.set(key, value)
              except redis.RedisError:
                  time.sleep(0.5)
      check_retry_loop(set_with_retry)
    says: still trying after a minute
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(20):
              try:
                  return r.set(key, value)
              except redis.RedisError:
                  time.sleep(0.5)
      check_retry_loop(set_with_retry)
    says: as if the write had succeeded
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for attempt in range(12):
              try:
                  return r.set(key, value)
              except redis.RedisError:
                  time.sleep(min(0.1 * 2**attempt, 2))
          return r.set(key, value)
      check_retry_loop(set_with_retry)
    right: true
    exhaustive: true
  - code: |
      from time import monotonic, sleep
      import redis
      def set_with_retry(r, key, value):
          deadline = monotonic() + 30
          while True:
              try:
                  return r.set(key, value)
              except (redis.ConnectionError, redis.TimeoutError):
                  if monotonic() > deadline:
                      raise
                  sleep(0.5)
      check_retry_loop(set_with_retry)
    right: true
    misjudged: true
  - code: |
      from time import monotonic, sleep

      from redis.exceptions import RedisError
      def set_with_retry(r, key, value):
          deadline = monotonic() + 30
          while True:
              try:
                  return r.set(key, value)
              except RedisError:
                  if monotonic() >= deadline:
                      raise
              sleep(0.5)
      check_retry_loop(set_with_retry)
    right: true
    exhaustive: true
  - code: |
      import time

      import redis
      def set_with_retry(r, key, value):
          for attempt in range(5):
              try:
                  return r.set(key, value)
              except redis.RedisError:
                  time.sleep(2 ** attempt)
          return r.set(key, value)  # a last try, which raises if it fails
      check_retry_loop(set_with_retry)
    says: Retry more often
    exhaustive: true
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          deadline = time.monotonic() + 3
          while True:
              try:
                  return r.set(key, value)
              except (redis.ConnectionError, redis.TimeoutError):
                  if time.monotonic() > deadline:
                      raise
                  time.sleep(0.2)
      check_retry_loop(set_with_retry)
    says: gave up before the failover had ended
    misjudged: true
  - code: |
      import redis
      def set_with_retry(r, key, value):
          try:
              return r.set(key, value)
          except redis.RedisError:
              raise RuntimeError("no master")
      check_retry_loop(set_with_retry)
    says: gave up before the failover had ended
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          try:
              return r.set(key, value)
          except redis.RedisError:
              time.sleep(8)
              raise
      check_retry_loop(set_with_retry)
    says: should have tried again
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          try:
              return r.set(key, value)
          except redis.RedisError:
              time.slep(1)
      check_retry_loop(set_with_retry)
    says: "in line 7: time.slep(1)"
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(30):
              try:
                  return r.set(key, value)
              except redis.RedisError as e:
                  time.sleep(0.5)
          raise e
      check_retry_loop(set_with_retry)
    says: "in line 9: raise e (Python forgets"
    misjudged: true
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(30):
              try:
                  return r.set(key, value)
              except redis.RedisError:
                  time.sleep(0.5)
          raise
      check_retry_loop(set_with_retry)
    says: "in line 9: raise (Python forgets"
    misjudged: true
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(30):
              try:
                  return r.set(key, value)
              except redis.RedisError:
                  time.sleep(0.5)
          raise "no master"
      check_retry_loop(set_with_retry)
    says: raised TypeError
    misjudged: true
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(30):
              try:
                  return r.set(key, value)
              except (ConnectionError, TimeoutError):
                  time.sleep(0.5)
          raise RuntimeError("no master")
      check_retry_loop(set_with_retry)
    says: Python's built-in ConnectionError
    misjudged: true
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(30):
              try:
                  return r.set(key, value)
              except (redis.ConnectionError, TimeoutError):
                  time.sleep(0.5)
          raise RuntimeError("no master")
      check_retry_loop(set_with_retry)
    says: Python's built-in TimeoutError
    misjudged: true
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(30):
              try:
                  return r.set(key, value)
              except redis.RedisError as e:
                  last = e
                  time.sleep(0.5)
          raise last
      check_retry_loop(set_with_retry)
    right: true
    exhaustive: true
  - code: |
      import time
      import redis
      def set_with_retry(r, key, value):
          for _ in range(30):
              try:
                  return r.set(key, value)
              except redis.RedisError:
                  time.sleep(0.5)
          raise ValueError("no master")
      check_retry_loop(set_with_retry)
    right: true
    exhaustive: true
