1:
  - code: |
      import redis

      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.RedisError:
              price = None
          if price is None:
              price = db[product]
              try:
                  cache.set(product, price, ex=5)
              except redis.RedisError:
                  pass
          return price

      check_safe_price(safe_price)
    says: waited for 2 commands
  - code: "check_safe_price(lambda cache, db, product: db[product])"
    says: Nothing was cached
  - code: |
      def safe_price(cache, product):
          return "10"

      check_safe_price(safe_price)
    says: safe_price() in line 1 must take 3 arguments
  - code: |
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except Exception:
              price = None
          if price is None:
              price = db[product]
              cache.set(product, price, ex=5)
          return price

      check_safe_price(safe_price)
    says: "safe_price() failed in line 8 (`cache.set("
  - code: |
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except Exception:
              pass
          if price is None:
              price = db[product]
              cache.set(product, price, ex=5)
          return price

      check_safe_price(safe_price)
    says: "safe_price() failed in line 6 (`if price is None:`): UnboundLocalError"
  - code: |
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except Exception:
              return
          if price is None:
              price = db[product]
              cache.set(product, price, ex=5)
          return price

      check_safe_price(safe_price)
    says: safe_price() in line 1 returned None
  - code: |
      import contextlib
      import redis

      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.RedisError:
              return db[product]
          if price is None:
              price = db[product]
              cache.set(product, price, ex=4)
          return price

      check_safe_price(safe_price)
    says: failed in line 11
  - code: |
      import contextlib
      import redis

      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.TimeoutError:
              return db[product]
          if price is None:
              price = db[product]
              with contextlib.suppress(redis.RedisError):
                  cache.set(product, price, ex=4)
          return price

      check_safe_price(safe_price)
    says: ConnectionError
  - code: |
      import contextlib
      import redis

      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.RedisError:
              return db[product]
          if price is None:
              price = db[product]
              with contextlib.suppress(redis.RedisError):
                  cache.set(product, price)
                  cache.expire(product, 4)
          return price

      check_safe_price(safe_price)
    says: without a TTL
  - code: |
      import contextlib
      import redis

      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except (redis.TimeoutError, redis.ConnectionError):
              return db[product]
          if price is None:
              price = db[product]
              with contextlib.suppress(redis.RedisError):
                  cache.set(product, price, px=3000)
          return price

      check_safe_price(safe_price)
    right: true
    exhaustive: true
  - code: |
      # A failed SET is tried again.
      import contextlib
      import time
      import redis
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.RedisError:
              return db[product]
          if price is None:
              price = db[product]
              for _ in range(2):
                  with contextlib.suppress(redis.RedisError):
                      cache.set(product, price, ex=4)
                      break
          return price
      check_safe_price(safe_price)
    says: waited for 2 commands
    misjudged: true
  - code: |
      # A failed SET is sent with the next call.
      import contextlib
      import time
      import redis
      unsent = {}
      def safe_price(cache, db, product):
          try:
              if product in unsent:
                  cache.set(product, unsent.pop(product), ex=4)
              price = cache.get(product)
          except redis.RedisError:
              return db[product]
          if price is None:
              price = db[product]
              try:
                  cache.set(product, price, ex=4)
              except redis.RedisError:
                  unsent[product] = price
          return price
      check_safe_price(safe_price)
    says: Redis is back, and the price has changed
    misjudged: true
  - code: |
      # It falls back on the last price that it saw.
      import contextlib
      import time
      import redis
      last = {}
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.RedisError:
              return last.get(product) or db[product]
          if price is None:
              price = db[product]
              with contextlib.suppress(redis.RedisError):
                  cache.set(product, price, ex=4)
          last[product] = price
          return price
      check_safe_price(safe_price)
    says: Redis failed after 0
    misjudged: true
  - code: |
      # The circuit breaker never closes.
      import contextlib
      import time
      import redis
      failures = []
      def safe_price(cache, db, product):
          if failures:
              return db[product]
          try:
              price = cache.get(product)
          except redis.RedisError:
              failures.append(product)
              return db[product]
          if price is None:
              price = db[product]
              with contextlib.suppress(redis.RedisError):
                  cache.set(product, price, ex=4)
          return price
      check_safe_price(safe_price)
    says: still weren't cached
    misjudged: true
  - code: |
      # The key can expire between EXISTS and GET.
      import contextlib
      import time
      import redis
      def safe_price(cache, db, product):
          with contextlib.suppress(redis.RedisError):
              if cache.exists(product):
                  return cache.get(product)
              cache.set(product, db[product], ex=4)
          return db[product]
      check_safe_price(safe_price)
    says: The key expired after 1
    misjudged: true
  - code: |
      # Every call renews the TTL.
      import contextlib
      import time
      import redis
      def safe_price(cache, db, product):
          with contextlib.suppress(redis.RedisError):
              price = cache.get(product) or db[product]
              cache.set(product, price, ex=4)
              return price
          return db[product]
      check_safe_price(safe_price)
    says: renewed the TTL
    misjudged: true
  - code: |
      # The circuit breaker closes after five seconds.
      import contextlib
      import time
      import redis
      failures = []
      def safe_price(cache, db, product):
          if failures and time.monotonic() < failures[-1] + 5:
              return db[product]
          try:
              price = cache.get(product)
          except redis.RedisError:
              failures.append(time.monotonic())
              return db[product]
          if price is None:
              price = db[product]
              with contextlib.suppress(redis.RedisError):
                  cache.set(product, price, ex=4)
          return price
      check_safe_price(safe_price)
    right: true
    exhaustive: true
  - code: |
      # The value and its TTL are one transaction.
      import contextlib
      import time
      import redis
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.RedisError:
              return db[product]
          if price is None:
              price = db[product]
              with contextlib.suppress(redis.RedisError):
                  cache.pipeline().set(product, price).expire(product, 4).execute()
          return price
      check_safe_price(safe_price)
    right: true
    exhaustive: true
  - code: |
      # A PING decides whether Redis is up.
      import redis
      def safe_price(cache, db, product):
          try:
              cache.ping()
          except redis.RedisError:
              return db[product]
          if (price := cache.get(product)) is None:
              cache.set(product, price := db[product], ex=4)
          return price
      check_safe_price(safe_price)
    says: TimeoutError
    exhaustive: true
  # The first Redis error ends all use of Redis for that call, and the database's price is returned.
  - code: |
      from contextlib import suppress

      from redis.exceptions import RedisError


      def safe_price(cache, db, product):
          price = None
          with suppress(RedisError):
              price = cache.get(product)
              if price is None:
                  price = db[product]
                  cache.set(product, price, px=4000)
          return db[product] if price is None else price


      check_safe_price(safe_price)
    right: true
    exhaustive: true
  # It treats a failed GET as a miss and still tries the SET, so the user waits for an unreachable
  # Redis twice.
  - code: |
      import redis


      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.RedisError:
              price = None
          if price is None:
              price = db[product]
              try:
                  cache.set(product, price, ex=4)
              except redis.RedisError:
                  pass
          return price


      check_safe_price(safe_price)
    says: waited for 2 commands
    exhaustive: true
2:
  - code: |
      # The line is counted from the top of the cell.

      def test_coupon_works_once(lab_client):
          cold_cache()

      check_test(test_coupon_works_once)
    says: "test_coupon_works_once() failed in line 4 (`cold_cache()`): NameError"
  - code: |
      def test_coupon_works_once(lab_client):
          db = {}
          assert redeem(lab_client, db, "WELCOME")
          assert not redeem(lab_client, db, "WELCOME")

      check_test(test_coupon_works_once)
    says: passes on the broken code too
  - code: |
      def test_coupon_works_once(lab_client, cold_cache):
          assert redeem(lab_client, {}, "WELCOME")
          cold_cache()
          assert not redeem(lab_client, {}, "WELCOME")

      check_test(test_coupon_works_once)
    says: doesn't pass on correct code
  - code: |
      def test_coupon(lab_client):
          db = {}
          assert redeem(lab_client, db, "WELCOME")
          assert "WELCOME" in db

      check_test(test_coupon)
    says: accepts a coupon twice
  - code: |
      def test_coupon(lab_client):
          db = {}
          assert redeem(lab_client, db, "WELCOME")
          assert not lab_client.keys()

      check_test(test_coupon)
    says: doesn't pass on correct code
  - code: |
      def test_coupon(lab_client, cold_cache):
          db = {}
          assert redeem(lab_client, db, "WELCOME")
          cold_cache()
          assert redeem(lab_client, db, "WELCOME")

      check_test(test_coupon)
    says: doesn't pass on correct code
    exhaustive: true
  - code: |
      import pytest

      def test_coupon(lab_client):
          db = {}
          assert redeem(lab_client, db, "WELCOME")
          lab_client.flushall()
          if redeem(lab_client, db, "WELCOME"):
              pytest.fail("The coupon worked twice.")

      check_test(test_coupon)
    right: true
  - code: |
      # It redeems twice, but asserts something else.
      def test_coupon(lab_client, cold_cache):
          db = {}
          redeem(lab_client, db, "WELCOME")
          cold_cache()
          redeem(lab_client, db, "WELCOME")
          assert "WELCOME" in db
      check_test(test_coupon)
    says: accepts a coupon twice
    misjudged: true
  - code: |
      # Each of two runs accepts the coupon once.
      import pytest
      @pytest.mark.parametrize("lab_seed", [1, 2])
      def test_coupon(lab_client, lab_seed):
          db = {}
          assert redeem(lab_client, db, "WELCOME")
          assert db
      check_test(test_coupon)
    says: accepts a coupon twice
    misjudged: true
  - code: |
      # Three customers, but Redis forgets nothing.
      def test_coupon(lab_client):
          db = {}
          assert sum(redeem(lab_client, db, "WELCOME") for _ in range(3)) == 1
      check_test(test_coupon)
    says: passes on the broken code too
    exhaustive: true
  - code: |
      # The failover comes after the replica has the coupon.
      def test_coupon(lab_client, failover):
          db = {}
          assert redeem(lab_client, db, "WELCOME")
          time.sleep(1)
          failover()
          assert not redeem(lab_client, db, "WELCOME")
      check_test(test_coupon)
    says: passes on the broken code too
    exhaustive: true
  - code: |
      # The late retry fails only because Redis is unreachable.
      def test_coupon(lab_client, cold_cache, partition):
          db = {}
          redeem(lab_client, db, "WELCOME")
          cold_cache()
          redeem(lab_client, db, "WELCOME")
          with partition():
              assert not redeem(lab_client, db, "WELCOME")
      check_test(test_coupon)
    says: accepts a coupon twice
    misjudged: true
  - code: |
      # A failover loses the SET.
      def test_coupon(lab_client, partition, failover):
          db = {}
          with partition("replicas"):
              assert redeem(lab_client, db, "WELCOME")
              failover()
          assert not redeem(lab_client, db, "WELCOME")
      check_test(test_coupon)
    right: true
    exhaustive: true
  - code: |
      # It counts the coupons A, B and A again.
      def test_coupon(lab_client, cold_cache):
          db = {}
          accepted = []
          for coupon in "ABA":
              accepted += [coupon] * redeem(lab_client, db, coupon)
              cold_cache()
          assert accepted == ["A", "B"]
      check_test(test_coupon)
    right: true
    misjudged: true
  - code: |
      # The second call gets another database.
      def test_coupon_works_once(lab_client, cold_cache):
          assert redeem(lab_client, {}, "WELCOME")
          cold_cache()
          assert not redeem(lab_client, {}, "WELCOME")
      check_test(test_coupon_works_once)
    says: doesn't pass on correct code
    exhaustive: true
  # The first redemption never reaches the replica, the master dies, and the test counts how often
  # the coupon was accepted.
  - code: |
      def redeem(cache, db, coupon):
          return bool(cache.set(f"used:{coupon}", 1, nx=True))


      def test_coupon_works_once(failover, partition, lab_client):
          db, accepted = {}, []

          def attempt():
              accepted.append(bool(redeem(lab_client, db, "SPRING")))

          with partition("replicas"):
              attempt()
              failover()
          attempt()
          assert accepted == [True, False], f"accepted {sum(accepted)} times"


      check_test(test_coupon_works_once)
    right: true
    exhaustive: true
  # The second attempt gets a new, empty db, so the test also fails on a correct redeem.
  - code: |
      def redeem(cache, db, coupon):
          return bool(cache.set(f"used:{coupon}", 1, nx=True))


      def test_coupon_works_once(lab_client, partition, failover):
          with partition("replicas"):
              assert redeem(lab_client, {}, "WELCOME")
              failover()
          assert not redeem(lab_client, {}, "WELCOME")


      check_test(test_coupon_works_once)
    says: doesn't pass on correct code
    exhaustive: true
3:
  - code: |
      async def calm_get(cache, db, key):
          value = await cache.get(key)
          if value is None:
              value = await db.read(key)
              await cache.set(key, value, ex=60, nx=True)
          return value

      check_cold_cache(calm_get)
    says: "test_cold_cache[seed5] failed: calm_get() timed out after 1 s in line 4"
  - code: |
      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if cache.set(f"lock:{key}", 1, nx=True, ex=1):
                  await cache.set(key, await db.read(key), ex=60)
          return value

      check_cold_cache(calm_get)
    says: calm_get() calls cache.set without `await` in line 3
  - code: |
      import asyncio

      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
                  value = await db.read(key)
                  await cache.set(key, value, ex=60)
                  return value
              await asyncio.sleep(0.05)
          return value

      check_cold_cache(calm_get)
    says: release
  - code: |
      import asyncio

      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if await cache.set(f"lock:{key}", 1, nx=True):
                  value = await db.read(key)
                  await cache.set(key, value, ex=60)
                  await cache.delete(f"lock:{key}")
                  return value
              await asyncio.sleep(0.05)
          return value

      check_cold_cache(calm_get)
    says: crashed
  - code: |
      import asyncio

      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if await cache.set(f"lock:{key}", 1, nx=True):
                  await cache.expire(f"lock:{key}", 1)
                  value = await db.read(key)
                  await cache.set(key, value, ex=60)
                  await cache.delete(f"lock:{key}")
                  return value
              await asyncio.sleep(0.05)
          return value

      check_cold_cache(calm_get)
    says: crashed
  - code: |
      import asyncio

      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
                  value = await db.read(key)
                  await cache.set(key, value)
                  await cache.delete(f"lock:{key}")
                  return value
              await asyncio.sleep(0.05)
          return value

      check_cold_cache(calm_get)
    says: TTL
  - code: |
      import asyncio

      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if await cache.set(f"{key}:loading", 1, nx=True, px=2000):
                  value = await db.read(key)
                  await cache.set(key, value, ex=60)
                  await cache.delete(f"{key}:loading")
                  return value
              await asyncio.sleep(0.02)
          return value

      check_cold_cache(calm_get)
    right: true
    exhaustive: true
  - code: |
      # The lock is EXISTS, and then SET.
      import asyncio
      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if not await cache.exists(f"lock:{key}"):
                  await cache.set(f"lock:{key}", 1, ex=1)
                  try:
                      value = await db.read(key)
                      await cache.set(key, value, ex=60)
                      return value
                  finally:
                      await cache.delete(f"lock:{key}")
              await asyncio.sleep(0.05)
          return value
      check_cold_cache(calm_get)
    says: queries for that row
    misjudged: true
  - code: |
      # A request that didn't get the lock releases it too.
      import asyncio
      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              try:
                  if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
                      value = await db.read(key)
                      await cache.set(key, value, ex=60)
                      return value
                  await asyncio.sleep(0.15)
              finally:
                  await cache.delete(f"lock:{key}")
          return value
      check_cold_cache(calm_get)
    says: queries for that row
    misjudged: true
  - code: |
      # Once the lock is gone, the waiters all query.
      import asyncio
      async def calm_get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
              try:
                  value = await db.read(key)
                  await cache.set(key, value, ex=60)
                  return value
              finally:
                  await cache.delete(f"lock:{key}")
          while await cache.exists(f"lock:{key}"):
              await asyncio.sleep(0.02)
          return await cache.get(key) or await db.read(key)
      check_cold_cache(calm_get)
    says: queries for that row
    misjudged: true
  - code: |
      # Once the lock is gone, the waiters count on a value.
      import asyncio
      async def calm_get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
              try:
                  value = await db.read(key)
                  await cache.set(key, value, ex=60)
                  return value
              finally:
                  await cache.delete(f"lock:{key}")
          while await cache.exists(f"lock:{key}"):
              await asyncio.sleep(0.02)
          return await cache.get(key)
      check_cold_cache(calm_get)
    says: returned a wrong value
    misjudged: true
  - code: |
      # Waiters never try the lock again.
      import asyncio
      async def calm_get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
              try:
                  value = await db.read(key)
                  await cache.set(key, value, ex=60)
                  return value
              finally:
                  await cache.delete(f"lock:{key}")
          while (value := await cache.get(key)) is None:
              await asyncio.sleep(0.05)
          return value
      check_cold_cache(calm_get)
    says: timed out after 1 s
    misjudged: true
  - code: |
      # Every try renews the lock.
      import asyncio
      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              tries, _ = await cache.pipeline().incr(f"lock:{key}").expire(f"lock:{key}", 1).execute()
              if tries == 1:
                  try:
                      value = await db.read(key)
                      await cache.set(key, value, ex=60)
                      return value
                  finally:
                      await cache.delete(f"lock:{key}")
              await asyncio.sleep(0.05)
          return value
      check_cold_cache(calm_get)
    says: reads still failed
    misjudged: true
  - code: |
      # The value and its TTL are set concurrently.
      import asyncio
      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
                  try:
                      value = await db.read(key)
                      await asyncio.gather(cache.set(key, value), cache.expire(key, 60))
                      return value
                  finally:
                      await cache.delete(f"lock:{key}")
              await asyncio.sleep(0.05)
          return value
      check_cold_cache(calm_get)
    says: without a TTL
    misjudged: true
  - code: |
      # Requests share a task in the process.
      import asyncio
      tasks = {}
      async def calm_get(cache, db, key):
          async def load():
              value = await db.read(key)
              await cache.set(key, value, ex=60)
              return value
          if (value := await cache.get(key)) is not None:
              return value
          if key not in tasks:
              tasks[key] = asyncio.create_task(load())
              tasks[key].add_done_callback(lambda _: tasks.pop(key))
          return await asyncio.shield(tasks[key])
      check_cold_cache(calm_get)
    right: true
    exhaustive: true
  - code: |
      # It uses redis-py's lock, and looks again inside it.
      import asyncio
      async def calm_get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          async with cache.lock(f"lock:{key}", timeout=2, sleep=0.01):
              if (value := await cache.get(key)) is None:
                  value = await db.read(key)
                  await cache.set(key, value, ex=60)
              return value
      check_cold_cache(calm_get)
    right: true
    exhaustive: true
  - code: |
      # The lock outlasts a crash by ten seconds.
      import asyncio
      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if await cache.set(f"lock:{key}", 1, nx=True, ex=10):
                  try:
                      await cache.set(key, value := await db.read(key), ex=60)
                      return value
                  finally:
                      await cache.delete(f"lock:{key}")
              await asyncio.sleep(0.05)
          return value
      check_cold_cache(calm_get)
    says: reads still failed
    exhaustive: true
  - code: |
      # The lock expires during a slow query.
      import asyncio
      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if await cache.set(f"lock:{key}", 1, nx=True, px=200):
                  try:
                      await cache.set(key, value := await db.read(key), ex=60)
                      return value
                  finally:
                      await cache.delete(f"lock:{key}")
              await asyncio.sleep(0.05)
          return value
      check_cold_cache(calm_get)
    says: while the first was running
    misjudged: true
  # A per-key lock with an owner and a two-second TTL lets one request query, and it is released as
  # soon as that request ends.
  - code: |
      from asyncio import sleep
      from uuid import uuid4

      UNLOCK = """
      if redis.call('GET', KEYS[1]) == ARGV[1] then
          return redis.call('DEL', KEYS[1])
      end
      return 0
      """


      async def load(cache, db, key):
          value = await cache.get(key)  # the last holder may have just finished
          if value is None:
              value = await db.read(key)
              await cache.set(key, value, ex=60)
          return value


      async def calm_get(cache, db, key):
          lock, owner = f"{key}:loading", uuid4().hex
          while True:
              value = await cache.get(key)
              if value is not None:
                  return value
              if await cache.set(lock, owner, nx=True, px=2000):
                  break
              await sleep(0.03)
          try:
              return await load(cache, db, key)
          finally:
              await cache.eval(UNLOCK, 1, lock, owner)


      check_cold_cache(calm_get)
    right: true
    exhaustive: true
  # It takes the lock with SETNX and adds the TTL separately, so a crash between the two blocks the
  # key forever.
  - code: |
      import asyncio


      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              has_lock = await cache.setnx(f"lock:{key}", 1)
              if has_lock:
                  try:
                      await cache.expire(f"lock:{key}", 1)
                      value = await db.read(key)
                      await cache.set(key, value, ex=60)
                      return value
                  finally:
                      await cache.delete(f"lock:{key}")
              await asyncio.sleep(0.05)
          return value


      check_cold_cache(calm_get)
    says: (`await cache.expire(
    misjudged: true
