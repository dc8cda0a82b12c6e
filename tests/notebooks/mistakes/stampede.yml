1:
  - code: check_never_wait(serve_stale)
    says: waited for the database
  - code: |
      async def no_lock(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              asyncio.create_task(refresh(cache, db, key))
          return value

      check_never_wait(no_lock)
    says: Each recomputation of the hot key took
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              if await cache.set(f"lock:{key}", 1, nx=True):
                  asyncio.create_task(refresh(cache, db, key))
          return value

      check_never_wait(read)
    says: out of date
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              if await cache.set(f"lock:{key}", 1, nx=True, ex=10):
                  asyncio.create_task(refresh(cache, db, key))
          return value

      check_never_wait(read)
    says: out of date
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              if await cache.set(f"lock:{key}", 1, nx=True, px=100):
                  asyncio.create_task(refresh(cache, db, key))
          return value

      check_never_wait(read)
    says: queries
    exhaustive: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              async def work():
                  await refresh(cache, db, key)
                  await cache.delete(f"lock:{key}")
              if await cache.set(f"lock:{key}", 1, nx=True):
                  asyncio.create_task(work())
          return value

      check_never_wait(read)
    says: failed
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              async def work():
                  await refresh(cache, db, key)
                  await cache.delete(f"lock:{key}")
              if await cache.set(f"lock:{key}", 1, nx=True, ex=2):
                  asyncio.create_task(work())
          return value

      check_never_wait(read)
    right: true
    exhaustive: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              if not await cache.exists(f"lock:{key}"):
                  await cache.set(f"lock:{key}", 1, ex=1)
                  asyncio.create_task(refresh(cache, db, key))
          return value

      check_never_wait(read)
    says: at almost the same moment
    misjudged: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              await cache.set(key, json.dumps([value, time.time() + 1]), ex=30)
              asyncio.create_task(refresh(cache, db, key))
          return value

      check_never_wait(read)
    says: at almost the same moment
    misjudged: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              if await cache.setnx(f"lock:{key}", 1):
                  await cache.expire(f"lock:{key}", 1)
                  asyncio.create_task(refresh(cache, db, key))
          return value

      check_never_wait(read)
    says: A reader crashed right after SETNX
    misjudged: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              async def work():
                  try:
                      await refresh(cache, db, key)
                  finally:
                      await cache.delete(f"lock:{key}")
              if await cache.set(f"lock:{key}", 1, nx=True):
                  asyncio.create_task(work())
          return value

      check_never_wait(read)
    says: A reader crashed
    misjudged: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              if await cache.set("lock", 1, nx=True, ex=1):
                  asyncio.create_task(refresh(cache, db, key))
          return value

      check_never_wait(read)
    says: its own lock
    misjudged: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              async def work():
                  try:
                      if await cache.set(f"lock:{key}", 1, nx=True, ex=1):
                          await refresh(cache, db, key)
                  finally:
                      await cache.delete(f"lock:{key}")
              asyncio.create_task(work())
          return value

      check_never_wait(read)
    says: Three expiries caused
    exhaustive: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              async def work():
                  if await cache.set(f"lock:{key}:{expiry}", 1, nx=True, ex=4):
                      await refresh(cache, db, key)
              asyncio.create_task(work())
          return value

      check_never_wait(read)
    right: true
    exhaustive: true
  - code: |
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              pipe = cache.pipeline().incr(f"lock:{key}").expire(f"lock:{key}", 2, nx=True)
              if (await pipe.execute())[0] == 1:
                  asyncio.ensure_future(refresh(cache, db, key))
          return value

      check_never_wait(read)
    right: true
    exhaustive: true
  - code: |
      # A dict of tasks covers only one process.
      tasks = {}
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry and key not in tasks:
              tasks[key] = asyncio.create_task(refresh(cache, db, key))
              tasks[key].add_done_callback(lambda _: tasks.pop(key))
          return value
      check_never_wait(read)
    says: Each call stands for another process
    exhaustive: true
  - code: |
      # So does an asyncio.Lock for each key.
      locks = {}
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          async def work():
              if not (lock := locks.setdefault(key, asyncio.Lock())).locked():
                  async with lock:
                      await refresh(cache, db, key)
          if time.time() >= expiry:
              asyncio.create_task(work())
          return value
      check_never_wait(read)
    says: Each call stands for another process
    exhaustive: true
  - code: |
      # The refreshes queue up at an asyncio.Lock.
      locks = {}
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          async def work():
              async with locks.setdefault(key, asyncio.Lock()):
                  await refresh(cache, db, key)
          if time.time() >= expiry:
              asyncio.create_task(work())
          return value
      check_never_wait(read)
    says: Each call stands for another process
    exhaustive: true
  - code: |
      # A failed refresh stays in the dict.
      tasks = {}
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          async def work():
              await refresh(cache, db, key)
              del tasks[key]
          if time.time() >= expiry and key not in tasks:
              tasks[key] = asyncio.create_task(work())
          return value
      check_never_wait(read)
    says: Each call stands for another process
    exhaustive: true
  - code: |
      # The lock lasts ten seconds unless the refresh succeeds.
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          async def work():
              await refresh(cache, db, key)
              await cache.delete(f"lock:{key}")
          if time.time() >= expiry and await cache.set(f"lock:{key}", 1, nx=True, ex=10):
              asyncio.create_task(work())
          return value
      check_never_wait(read)
    says: A refresh failed
    exhaustive: true
  - code: |
      # A miss returns nothing.
      async def never_wait(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              await refresh(cache, db, key)
              return None
          value, expiry = json.loads(entry)
          if time.time() >= expiry and await cache.set(f"lock:{key}", 1, nx=True, ex=1):
              asyncio.create_task(refresh(cache, db, key))
          return value
      check_never_wait(never_wait)
    says: returned a wrong value
    misjudged: true
  # The reader has changed the TTL at the top of the lesson.
  - code: |
      TTL = 6
      async def never_wait(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry and await cache.set(f"lock:{key}", 1, nx=True, ex=1):
              asyncio.create_task(refresh(cache, db, key))
          return value
      check_never_wait(never_wait)
    right: true
    misjudged: true
  - code: |
      TTL = 6
      check_never_wait(serve_stale)
    says: waited for the database
    exhaustive: true
  - code: |
      # It releases the lock in a step of its own, after the value is stored.
      TTL = 6
      async def read(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          async def work():
              await refresh(cache, db, key)
              await cache.delete(f"lock:{key}")
          if time.time() >= expiry and await cache.set(f"lock:{key}", 1, nx=True, ex=2):
              asyncio.create_task(work())
          return value
      check_never_wait(read)
    right: true
    exhaustive: true
  - code: |
      TTL = 3600
      check_never_wait(serve_stale)
    says: where it is now 3600
    exhaustive: true
  # A background task takes a two-second Redis lock and refreshes, so no read waits and a failed
  # refresh is retried when the lock expires.
  - code: |
      from asyncio import create_task

      background = set()


      async def revalidate(cache, db, key):
          if await cache.set(f"refreshing:{key}", "yes", nx=True, px=2000):
              try:
                  await refresh(cache, db, key)
              except Exception as error:
                  print("The refresh failed:", error)


      async def never_wait(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              task = create_task(revalidate(cache, db, key))
              background.add(task)  # keeps a reference until it ends
              task.add_done_callback(background.discard)
          return value


      check_never_wait(never_wait)
    right: true
    exhaustive: true
  # The lock is a Python set, so each application process sends its own query at every expiry.
  - code: |
      refreshing = set()


      async def refresh_once(cache, db, key):
          try:
              await refresh(cache, db, key)
          finally:
              refreshing.discard(key)


      async def never_wait(cache, db, key):
          entry = await cache.get(key)
          if entry is None:
              return await refresh(cache, db, key)
          value, expiry = json.loads(entry)
          if time.time() >= expiry:
              if key not in refreshing:
                  refreshing.add(key)
                  asyncio.create_task(refresh_once(cache, db, key))
          return value


      check_never_wait(never_wait)
    says: Each call stands for another process
    misjudged: true
2:
  - code: |
      async def insert(cache, db, key, value):
          await db.write(key, value)
          await cache.delete(key)

      check_insert(insert)
    says: still reported missing
  - code: |
      async def insert(cache, db, key, value):
          await add_to_filter(cache, [key])

      check_insert(insert)
    says: returned without saving the value
  - code: |
      async def insert(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, value, ex=TTL)

      check_insert(insert)
    says: still reported missing
  - code: |
      async def insert(cache, db, key, value):
          await db.write(key, value)
          await add_to_filter(cache, [key])

      check_insert(insert)
    says: crashed
  - code: |
      async def insert(cache, db, key, value):
          asyncio.create_task(add_to_filter(cache, [key]))
          await db.write(key, value)

      check_insert(insert)
    says: still reported missing
  - code: |
      async def insert(cache, db, key, value):
          await add_to_filter(cache, key)
          await db.write(key, value)
          await cache.set(key, value)

      check_insert(insert)
    says: still reported missing
  - code: |
      async def insert(cache, db, key, value):
          for position in positions(key):
              await cache.setbit("bloom", position, 1)
          await db.write(key, value)

      check_insert(insert)
    right: true
    exhaustive: true
  - code: |
      import asyncio
      async def insert(cache, db, key, value):
          await asyncio.gather(add_to_filter(cache, [key]), db.write(key, value))
      check_insert(insert)
    says: can finish in any order
    misjudged: true
  - code: |
      import asyncio
      async def insert(cache, db, key, value):
          adding = asyncio.create_task(add_to_filter(cache, [key]))
          await asyncio.sleep(0)
          await db.write(key, value)
          await adding
      check_insert(insert)
    says: can finish in any order
    misjudged: true
  - code: |
      async def insert(cache, db, key, value):
          pipe = cache.pipeline()
          for position in positions(key):
              pipe.setbit("bloom", position, 1)
          if not all(await pipe.execute()):
              await db.write(key, value)
      check_insert(insert)
    says: was then retried
    misjudged: true
  - code: |
      async def insert(cache, db, key, value):
          if await cache.set(f"inserted:{value}", 1, nx=True, ex=60):
              await add_to_filter(cache, [key])
              await db.write(key, value)
      check_insert(insert)
    says: without saving the value
    misjudged: true
  - code: |
      async def insert(cache, db, key, value):
          await cache.copy("bloom", f"bloom:{key}")
          for position in positions(key):
              await cache.setbit(f"bloom:{key}", position, 1)
          await cache.rename(f"bloom:{key}", "bloom")
          await db.write(key, value)
      check_insert(insert)
    says: inserted at the same time
    misjudged: true
  - code: |
      async def insert(cache, db, key, value):
          await cache.delete("bloom")
          await add_to_filter(cache, [each for each in db.keys() if each > "product:5"][-200:] + [key])
          await db.write(key, value)
      check_insert(insert)
    says: left a row that nobody can read
    misjudged: true
  - code: |
      import asyncio
      async def insert(cache, db, key, value):
          await asyncio.gather(*(cache.setbit("bloom", bit, 1) for bit in positions(key)))
          await db.write(key, value)
          await cache.delete(key)
      check_insert(insert)
    right: true
    exhaustive: true
  - code: |
      async def insert(cache, db, key, value):
          await cache.eval("for _, bit in ipairs(ARGV) do redis.call('SETBIT', KEYS[1], bit, 1) end",
                           1, "bloom", *positions(key))
          if await db.read(key) != value:
              await db.write(key, value)
          await cache.set(key, value, ex=TTL)
      check_insert(insert)
    right: true
    exhaustive: true
  - code: |
      # A failed write clears the bits again.
      async def insert(cache, db, key, value):
          await add_to_filter(cache, [key])
          try:
              await db.write(key, value)
          except Exception:
              for position in positions(key):
                  await cache.setbit("bloom", position, 0)
              raise
      check_insert(insert)
    says: One of your steps raised an error
    misjudged: true
  - code: |
      # The filter gets a TTL.
      async def insert(cache, db, key, value):
          await add_to_filter(cache, [key])
          await cache.expire("bloom", 3600)
          await db.write(key, value)
      check_insert(insert)
    says: an expired filter
    misjudged: true
  - code: |
      # The row is written even if the bits couldn't be set.
      async def insert(cache, db, key, value):
          try:
              await add_to_filter(cache, [key])
          except Exception:
              pass
          await db.write(key, value)
      check_insert(insert)
    says: One of your steps raised an error
    misjudged: true
  # One script sets all the key's bits before the row is written, so a crash leaves at worst a false
  # positive.
  - code: |
      SET_BITS = """
      for i = 1, #ARGV do
          redis.call('SETBIT', KEYS[1], ARGV[i], 1)
      end
      return #ARGV
      """


      async def insert(cache, db, key, value):
          await cache.eval(SET_BITS, 1, "bloom", *positions(key))
          await db.write(key, value)


      check_insert(insert)
    right: true
    exhaustive: true
  # It writes the row before the bits and relies on finally, which does not run when the process
  # dies, so a crash leaves an unreadable row.
  - code: |
      async def insert(cache, db, key, value):
          try:
              await db.write(key, value)
          finally:  # even if we crash
              await add_to_filter(cache, [key])


      check_insert(insert)
    says: left a row that nobody can read
    exhaustive: true
3:
  - code: |
      import random
      check_ttl(lambda: 4000 + random.randint(0, 2000))
    says: more than four seconds
  - code: |
      import random
      check_ttl(lambda: random.randint(3150, 3500))
    says: in the busiest half second
  - code: |
      import random
      check_ttl(lambda: random.randint(1500, 4000))
    says: more than four seconds
  - code: |
      import random
      check_ttl(lambda: random.randint(1000, 3300) + int(random.expovariate(1 / 40)))
    says: more than four seconds
  - code: |
      import random
      check_ttl(lambda: 3000)
    says: in the busiest half second
    exhaustive: true
  - code: |
      import random
      check_ttl(lambda: random.randint(100, 1000))
    says: in the long run
    exhaustive: true
  - code: |
      import random
      check_ttl(lambda: round(3400 * random.uniform(0.35, 1)))
    right: true
    exhaustive: true
  - code: |
      import random
      drawn_once = random.randint(2500, 3500)
      check_ttl(lambda: drawn_once)
    says: in the busiest half second
    exhaustive: true
  - code: |
      import random
      check_ttl(lambda: random.choice([1750, 3500]))
    says: in the busiest half second
    exhaustive: true
  - code: |
      import random
      check_ttl(lambda: min(3500, random.randint(2500, 6000)))
    says: in the busiest half second
    exhaustive: true
  - code: |
      import time
      check_ttl(lambda: 3500 - int(time.time() * 1000) % 100)
    says: in the busiest half second
    exhaustive: true
  - code: |
      import random
      check_ttl(lambda: random.uniform(1000, 3500))
    says: positive integer
    exhaustive: true
  - code: |
      from itertools import cycle
      ttls = cycle(range(1000, 3500, 25))
      check_ttl(lambda: next(ttls))
    right: true
    exhaustive: true
  - code: |
      import random
      check_ttl(lambda: 3500 - 100 * random.randrange(25))
    right: true
    exhaustive: true
  - code: |
      import random
      check_ttl(lambda: int(random.gauss(2500, 400)))
    says: more than four seconds
    exhaustive: true
  # The TTL is at most 3.5 s, which leaves half a second for the reader, and the expiries spread
  # over more than two seconds.
  - code: |
      from random import randrange

      DEADLINE_MS, READER_MS, SPREAD_MS = 4000, 500, 2100


      def ttl_ms():
          return DEADLINE_MS - READER_MS - randrange(SPREAD_MS)


      check_ttl(ttl_ms)
    right: true
    exhaustive: true
  # It forgets the half second before the SET, so a price can be 4.5 s out of date.
  - code: |
      import random


      def ttl_ms():
          return random.randint(1500, 4000)


      check_ttl(ttl_ms)
    says: it only starts with the SET
    exhaustive: true
  # 100 keys at 50 queries a second need two seconds.
  - code: |
      import random
      check_ttl(lambda: random.randint(1500, 3500))
    right: true
    exhaustive: true
  # These two have the same distribution, and 1.5 seconds are too few.
  - code: |
      import random
      check_ttl(lambda: round(random.uniform(2000, 3500)))
    says: in the busiest half second
    misjudged: true
  - code: |
      import random
      check_ttl(lambda: random.randint(2000, 3500))
    says: in the busiest half second
    exhaustive: true
  - code: |
      import random
      check_ttl(lambda: random.randint(2200, 3500))
    says: in the busiest half second
    misjudged: true
  # The range is wide enough, but most TTLs are near its middle.
  - code: |
      import random
      check_ttl(lambda: round(random.triangular(1000, 3500)))
    says: in the busiest half second
    exhaustive: true
  # The first wave is flat enough, but the keys come back too soon.
  - code: |
      import random
      check_ttl(lambda: random.randint(1, 3500))
    says: in the long run
    exhaustive: true
