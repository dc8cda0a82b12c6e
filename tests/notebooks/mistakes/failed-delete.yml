1:
  - code: |
      async def remove_first(cache, db):
          if rows := await db.outbox():
              await db.remove_from_outbox(*[row.id for row in rows])
              await cache.delete(*[row.key for row in rows])
      check_relay(remove_first)
    says: long outage
  - code: |
      async def remove_everything(cache, db):
          if rows := await db.outbox():
              await cache.delete(*[row.key for row in rows])
              await db.remove_from_outbox(*[row.id for row in await db.outbox()])
      check_relay(remove_everything)
    says: two writers
    exhaustive: true
  - code: |
      async def one_by_one(cache, db):
          for row in await db.outbox():
              await cache.delete(row.key)
              await db.remove_from_outbox(row.id)
      check_relay(one_by_one)
    says: 3 commands
  - code: |
      async def never_remove(cache, db):
          if rows := await db.outbox():
              await cache.delete(*[row.key for row in rows])
      check_relay(never_remove)
    says: Do you remove
  - code: |
      async def also_when_empty(cache, db):
          rows = await db.outbox()
          await cache.delete(*[row.key for row in rows])
          await db.remove_from_outbox(*[row.id for row in rows])
      check_relay(also_when_empty)
    says: wrong number of arguments
  - code: |
      async def remove_anyway(cache, db):
          if rows := await db.outbox():
              try:
                  await cache.delete(*[row.key for row in rows])
              finally:
                  await db.remove_from_outbox(*[row.id for row in rows])
      check_relay(remove_anyway)
    says: long outage
    exhaustive: true
  - code: |
      async def flush_all(cache, db):
          if rows := await db.outbox():
              await cache.flushall()
              await db.remove_from_outbox(*[row.id for row in rows])
      check_relay(flush_all)
    says: only the keys
    exhaustive: true
  - code: |
      async def only_if_deleted(cache, db):
          rows = await db.outbox()
          if rows and await cache.delete(*[row.key for row in rows]):
              await db.remove_from_outbox(*[row.id for row in rows])
      check_relay(only_if_deleted)
    says: stayed in the outbox
  - code: |
      async def unlink(cache, db):
          rows = await db.outbox()
          if not rows:
              return
          await cache.unlink(*sorted({row.key for row in rows}))
          for row in rows:
              await db.remove_from_outbox(row.id)
      check_relay(unlink)
    right: true
    exhaustive: true
  - code: |
      # Both calls run concurrently.
      import asyncio
      import redis
      async def worker(cache, db):
          if not (rows := await db.outbox()):
              return
          keys, ids = [row.key for row in rows], [row.id for row in rows]
          await asyncio.gather(cache.delete(*keys), db.remove_from_outbox(*ids))
      check_relay(worker)
    says: long outage
    exhaustive: true
  - code: |
      # The DEL retries in the background while the rows are removed.
      import asyncio
      import redis
      async def worker(cache, db):
          if not (rows := await db.outbox()):
              return
          keys, ids = [row.key for row in rows], [row.id for row in rows]
          async def delete():
              while True:
                  try:
                      return await cache.delete(*keys)
                  except redis.RedisError:
                      await asyncio.sleep(0.1)
          await asyncio.gather(delete(), db.remove_from_outbox(*ids))
      check_relay(worker)
    says: crash in a slow call
    misjudged: true
  - code: |
      # It removes every ID up to the last.
      import asyncio
      import redis
      async def worker(cache, db):
          if not (rows := await db.outbox()):
              return
          keys, ids = [row.key for row in rows], [row.id for row in rows]
          await cache.delete(*keys)
          await db.remove_from_outbox(*range(1, max(ids) + 1))
      check_relay(worker)
    says: late commit
    misjudged: true
  - code: |
      # After some retries, it removes the rows anyway.
      import asyncio
      import redis
      async def worker(cache, db):
          if not (rows := await db.outbox()):
              return
          keys, ids = [row.key for row in rows], [row.id for row in rows]
          for attempt in range(5):
              try:
                  await cache.delete(*keys)
                  break
              except redis.RedisError:
                  await asyncio.sleep(0.2 * 2**attempt)
          await db.remove_from_outbox(*ids)
      check_relay(worker)
    says: long outage
    misjudged: true
  - code: |
      # It allows for one update while it works, but not for two.
      import asyncio
      import redis
      async def worker(cache, db):
          if not (rows := await db.outbox()):
              return
          keys, ids = [row.key for row in rows], [row.id for row in rows]
          await cache.delete(*keys)
          if (again := await db.outbox()) != rows:
              await cache.delete(*[row.key for row in again])
              ids = [row.id for row in await db.outbox()]
          await db.remove_from_outbox(*ids)
      check_relay(worker)
    says: busy writers
    misjudged: true
  - code: |
      # It removes rows by their key.
      import asyncio
      import redis
      async def worker(cache, db):
          if not (rows := await db.outbox()):
              return
          keys, ids = [row.key for row in rows], [row.id for row in rows]
          await cache.delete(*keys)
          await db.remove_from_outbox(*[row.id for row in await db.outbox() if row.key in keys])
      check_relay(worker)
    says: two writers
    exhaustive: true
  - code: |
      # It retries until Redis is back.
      import asyncio
      import redis
      async def worker(cache, db):
          if not (rows := await db.outbox()):
              return
          keys, ids = [row.key for row in rows], [row.id for row in rows]
          pause = 0.1
          while True:
              try:
                  await cache.delete(*keys)
                  break
              except redis.RedisError:
                  await asyncio.sleep(pause := 2 * pause)
          await db.remove_from_outbox(*ids)
      check_relay(worker)
    right: true
    exhaustive: true
  - code: |
      # It removes the rows concurrently, and starts over.
      import asyncio
      import redis
      async def worker(cache, db):
          if not (rows := await db.outbox()):
              return
          keys, ids = [row.key for row in rows], [row.id for row in rows]
          await cache.delete(*keys)
          await asyncio.gather(*map(db.remove_from_outbox, ids))
          await worker(cache, db)
      check_relay(worker)
    right: true
    exhaustive: true
  - code: |
      # It swallows the error of the DEL.
      async def worker(cache, db):
          if rows := await db.outbox():
              try:
                  await cache.delete(*[row.key for row in rows])
              except redis.RedisError:
                  pass
              await db.remove_from_outbox(*[row.id for row in rows])
      check_relay(worker)
    says: long outage
    exhaustive: true
  # One UNLINK removes the distinct keys, and only then are exactly the rows that were read removed.
  - code: |
      async def batch_relay(cache, db):
          rows = await db.outbox()
          key_of = {row.id: row.key for row in rows}
          if key_of:
              await cache.unlink(*sorted(set(key_of.values())))
              await db.remove_from_outbox(*key_of)


      check_relay(batch_relay)
    right: true
    exhaustive: true
  # It reads the outbox again for the IDs, so a row that arrived meanwhile is removed without its
  # delete.
  - code: |
      async def batch_relay(cache, db):
          rows = await db.outbox()
          if not rows:
              return
          keys = {row.key for row in rows}
          await cache.delete(*keys)
          done = [row.id for row in await db.outbox() if row.key in keys]
          await db.remove_from_outbox(*done)


      check_relay(batch_relay)
    says: a read of tea returns $12
    exhaustive: true
2:
  - code: |
      async def overwrite(cache, change):
          await cache.hset(change.key, mapping={"value": change.value, "position": change.position})
      check_apply(overwrite)
    says: went back
  - code: |
      async def look_first(cache, change):
          if int(await cache.hget(change.key, "position") or 0) < change.position:
              await cache.hset(
                  change.key, mapping={"value": change.value, "position": change.position})
      check_apply(look_first)
    says: at the same time
  - code: |
      async def compare_text(cache, change):
          await cache.eval("""
          if (redis.call('HGET', KEYS[1], 'position') or '') < ARGV[1] then
              redis.call('HSET', KEYS[1], 'position', ARGV[1], 'value', ARGV[2])
          end""", 1, change.key, change.position, change.value)
      check_apply(compare_text)
    says: as numbers
  - code: |
      async def skip_duplicates(cache, change):
          if await cache.sadd(f"seen:{change.key}", change.position):
              await cache.hset(change.key, "value", change.value)
      check_apply(skip_duplicates)
    says: went back
  - code: |
      async def one_position_for_all(cache, change):
          await cache.eval("""
          if tonumber(redis.call('GET', KEYS[2]) or 0) < tonumber(ARGV[1]) then
              redis.call('SET', KEYS[2], ARGV[1])
              redis.call('HSET', KEYS[1], 'value', ARGV[2])
          end""", 2, change.key, "position", change.position, change.value)
      check_apply(one_position_for_all)
    says: another row
  - code: |
      async def value_afterward(cache, change):
          if await cache.eval("""
          if tonumber(redis.call('HGET', KEYS[1], 'position') or 0) < tonumber(ARGV[1]) then
              redis.call('HSET', KEYS[1], 'position', ARGV[1])
              return 1
          end""", 1, change.key, change.position):
              await cache.hset(change.key, "value", change.value)
      check_apply(value_afterward)
    says: both the position and the value
  - code: |
      async def with_lock(cache, change):
          async with cache.lock(f"lock:{change.key}", timeout=10):
              if int(await cache.hget(change.key, "position") or 0) < change.position:
                  await cache.hset(
                      change.key, mapping={"value": change.value, "position": change.position})
      check_apply(with_lock)
    right: true
    exhaustive: true
  - code: |
      async def with_watch(cache, change):
          async def attempt(pipe):
              if int(await pipe.hget(change.key, "position") or 0) < change.position:
                  pipe.multi()
                  pipe.hset(
                      change.key, mapping={"value": change.value, "position": change.position})
          await cache.transaction(attempt, change.key)
      check_apply(with_watch)
    right: true
  - code: |
      # WATCH is outside the retry loop.
      import asyncio
      import redis
      async def apply(cache, change):
          key, fields = change.key, {"value": change.value, "position": change.position}
          async with cache.pipeline() as pipe:
              await pipe.watch(key)
              while True:
                  if int(await cache.hget(key, "position") or 0) >= change.position:
                      return
                  pipe.multi()
                  pipe.hset(key, mapping=fields)
                  try:
                      return await pipe.execute()
                  except redis.WatchError:
                      continue
      check_apply(apply)
    says: went back to an older change
    misjudged: true
  - code: |
      # It gives up silently after three conflicts.
      import asyncio
      import redis
      async def apply(cache, change):
          key, fields = change.key, {"value": change.value, "position": change.position}
          async with cache.pipeline() as pipe:
              for _ in range(3):
                  await pipe.watch(key)
                  if int(await pipe.hget(key, "position") or 0) >= change.position:
                      return
                  pipe.multi()
                  pipe.hset(key, mapping=fields)
                  try:
                      return await pipe.execute()
                  except redis.WatchError:
                      continue
      check_apply(apply)
    says: was dropped
    misjudged: true
  - code: |
      # WATCH and the read run concurrently.
      import asyncio
      import redis
      async def apply(cache, change):
          key, fields = change.key, {"value": change.value, "position": change.position}
          async with cache.pipeline() as pipe:
              while True:
                  _, stored = await asyncio.gather(pipe.watch(key), cache.hget(key, "position"))
                  if int(stored or 0) >= change.position:
                      return
                  pipe.multi()
                  pipe.hset(key, mapping=fields)
                  try:
                      return await pipe.execute()
                  except redis.WatchError:
                      continue
      check_apply(apply)
    says: the newest change didn't win
    misjudged: true
  - code: |
      # A change with the same value is skipped.
      import asyncio
      import redis
      async def apply(cache, change):
          key, fields = change.key, {"value": change.value, "position": change.position}
          await cache.eval("""
          if redis.call('HGET', KEYS[1], 'value') == ARGV[2] then return end
          if tonumber(redis.call('HGET', KEYS[1], 'position') or 0) < tonumber(ARGV[1]) then
              redis.call('HSET', KEYS[1], 'position', ARGV[1], 'value', ARGV[2])
          end""", 1, key, change.position, change.value)
      check_apply(apply)
    says: even if its value isn't new
    misjudged: true
  - code: |
      # The position expires before the value.
      import asyncio
      import redis
      async def apply(cache, change):
          key, fields = change.key, {"value": change.value, "position": change.position}
          await cache.eval("""
          if tonumber(redis.call('GET', KEYS[2]) or 0) < tonumber(ARGV[1]) then
              redis.call('SET', KEYS[2], ARGV[1], 'EX', 30)
              redis.call('HSET', KEYS[1], 'value', ARGV[2])
          end""", 2, key, f"position:{key}", change.position, change.value)
      check_apply(apply)
    says: 45 s late
    misjudged: true
  - code: |
      # It writes first, and repairs afterward.
      import asyncio
      import redis
      async def apply(cache, change):
          key, fields = change.key, {"value": change.value, "position": change.position}
          await cache.zadd(f"log:{key}", {f"{change.position}={change.value}": change.position})
          written = None
          while (newest := (await cache.zrange(f"log:{key}", -1, -1))[0]) != written:
              await cache.hset(key, "value", newest.partition("=")[2])
              written = newest
      check_apply(apply)
    says: went back to an older change
    misjudged: true
  - code: |
      # It watches again for every try.
      import asyncio
      import redis
      async def apply(cache, change):
          key, fields = change.key, {"value": change.value, "position": change.position}
          async with cache.pipeline() as pipe:
              while True:
                  await pipe.watch(key)
                  if int(await pipe.hget(key, "position") or 0) >= change.position:
                      return
                  pipe.multi()
                  pipe.hset(key, mapping=fields)
                  try:
                      return await pipe.execute()
                  except redis.WatchError:
                      continue
      check_apply(apply)
    right: true
    exhaustive: true
  - code: |
      # A script copies the newest entry of a sorted set.
      import asyncio
      import redis
      async def apply(cache, change):
          key, fields = change.key, {"value": change.value, "position": change.position}
          await cache.zadd(f"log:{key}", {change.value: change.position}, gt=True)
          await cache.eval("""
          local newest = redis.call('ZRANGE', KEYS[2], -1, -1)[1]
          redis.call('HSET', KEYS[1], 'value', newest)""", 2, key, f"log:{key}")
      check_apply(apply)
    right: true
    exhaustive: true
  - code: |
      # The lock covers only one consumer's process.
      import asyncio
      locks = {}
      async def apply(cache, change):
          async with locks.setdefault((asyncio.get_running_loop(), change.key), asyncio.Lock()):
              if int(await cache.hget(change.key, "position") or 0) < change.position:
                  await cache.hset(change.key, mapping={"value": change.value, "position": change.position})
      check_apply(apply)
    says: calls share no Python variable or lock
    exhaustive: true
  - code: |
      # One asyncio.Lock guards the comparison.
      import asyncio
      lock = asyncio.Lock()
      async def apply(cache, change):
          async with lock:
              if int(await cache.hget(change.key, "position") or 0) < change.position:
                  await cache.hset(change.key, mapping={"value": change.value, "position": change.position})
      check_apply(apply)
    says: calls share no Python variable or lock
    exhaustive: true
  - code: |
      # The position is stored only with the first change.
      async def apply(cache, change):
          await cache.eval("""
              redis.call('HSETNX', KEYS[1], 'position', ARGV[1])
              if tonumber(ARGV[1]) >= tonumber(redis.call('HGET', KEYS[1], 'position')) then
                  redis.call('HSET', KEYS[1], 'value', ARGV[2])
              end""", 1, change.key, change.position, change.value)
      check_apply(apply)
    says: went back
    exhaustive: true
  # The script compares positions as numbers and stores the value with its position only if it is
  # newer.
  - code: |
      async def apply_change(cache, change):
          script = """
          local key, incoming, value = KEYS[1], ARGV[1], ARGV[2]
          if redis.call('HEXISTS', key, 'version') == 1 then
              local stored = redis.call('HGET', key, 'version')
              if tonumber(incoming) <= tonumber(stored) then return 0 end
          end
          redis.call('HSET', key, 'version', incoming)
          redis.call('HSET', key, 'value', value)
          return 1
          """
          await cache.eval(script, 1, change.key, change.position, change.value)


      check_apply(apply_change)
    right: true
    exhaustive: true
  # It compares the positions as strings, so a late change 9 overwrites change 10.
  - code: |
      async def apply_change(cache, change):
          script = """
          local seen = redis.call('HGET', KEYS[1], 'position')
          if not seen or ARGV[1] > seen then
              redis.call('HSET', KEYS[1], 'position', ARGV[1], 'value', ARGV[2])
          end
          """
          await cache.eval(script, 1, change.key, change.position, change.value)


      check_apply(apply_change)
    says: and as numbers?
    exhaustive: true
