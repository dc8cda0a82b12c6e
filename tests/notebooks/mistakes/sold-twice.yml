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
