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
3:
  - code: |
      async def put_back(cache, db):
          while entry := await cache.lpop("pending"):
              try:
                  await db.write(*entry.split("=", 1))
              except BaseException:
                  await cache.lpush("pending", entry)
                  raise
      check_flush(put_back)
    says: worker crash
  - code: |
      async def clear_afterward(cache, db):
          if entries := await cache.lrange("pending", 0, -1):
              for entry in entries:
                  await db.write(*entry.split("=", 1))
              await cache.delete("pending")
      check_flush(clear_afterward)
    says: two writers
    exhaustive: true
  - code: |
      async def newest_first(cache, db):
          while entry := await cache.lindex("pending", -1):
              await db.write(*entry.split("=", 1))
              await cache.rpop("pending")
      check_flush(newest_first)
    says: Without a fault
  - code: |
      async def never_trim(cache, db):
          for entry in await cache.lrange("pending", 0, -1):
              await db.write(*entry.split("=", 1))
      check_flush(never_trim)
    says: Do you remove
  - code: |
      async def move_and_forget(cache, db):
          while entry := await cache.lmove("pending", "working", "LEFT", "RIGHT"):
              await db.write(*entry.split("=", 1))
              await cache.lpop("working")
      check_flush(move_and_forget)
    says: worker crash
    exhaustive: true
  - code: |
      async def remove_equal_entries(cache, db):
          while entry := await cache.lindex("pending", 0):
              await db.write(*entry.split("=", 1))
              await cache.lrem("pending", 0, entry)
      check_flush(remove_equal_entries)
    says: tea = $11 was acknowledged, but the database has $12
  - code: |
      async def trim(cache, db):
          if entries := await cache.lrange("pending", 0, -1):
              for key, value in dict(entry.split("=", 1) for entry in entries).items():
                  await db.write(key, value)
              await cache.ltrim("pending", len(entries), -1)
      check_flush(trim)
    right: true
    exhaustive: true
