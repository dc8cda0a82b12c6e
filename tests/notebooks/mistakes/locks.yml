1:
  - code: |
      async def renew(cache, db, owner):
          await cache.pexpire("lock", 2000)
      check_watchdog(renew)
    says: had lost its lock renewed the next holder's
  - code: |
      async def renew(cache, db, owner):
          if await cache.get("lock") == owner:
              await cache.pexpire("lock", 2000)
      check_watchdog(renew)
    says: changed hands between two of your commands
  - code: |
      async def renew(cache, db, owner):
          await cache.set("lock", owner, xx=True, px=2000)
      check_watchdog(renew)
    says: renewed the next holder's
    exhaustive: true
  - code: |
      async def renew(cache, db, owner):
          await cache.eval("if redis.call('GET', KEYS[1]) == ARGV[1] then "
                           "redis.call('EXPIRE', KEYS[1], 2000) end", 1, "lock", owner)
      check_watchdog(renew)
    says: After a renewal, PTTL says
    exhaustive: true
  - code: |
      async def renew(cache, db, owner):
          await cache.eval("local holder = redis.call('GET', KEYS[1]) "
                           "if holder and holder ~= ARGV[1] then return end "
                           "redis.call('SET', KEYS[1], ARGV[1], 'PX', 2000)", 1, "lock", owner)
      check_watchdog(renew)
    says: brought it back
  - code: |
      async def renew(cache, db, owner):
          async def extend(pipe):
              if await pipe.get("lock") == owner:
                  pipe.multi()
                  pipe.pexpire("lock", 2000)
          await cache.transaction(extend, "lock")
      check_watchdog(renew)
    right: true
    exhaustive: true
  - code: |
      async def renew(cache, db, owner):
          holder, _ = await cache.pipeline().get("lock").pttl("lock").execute()
          if holder == owner:
              await cache.pexpire("lock", 2000)
      check_watchdog(renew)
    says: changed hands between two of your commands
  - code: |
      import redis
      async def renew(cache, db, owner):
          async with cache.pipeline() as pipe:
              try:
                  await pipe.watch("lock")
                  if await pipe.get("lock") == owner:
                      pipe.multi()
                      await pipe.pexpire("lock", 2000).execute()
              except redis.WatchError:
                  if await cache.get("lock") == owner:
                      await cache.pexpire("lock", 2000)
      check_watchdog(renew)
    says: changed hands between two of your commands
    misjudged: true
  - code: |
      import asyncio
      import redis
      async def renew(cache, db, owner):
          async with cache.pipeline() as pipe:
              try:
                  _, holder = await asyncio.gather(pipe.watch("lock"), cache.get("lock"))
                  if holder == owner:
                      pipe.multi()
                      await pipe.pexpire("lock", 2000).execute()
              except redis.WatchError:
                  pass
      check_watchdog(renew)
    says: changed hands between two of your commands
    misjudged: true
  - code: |
      async def renew(cache, db, owner):
          await cache.eval("if string.find(redis.call('GET', KEYS[1]) or '', ARGV[1], 1, true) then "
                           "redis.call('PEXPIRE', KEYS[1], 2000) end", 1, "lock", owner)
      check_watchdog(renew)
    says: "The owners were bob:1 and bob:12"
    misjudged: true
  - code: |
      async def renew(cache, db, owner):
          await cache.eval("if redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('PTTL', KEYS[1]) < 1000 "
                           "then redis.call('PEXPIRE', KEYS[1], 2000) end", 1, "lock", owner)
      check_watchdog(renew)
    says: After a renewal, PTTL says
    misjudged: true
  - code: |
      async def renew(cache, db, owner):
          return await cache.getex("lock", px=2000) == owner
      check_watchdog(renew)
    says: renewed the next holder's
    exhaustive: true
  - code: |
      import redis
      async def renew(cache, db, owner):
          async with cache.pipeline() as pipe:
              try:
                  await pipe.watch("lock")
                  if await pipe.get("lock") == owner:
                      pipe.multi()
                      await pipe.set("lock", owner, px=2000).execute()
              except redis.WatchError:
                  return False
      check_watchdog(renew)
    right: true
    exhaustive: true
  - code: |
      async def renew(cache, db, owner):
          lock = cache.lock("lock", timeout=2, thread_local=False)
          return await lock.lua_reacquire(keys=["lock"], args=[owner, 2000], client=cache)
      check_watchdog(renew)
    right: true
    exhaustive: true
  - code: |
      # The script only checks that there is a lock.
      async def renew(cache, db, owner):
          await cache.eval("if redis.call('GET', KEYS[1]) then "
                           "redis.call('PEXPIRE', KEYS[1], 2000) end", 1, "lock", owner)
      check_watchdog(renew)
    says: renewed the next holder's
    exhaustive: true
  # WATCH makes the EXPIRE run only if the lock has not changed since the owner was checked.
  - code: |
      from redis.exceptions import WatchError


      async def renew(cache, db, owner):
          async with cache.pipeline() as pipe:
              try:
                  await pipe.watch("lock")
                  if await pipe.get("lock") != owner:
                      return False
                  pipe.multi()
                  pipe.expire("lock", 2)
                  (renewed,) = await pipe.execute()
                  return bool(renewed)
              except WatchError:
                  return False


      check_watchdog(renew)
    right: true
    exhaustive: true
  # It gives EXPIRE milliseconds, so a renewed lock lasts 2,000 seconds instead of two.
  - code: |
      RENEW = """
      if redis.call('GET', KEYS[1]) == ARGV[1] then
          return redis.call('EXPIRE', KEYS[1], ARGV[2])
      end
      return 0
      """


      async def renew(cache, db, owner):
          return await cache.eval(RENEW, 1, "lock", owner, 2000)


      check_watchdog(renew)
    says: After a renewal, PTTL says
    exhaustive: true
  - code: |
      async def renew(cache, db, owner):
          cache.pexpire("lock", 2000)
      check_watchdog(renew)
    says: "A call in line 2 of renew() never ran"
    never: "Python variable"
    misjudged: true
  - code: |
      def renew(cache, db, owner):
          cache.pexpire("lock", 2000)
      check_watchdog(renew)
    says: "renew() in line 1 must be a coroutine function"
    misjudged: true
2:
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, px=2000):
              await cache.wait(1, 100)
              return True
      check_replicated(acquire_replicated)
    says: Two workers held the lock at once
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True):
              if await cache.wait(1, 100) == 1:
                  return True
              await release(cache, db, owner)
      check_replicated(acquire_replicated)
    says: its lock never expired
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.setnx("lock", owner):
              await cache.pexpire("lock", 2000)
              if await cache.wait(1, 100) == 1:
                  return True
              await release(cache, db, owner)
      check_replicated(acquire_replicated)
    says: its lock never expired
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.wait(1, 100) == 1:
              return await cache.set("lock", owner, nx=True, px=2000)
      check_replicated(acquire_replicated)
    says: Two workers held the lock at once
    exhaustive: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, px=2000):
              if await cache.wait(1, 100) == 1:
                  return True
              await cache.delete("lock")
      check_replicated(acquire_replicated)
    says: deleted the next holder's lock
  - code: |
      async def acquire_replicated(cache, db, owner):
          pipe = cache.pipeline(transaction=False)
          pipe.set("lock", owner, nx=True, ex=2).wait(1, 100)
          is_set, replicas = await pipe.execute()
          if is_set and not replicas:
              await release(cache, db, owner)
          return bool(is_set and replicas)
      check_replicated(acquire_replicated)
    right: true
    exhaustive: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, px=2000):
              if await cache.wait(1, 100):
                  return True
              await check_then_delete(cache, db, owner)
      check_replicated(acquire_replicated)
    says: deleted the next holder's lock
  - code: |
      async def acquire_replicated(cache, db, owner):
          if not await cache.exists("lock"):
              await cache.set("lock", owner, px=2000)
              if await cache.wait(1, 100):
                  return True
              await release(cache, db, owner)
      check_replicated(acquire_replicated)
    says: Two workers
    exhaustive: true
  - code: |
      import asyncio
      async def acquire_replicated(cache, db, owner):
          is_set, copies = await asyncio.gather(
              cache.set("lock", owner, nx=True, px=2000), cache.wait(1, 100))
          if is_set and copies:
              return True
          await release(cache, db, owner)
      check_replicated(acquire_replicated)
    says: Two workers held the lock at once
    exhaustive: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, px=2000):
              for _ in range(30):
                  if await cache.wait(1, 100):
                      return True
              await release(cache, db, owner)
      check_replicated(acquire_replicated)
    says: had expired by then
    misjudged: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, px=2000):
              copies, holder = await cache.pipeline(transaction=False).wait(1, 100).get("lock").execute()
              if not copies and holder == owner:
                  await cache.pipeline().delete("lock").execute()
              return bool(copies)
      check_replicated(acquire_replicated)
    says: deleted the next holder's lock
    misjudged: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, ex=20):
              if await cache.wait(1, 100):
                  return True
              await release(cache, db, owner)
      check_replicated(acquire_replicated)
    says: should last two seconds
    misjudged: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, px=2000):
              return bool(await cache.wait(1, 100)) or await cache.get("lock") == owner
      check_replicated(acquire_replicated)
    says: Two workers held the lock at once
    exhaustive: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          async with cache.client() as pinned:
              if await pinned.set("lock", owner, nx=True, px=2000):
                  for _ in range(3):
                      if await pinned.wait(1, 100):
                          return True
                  await release(pinned, db, owner)
          return False
      check_replicated(acquire_replicated)
    right: true
    exhaustive: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          async def give_back(pipe):
              if await pipe.get("lock") == owner:
                  pipe.multi()
                  pipe.delete("lock")
          if await cache.set("lock", owner, nx=True, ex=2):
              if await cache.wait(1, 100):
                  return True
              await cache.transaction(give_back, "lock")
      check_replicated(acquire_replicated)
    right: true
    exhaustive: true
  - code: |
      # It gives up without a release.
      async def acquire_replicated(cache, db, owner):
          return await cache.set("lock", owner, nx=True, px=2000) and await cache.wait(1, 100) == 1
      check_replicated(acquire_replicated)
    says: kept the key
    exhaustive: true
  - code: |
      # It waits without a timeout.
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, px=2000):
              if await cache.wait(1, 0):
                  return True
              await release(cache, db, owner)
      check_replicated(acquire_replicated)
    says: had expired by then
    exhaustive: true
  # SET and WAIT share one connection in a pipeline, and an unconfirmed lock is released with
  # compare-and-delete.
  - code: |
      async def acquire_replicated(cache, db, owner):
          async with cache.pipeline(transaction=False) as pipe:
              pipe.set("lock", owner, nx=True, ex=2)
              pipe.wait(1, 100)
              taken, copies = await pipe.execute()
          if taken and copies == 0:
              await release(cache, db, owner)
              return False
          return bool(taken)


      check_replicated(acquire_replicated)
    right: true
    exhaustive: true
  # It gives up with a plain DEL, which removes somebody else's lock if its own expired during a
  # stall.
  - code: |
      async def acquire_replicated(cache, db, owner):
          if not await cache.set("lock", owner, nx=True, px=2000):
              return False
          if await cache.wait(1, 100) >= 1:
              return True
          await cache.delete("lock")
          return False


      check_replicated(acquire_replicated)
    says: deleted the next holder's lock
    exhaustive: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          if await cache.set("lock", owner, nx=True, px=2000):
              if await cache.wait(1, 100) == 0:
                  await release(cache, db, owner)
      check_replicated(acquire_replicated)
    says: "Do you return True when you hold it?"
    misjudged: true
  - code: |
      async def acquire_replicated(cache, db, owner):
          for command in [SET, DEL]:
              await cache.execute_command(command, "lock")
      check_replicated(acquire_replicated)
    says: "If you mean the Redis command SET, put it between quotes."
    never: "another answer"
    misjudged: true
3:
  - code: check_read_fence(fence)
    says: An update was lost after a failover
  - code: |
      def claim(row, token):
          return token > row.token
      check_read_fence(claim)
    says: An update was lost
  - code: |
      def claim(row, token):
          is_new = token != row.token
          row.token = token
          return is_new
      check_read_fence(claim)
    says: An update was lost
    exhaustive: true
  - code: |
      def claim(row, token):
          if token != row.token + 1:
              return False
          row.token = token
          return True
      check_read_fence(claim)
    says: No job gets through
    exhaustive: true
  - code: |
      def claim(row, token):
          if token <= row.token:
              return False
          row.token += 1
          return True
      check_read_fence(claim)
    says: accepted token 5
  - code: |
      def claim(row, token):
          highest, row.token = row.token, max(row.token, token)
          return token > highest
      check_read_fence(claim)
    right: true
    exhaustive: true
  - code: |
      def claim(row, token):
          if token <= row.token and row.token - token < 100:
              return False
          row.token = token
          return True
      check_read_fence(claim)
    says: accepted token 1 at the end
    misjudged: true
  - code: |
      def claim(row, token):
          if not row.token < token <= row.token + 1000:
              return False
          row.token = token
          return True
      check_read_fence(claim)
    says: refused token 1000000
    misjudged: true
  - code: |
      def claim(row, token):
          if str(token) <= str(row.token):
              return False
          row.token = token
          return True
      check_read_fence(claim)
    says: refused token 10
    misjudged: true
  - code: |
      def claim(row, token):
          previous, row.token = row.token, token
          return token > previous
      check_read_fence(claim)
    says: An update was lost
    exhaustive: true
  - code: |
      def claim(row, token):
          if token <= row.token and token != 1:
              return False
          row.token = token
          return True
      check_read_fence(claim)
    says: An update was lost
    exhaustive: true
  - code: |
      check_read_fence(lambda row, token: token != row.token and fence(row, token))
    right: true
    exhaustive: true
  - code: |
      def claim(row, token):
          if is_new := token - row.token >= 1:
              row.token += token - row.token
          return is_new
      check_read_fence(claim)
    right: true
    exhaustive: true
  - code: |
      # It remembers the tokens in the process.
      seen = set()
      def claim(row, token):
          is_new = token not in seen
          seen.add(token)
          return is_new and fence(row, token)
      check_read_fence(claim)
    says: calls share no Python variable or lock
    exhaustive: true
  # A read passes only with a token strictly above the highest seen, which the row then remembers.
  - code: |
      def claim(row, token):
          highest = row.token
          row.token = max(highest, token)
          return token > highest


      check_read_fence(claim)
    right: true
    exhaustive: true
  # It refuses only a repeat of the latest token, so an older token gets through and lowers the
  # fence.
  - code: |
      def claim(row, token):
          if token == row.token:  # issued twice
              return False
          row.token = token
          return True


      check_read_fence(claim)
    says: An update was lost after a restart
    exhaustive: true
  - code: |
      def claim(row, token):
          if token <= row.token:
              return False
          row.token = token
      check_read_fence(claim)
    says: "claim() in line 1 returned None"
    never: "ApplicationError"
    misjudged: true
  - code: |
      def claim(token):
          return token > 0
      check_read_fence(claim)
    says: "claim() takes 1 positional argument"
    never: "call()"
    misjudged: true
