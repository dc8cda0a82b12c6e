1:
  - code: |
      async def buy_bundle(cache, first, second):
          async with cache.pipeline() as pipe:
              while True:
                  try:
                      await pipe.watch(first)
                      if min(map(int, await pipe.mget(first, second))) < 1:
                          return False
                      pipe.multi()
                      await pipe.decr(first).decr(second).execute()
                      return True
                  except redis.WatchError:
                      continue
      check_bundle(buy_bundle)
    says: more than there were
  - code: |
      async def buy_bundle(cache, first, second):
          async with cache.pipeline() as pipe:
              await pipe.watch(first, second)
              if min(map(int, await pipe.mget(first, second))) < 1:
                  return False
              pipe.multi()
              try:
                  await pipe.decr(first).decr(second).execute()
              except redis.WatchError:
                  return False
              return True
      check_bundle(buy_bundle)
    says: was refused although
  - code: |
      async def buy_bundle(cache, first, second):
          if await cache.decr(first) < 0:
              await cache.incr(first)
              return False
          if await cache.decr(second) < 0:
              await cache.incr(second)
              await cache.incr(first)
              return False
          return True
      check_bundle(buy_bundle)
    says: crashes
    exhaustive: true
  - code: |
      async def buy_bundle(cache, first, second):
          return await cache.eval(
              "for _, key in ipairs(KEYS) do "
              "if tonumber(redis.call('GET', key)) < 1 then return 0 end "
              "redis.call('DECR', key) end return 1", 2, first, second)
      check_bundle(buy_bundle)
    says: doesn't match what was sold
    exhaustive: true
  - code: |
      async def buy_bundle(cache, first, second):
          take = cache.register_script(
              "for _, key in ipairs(KEYS) do "
              "if tonumber(redis.call('GET', key)) < 1 then return 0 end end "
              "for _, key in ipairs(KEYS) do redis.call('DECR', key) end return 1")
          return await take([first, second])
      check_bundle(buy_bundle)
    right: true
  - code: |
      async def buy_bundle(cache, first, second):
          async with cache.pipeline() as pipe:
              await pipe.watch(first, second)
              while True:
                  try:
                      if min(map(int, await cache.mget(first, second))) < 1:
                          return False
                      pipe.multi()
                      await pipe.decr(first).decr(second).execute()
                      return True
                  except redis.WatchError:
                      continue
      check_bundle(buy_bundle)
    says: more than there were
    misjudged: true
  - code: |
      async def buy_bundle(cache, first, second):
          async with cache.pipeline() as pipe:
              for _ in range(2):
                  try:
                      await pipe.watch(first, second)
                      if min(map(int, await pipe.mget(first, second))) < 1:
                          return False
                      pipe.multi()
                      await pipe.decr(first).decr(second).execute()
                      return True
                  except redis.WatchError:
                      continue
          return False
      check_bundle(buy_bundle)
    says: was refused although
    misjudged: true
  - code: |
      async def buy_bundle(cache, first, second):
          async with cache.pipeline() as pipe:
              await pipe.watch(first, second)
              while True:
                  try:
                      if min(map(int, await pipe.mget(first, second))) < 1:
                          return False
                      pipe.multi()
                      await pipe.decr(first).decr(second).execute()
                      return True
                  except redis.WatchError:
                      await pipe.watch(first)
      check_bundle(buy_bundle)
    says: more than there were
    misjudged: true
  - code: |
      import asyncio
      async def buy_bundle(cache, first, second):
          async with cache.pipeline() as pipe:
              while True:
                  try:
                      _, left = await asyncio.gather(pipe.watch(first, second), cache.mget(first, second))
                      if min(map(int, left)) < 1:
                          return False
                      pipe.multi()
                      await pipe.decr(first).decr(second).execute()
                      return True
                  except redis.WatchError:
                      continue
      check_bundle(buy_bundle)
    says: more than there were
    misjudged: true
  - code: |
      import asyncio
      async def buy_bundle(cache, first, second):
          if min(await asyncio.gather(cache.decr(first), cache.decr(second))) >= 0:
              return True
          await asyncio.gather(cache.incr(first), cache.incr(second))
          return False
      check_bundle(buy_bundle)
    says: crashes
    exhaustive: true
  - code: |
      async def buy_bundle(cache, first, second):
          return await cache.eval(
              "if redis.call('EXISTS', KEYS[3]) == 1 then return 1 end "
              "for i = 1, 2 do if tonumber(redis.call('GET', KEYS[i])) < 1 then return 0 end end "
              "redis.call('DECR', KEYS[1]) redis.call('DECR', KEYS[2]) "
              "redis.call('SET', KEYS[3], 1, 'EX', 60) return 1",
              3, first, second, f"done:{first}:{second}")
      check_bundle(buy_bundle)
    says: doesn't match what was sold
    misjudged: true
  - code: |
      async def buy_bundle(cache, first, second):
          async def take(pipe):
              left = [int(each) for each in await pipe.mget(first, second)]
              if min(left) > 0:
                  pipe.multi()
                  pipe.mset({first: left[0] - 1, second: left[1] - 1})
              return min(left) > 0
          return await cache.transaction(take, first, second, value_from_callable=True)
      check_bundle(buy_bundle)
    right: true
    exhaustive: true
  - code: |
      import asyncio
      async def buy_bundle(cache, first, second):
          for attempt in range(20):
              async with cache.pipeline() as pipe:
                  await pipe.watch(first, second)
                  if min(map(int, await asyncio.gather(cache.get(first), cache.get(second)))) < 1:
                      return False
                  pipe.multi()
                  try:
                      return bool(await pipe.decr(first).decr(second).execute())
                  except redis.WatchError:
                      await asyncio.sleep(0.001 * attempt)
          raise TimeoutError("too many conflicts")
      check_bundle(buy_bundle)
    right: true
    exhaustive: true
  - code: |
      # An asyncio.Lock takes the place of WATCH.
      import asyncio
      lock = asyncio.Lock()
      async def buy_bundle(cache, first, second):
          async with lock:
              if min(map(int, await cache.mget(first, second))) < 1:
                  return False
              await cache.pipeline().decr(first).decr(second).execute()
              return True
      check_bundle(buy_bundle)
    says: calls share no Python variable or lock
  - code: |
      # It refuses only if both are sold out.
      async def buy_bundle(cache, first, second):
          return 1 == await cache.eval(
              "if redis.call('GET', KEYS[1]) == '0' and redis.call('GET', KEYS[2]) == '0' then return 0 end "
              "redis.call('DECR', KEYS[1]) redis.call('DECR', KEYS[2]) return 1", 2, first, second)
      check_bundle(buy_bundle)
    says: more than there were
    exhaustive: true
  # One registered script checks every product before it takes any.
  - code: |
      TAKE_ALL = """
      for _, key in ipairs(KEYS) do
          if tonumber(redis.call('GET', key) or '0') <= 0 then return 0 end
      end
      for _, key in ipairs(KEYS) do
          redis.call('INCRBY', key, -1)
      end
      return 1
      """


      async def buy_bundle(cache, first, second):
          take_all = cache.register_script(TAKE_ALL)
          return bool(await take_all(keys=[first, second]))


      check_bundle(buy_bundle)
    right: true
    exhaustive: true
  # It watches only the first product, so another bundle can take the last of the second one between
  # the check and EXEC.
  - code: |
      from redis import WatchError


      async def buy_bundle(cache, first, second):
          async with cache.pipeline() as pipe:
              while True:
                  try:
                      await pipe.watch(first)
                      counts = await pipe.mget(first, second)
                      if min(map(int, counts)) < 1:
                          return False
                      pipe.multi()
                      pipe.decr(first).decr(second)
                      await pipe.execute()
                      return True
                  except WatchError:
                      continue


      check_bundle(buy_bundle)
    says: more than there were
    exhaustive: true
2:
  - code: |
      async def cancel(cache, order):
          if await cache.lrem("orders", 1, order):
              await cache.incr("stock")
      check_cancel(cancel)
    says: crashes
  - code: |
      async def cancel(cache, order):
          await cache.pipeline().lrem("orders", 1, order).incr("stock").execute()
      check_cancel(cancel)
    says: add up to
  - code: |
      async def cancel(cache, order):
          if order in await cache.lrange("orders", 0, -1):
              await cache.pipeline().lrem("orders", 1, order).incr("stock").execute()
      check_cancel(cancel)
    says: add up to
    exhaustive: true
  - code: |
      async def cancel(cache, order):
          await cache.eval("if redis.call('LREM', KEYS[2], 1, ARGV[1]) == 1 then "
                           "redis.call('INCR', KEYS[1]) redis.call('DEL', KEYS[3]) end",
                           3, "stock", "orders", f"done:{order}", order)
      check_cancel(cancel)
    says: late retry
  - code: |
      async def cancel(cache, order):
          await cache.eval("if redis.call('LREM', KEYS[2], 1, ARGV[1]) then "
                           "redis.call('INCR', KEYS[1]) end", 2, "stock", "orders", order)
      check_cancel(cancel)
    says: add up to
    exhaustive: true
  - code: |
      async def cancel(cache, order):
          await cache.eval("if redis.call('SET', KEYS[3], 1, 'NX') then "
                           "redis.call('LREM', KEYS[2], 1, ARGV[1]) redis.call('INCR', KEYS[1]) end",
                           3, "stock", "orders", f"cancelled:{order}", order)
      check_cancel(cancel)
    says: never placed
  - code: |
      async def cancel(cache, order):
          async def give_back(pipe):
              if order in await pipe.lrange("orders", 0, -1):
                  pipe.multi()
                  pipe.lrem("orders", 1, order).incr("stock")
          await cache.transaction(give_back, "orders")
      check_cancel(cancel)
    right: true
    exhaustive: true
  - code: |
      import redis
      async def cancel(cache, order):
          async with cache.pipeline() as pipe:
              await pipe.watch("orders")
              while order in await cache.lrange("orders", 0, -1):
                  try:
                      pipe.multi()
                      return await pipe.lrem("orders", 1, order).incr("stock").execute()
                  except redis.WatchError:
                      continue
      check_cancel(cancel)
    says: add up to
    misjudged: true
  - code: |
      import redis
      async def cancel(cache, order):
          for _ in range(2):
              async with cache.pipeline() as pipe:
                  try:
                      await pipe.watch("orders")
                      if order in await pipe.lrange("orders", 0, -1):
                          pipe.multi()
                          await pipe.lrem("orders", 1, order).incr("stock").execute()
                      return
                  except redis.WatchError:
                      continue
      check_cancel(cancel)
    says: the order is still there
    misjudged: true
  - code: |
      async def cancel(cache, order):
          await cache.eval(
              "if redis.call('EXISTS', KEYS[3]) == 1 and redis.call('SET', KEYS[4], 1, 'NX', 'EX', 3600) "
              "then redis.call('LREM', KEYS[2], 1, ARGV[1]) redis.call('INCR', KEYS[1]) end",
              4, "stock", "orders", f"done:{order}", f"canceled:{order}", order)
      check_cancel(cancel)
    says: clicked again 23 hours later
    misjudged: true
  - code: |
      async def cancel(cache, order):
          await cache.eval("if redis.call('LREM', KEYS[2], 1, ARGV[1]) == 1 then "
                           "redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[3], 0, 'EX', 60) end",
                           3, "stock", "orders", f"done:{order}", order)
      check_cancel(cancel)
    says: "the TTL of done:alice"
    misjudged: true
  - code: |
      async def cancel(cache, order):
          await cache.eval("if redis.call('SET', KEYS[3], 1, 'NX', 'EX', 5) and "
                           "redis.call('LREM', KEYS[2], 1, ARGV[1]) == 1 then "
                           "redis.call('INCR', KEYS[1]) end", 3, "stock", "orders", "canceling", order)
      check_cancel(cancel)
    says: the order is still there
    misjudged: true
  - code: |
      async def cancel(cache, order):
          await cache.eval("if redis.call('SET', KEYS[3], 1, 'NX') and "
                           "redis.call('LREM', KEYS[2], 1, ARGV[1]) == 1 then "
                           "redis.call('INCR', KEYS[1]) end",
                           3, "stock", "orders", f"canceled:{order}", order)
      check_cancel(cancel)
    says: before his purchase
    misjudged: true
  - code: |
      import asyncio
      async def cancel(cache, order):
          if order in await cache.lrange("orders", 0, -1):
              await asyncio.gather(cache.lrem("orders", 1, order), cache.incr("stock"))
      check_cancel(cancel)
    says: add up to
    exhaustive: true
  - code: |
      async def cancel(cache, order):
          await cache.eval("if redis.call('GET', KEYS[3]) == '1' then "
                           "redis.call('SET', KEYS[3], 'canceled', 'KEEPTTL') "
                           "redis.call('INCRBY', KEYS[1], redis.call('LREM', KEYS[2], 0, ARGV[1])) end",
                           3, "stock", "orders", f"done:{order}", order)
      check_cancel(cancel)
    right: true
    exhaustive: true
  - code: |
      async def cancel(cache, order):
          undo = cache.register_script(
              "redis.call('INCRBY', KEYS[1], redis.call('LREM', KEYS[2], -1, ARGV[1])) "
              "redis.call('SET', KEYS[3], 'canceled', 'EX', 86400)")
          await undo(["stock", "orders", f"done:{order}"], [order])
      check_cancel(cancel)
    right: true
    exhaustive: true
  - code: |
      # An asyncio.Lock keeps the clicks apart.
      import asyncio
      lock = asyncio.Lock()
      async def cancel(cache, order):
          async with lock:
              if order in await cache.lrange("orders", 0, -1):
                  await cache.pipeline().lrem("orders", 1, order).incr("stock").execute()
      check_cancel(cancel)
    says: calls share no Python variable or lock
    exhaustive: true
  - code: |
      # It takes LPOS's index 0 for a missing order.
      async def cancel(cache, order):
          async def give_back(pipe):
              if await pipe.lpos("orders", order):
                  pipe.multi()
                  pipe.lrem("orders", 1, order).incr("stock")
          await cache.transaction(give_back, "orders")
      check_cancel(cancel)
    says: the order is still there
    exhaustive: true
  # Under WATCH it removes the order and restocks in one transaction only if the order is still
  # listed, and it keeps the idempotency key.
  - code: |
      from redis.exceptions import WatchError


      async def cancel(cache, order):
          while True:
              async with cache.pipeline(transaction=True) as pipe:
                  try:
                      await pipe.watch("orders")
                      if order not in await pipe.lrange("orders", 0, -1):
                          return False
                      pipe.multi()
                      pipe.lrem("orders", 1, order)
                      pipe.incr("stock")
                      await pipe.execute()
                      return True
                  except WatchError:
                      pass


      check_cancel(cancel)
    right: true
    exhaustive: true
  # It also deletes the idempotency key, so a late retry of the purchase places the order again.
  - code: |
      CANCEL = """
      if redis.call('LREM', KEYS[2], 1, ARGV[1]) == 0 then return 0 end
      redis.call('INCR', KEYS[1])
      redis.call('DEL', KEYS[3])
      return 1
      """


      async def cancel(cache, order):
          keys = ["stock", "orders", f"done:{order}"]
          return await cache.eval(CANCEL, 3, *keys, order) == 1


      check_cancel(cancel)
    says: would place the order again
    exhaustive: true
3:
  - code: |
      async def allow_sliding(cache, user, request, now):
          await cache.zremrangebyscore(user, "-inf", now - 60)
          if await cache.zcard(user) >= 2:
              return False
          await cache.pipeline().zadd(user, {request: now}).expire(user, 60).execute()
          return True
      check_sliding(allow_sliding)
    says: 3 requests were allowed
  - code: |
      async def allow_sliding(cache, user, request, now):
          count, _ = await cache.pipeline().incr(user).expire(user, 60, nx=True).execute()
          return count <= 2
      check_sliding(allow_sliding)
    says: at 62 s was allowed
    exhaustive: true
  - code: |
      async def allow_sliding(cache, user, request, now):
          pipe = cache.pipeline().zremrangebyscore(user, "-inf", now - 60)
          pipe.zadd(user, {request: now}).expire(user, 60).zcard(user)
          return (await pipe.execute())[-1] <= 2
      check_sliding(allow_sliding)
    says: at 61 s was refused
    exhaustive: true
  - code: |
      async def allow_sliding(cache, user, request, now):
          return await cache.eval(
              "redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60) "
              "if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end "
              "redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1]) "
              "return redis.call('EXPIRE', KEYS[1], 60)", 1, user, request, now)
      check_sliding(allow_sliding)
    says: the reply is lost
  - code: |
      async def allow_sliding(cache, user, request, now):
          return await cache.eval(
              "redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60) "
              "if redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 1 end "
              "if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end "
              "return redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])", 1, user, request, now)
      check_sliding(allow_sliding)
    says: has no TTL
    exhaustive: true
  - code: |
      async def allow_sliding(cache, user, request, now):
          async def count(pipe):
              recent = await pipe.zrangebyscore(user, f"({now - 60}", "+inf")
              if request in recent or len(recent) >= 2:
                  return request in recent
              pipe.multi()
              pipe.zremrangebyscore(user, "-inf", now - 60)
              pipe.zadd(user, {request: now}).expire(user, 60)
              return True
          return await cache.transaction(count, user, value_from_callable=True)
      check_sliding(allow_sliding)
    right: true
    exhaustive: true
  - code: |
      import redis
      async def allow_sliding(cache, key, request, now):
          async with cache.pipeline() as pipe:
              await pipe.watch(key)
              while True:
                  recent = await cache.zrangebyscore(key, f"({now - 60}", "+inf")
                  if request in recent or len(recent) >= 2:
                      return request in recent
                  try:
                      pipe.multi()
                      return await pipe.zadd(key, {request: now}).expire(key, 60).execute()
                  except redis.WatchError:
                      continue
      check_sliding(allow_sliding)
    says: 3 requests were allowed
    misjudged: true
  - code: |
      import redis
      async def allow_sliding(cache, key, request, now):
          async with cache.pipeline() as pipe:
              await pipe.watch(key)
              recent = await cache.zrangebyscore(key, f"({now - 60}", "+inf")
              if request in recent or len(recent) >= 2:
                  return request in recent
              try:
                  pipe.multi()
                  return await pipe.zadd(key, {request: now}).expire(key, 60).execute()
              except redis.WatchError:
                  return await cache.zscore(key, request) is not None
      check_sliding(allow_sliding)
    says: Only 1 got through
    misjudged: true
  - code: |
      async def allow_sliding(cache, key, request, now):
          return await cache.eval(
              "redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[1] - 60) "
              "if redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 1 end "
              "if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end "
              "redis.call('ZADD', KEYS[1], ARGV[1], ARGV[1]) "
              "return redis.call('EXPIRE', KEYS[1], 60)", 1, key, now)
      check_sliding(allow_sliding)
    says: 3 requests were allowed
    exhaustive: true
  - code: |
      async def allow_sliding(cache, key, request, now):
          return await cache.eval(
              "if redis.call('EXISTS', KEYS[2]) == 1 then return 1 end "
              "redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60) "
              "if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end "
              "redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1]) redis.call('SET', KEYS[2], 1, 'EX', 10) "
              "return redis.call('EXPIRE', KEYS[1], 60)", 2, key, f"seen:{request}", request, now)
      check_sliding(allow_sliding)
    says: its retry at 55 s was refused
    misjudged: true
  - code: |
      async def allow_sliding(cache, key, request, now):
          return await cache.eval(
              "redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60) "
              "if not redis.call('ZSCORE', KEYS[1], ARGV[1]) and redis.call('ZCARD', KEYS[1]) >= 2 "
              "then return 0 end redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1]) "
              "return redis.call('EXPIRE', KEYS[1], 60)", 1, key, request, now)
      check_sliding(allow_sliding)
    says: at 61 s was refused
    misjudged: true
  - code: |
      async def allow_sliding(cache, key, request, now):
          if (await cache.zscore(key, request) or 0) > now - 60:
              return True
          return await cache.eval(
              "redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60) "
              "if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end "
              "redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1]) "
              "return redis.call('EXPIRE', KEYS[1], 60)", 1, key, request, now)
      check_sliding(allow_sliding)
    says: After a retry
    exhaustive: true
  - code: |
      async def allow_sliding(cache, key, request, now):
          pipe = cache.pipeline().zremrangebyscore(key, "-inf", now - 60)
          pipe.zadd(key, {request: now}, nx=True).expire(key, 60).zcard(key)
          _, is_new, _, count = await pipe.execute()
          if is_new and count > 2:
              await cache.zrem(key, request)
              return False
          return True
      check_sliding(allow_sliding)
    says: a third one got through
    misjudged: true
  - code: |
      import asyncio
      async def allow_sliding(cache, key, request, now):
          allowed, _ = await asyncio.gather(cache.eval(
              "redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60) "
              "if redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 1 end "
              "if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end "
              "return redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])", 1, key, request, now),
              cache.expire(key, 60))
          return allowed
      check_sliding(allow_sliding)
    says: has no TTL
    exhaustive: true
  - code: |
      async def allow_sliding(cache, key, request, now):
          return await cache.eval(
              "local time = redis.call('TIME') local now = time[1] + time[2] / 1e6 "
              "redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - 60) "
              "if redis.call('ZADD', KEYS[1], 'NX', now, ARGV[1]) == 0 then return 1 end "
              "if redis.call('ZCARD', KEYS[1]) > 2 then redis.call('ZREM', KEYS[1], ARGV[1]) return 0 end "
              "return redis.call('EXPIRE', KEYS[1], 61)", 1, key, request)
      check_sliding(allow_sliding)
    right: true
    exhaustive: true
  - code: |
      import json
      async def allow_sliding(cache, key, request, now):
          async def count(pipe):
              times = json.loads(await pipe.get(key) or "{}")
              times = {name: at for name, at in times.items() if at > now - 60}
              if request not in times and len(times) < 2:
                  times[request] = now
                  pipe.multi()
                  pipe.set(key, json.dumps(times), ex=60)
              return request in times
          return await cache.transaction(count, key, value_from_callable=True)
      check_sliding(allow_sliding)
    right: true
    exhaustive: true
  - code: |
      # It doesn't count a request that has overtaken this one.
      async def allow_sliding(cache, key, request, now):
          return await cache.eval("""
          redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60)
          if redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 1 end
          if redis.call('ZCOUNT', KEYS[1], ARGV[2] - 60, ARGV[2]) >= 2 then return 0 end
          redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])
          return redis.call('EXPIRE', KEYS[1], 60)""", 1, key, request, now) == 1
      check_sliding(allow_sliding)
    says: The request at 0.001 s was allowed
    misjudged: true
  - code: |
      # Only the first request sets the TTL.
      async def allow_sliding(cache, key, request, now):
          return 1 == await cache.eval("""
              redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60)
              if redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 1 end
              if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end
              redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])
              redis.call('EXPIRE', KEYS[1], 60, 'NX')
              return 1""", 1, key, request, now)
      check_sliding(allow_sliding)
    says: at 62 s was allowed
    exhaustive: true
  - code: |
      # It recognizes a retry before it drops the old entries.
      async def allow_sliding(cache, key, request, now):
          return 1 == await cache.eval("""
              if redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 1 end
              if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end
              redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - 60)
              redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])
              return redis.call('EXPIRE', KEYS[1], 60)""", 1, key, request, now)
      check_sliding(allow_sliding)
    says: at 61 s was refused
    exhaustive: true
  # It reads the window under WATCH, accepts a known ID, and trims, adds and sets the TTL in one
  # transaction.
  - code: |
      from redis.exceptions import WatchError

      WINDOW, LIMIT = 60, 2


      async def allow_sliding(cache, key, request, now):
          async with cache.pipeline() as pipe:
              while True:
                  try:
                      await pipe.watch(key)
                      times = dict(await pipe.zrange(key, 0, -1, withscores=True))
                      if str(request) in times:
                          return True
                      if sum(t > now - WINDOW for t in times.values()) >= LIMIT:
                          return False
                      pipe.multi()
                      pipe.zremrangebyscore(key, "-inf", now - WINDOW)
                      pipe.zadd(key, {request: now})
                      pipe.expire(key, WINDOW + 1)
                      await pipe.execute()
                      return True
                  except WatchError:
                      continue


      check_sliding(allow_sliding)
    right: true
    exhaustive: true
  # It checks the count before it looks for the ID, so the retry of an allowed request is refused
  # once the window is full.
  - code: |
      SLIDE = """
      local now = tonumber(ARGV[2])
      redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - 60)
      if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end
      if redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 1 end
      redis.call('ZADD', KEYS[1], now, ARGV[1])
      redis.call('EXPIRE', KEYS[1], 60)
      return 1
      """


      async def allow_sliding(cache, key, request, now):
          return await cache.eval(SLIDE, 1, key, request, now) == 1


      check_sliding(allow_sliding)
    says: one of the first two requests was refused
    exhaustive: true
  # A request that is exactly 60 seconds old may still count.
  - code: |
      SLIDE = """
      redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', '(' .. (ARGV[2] - 60))
      if redis.call('ZSCORE', KEYS[1], ARGV[1]) then return 1 end
      if redis.call('ZCARD', KEYS[1]) >= 2 then return 0 end
      redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])
      redis.call('EXPIRE', KEYS[1], 61)
      return 1
      """
      async def allow(cache, key, request, now):
          return await cache.eval(SLIDE, 1, key, request, now) == 1
      check_sliding(allow)
    right: true
    exhaustive: true
