1:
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
  - code: |
      # All entries are saved concurrently.
      import asyncio
      import redis
      async def worker(cache, db):
          if entries := await cache.lrange("pending", 0, -1):
              await asyncio.gather(*[db.write(*entry.split("=", 1)) for entry in entries])
              await cache.ltrim("pending", len(entries), -1)
      check_flush(worker)
    says: slow call
    misjudged: true
  - code: |
      # The write and the LPOP run concurrently.
      import asyncio
      import redis
      async def worker(cache, db):
          while entry := await cache.lindex("pending", 0):
              await asyncio.gather(db.write(*entry.split("=", 1)), cache.lpop("pending"))
      check_flush(worker)
    says: crash in a slow call
    misjudged: true
  - code: |
      # An LPOP that timed out is sent again.
      import asyncio
      import redis
      async def worker(cache, db):
          while entry := await cache.lindex("pending", 0):
              await db.write(*entry.split("=", 1))
              try:
                  await cache.lpop("pending")
              except redis.TimeoutError:
                  await cache.lpop("pending")
      check_flush(worker)
    says: frozen Redis
    misjudged: true
  - code: |
      # After a batch, it removes equal entries too.
      import asyncio
      import redis
      async def worker(cache, db):
          if entries := await cache.lrange("pending", 0, -1):
              for entry in entries:
                  await db.write(*entry.split("=", 1))
              for entry in entries:
                  await cache.lrem("pending", 0, entry)
      check_flush(worker)
    says: busy writers
    misjudged: true
  - code: |
      # The recovery can't survive a crash itself.
      import asyncio
      import redis
      async def worker(cache, db):
          while entry := await cache.lpop("working"):
              await db.write(*entry.split("=", 1))
          while entry := await cache.lmove("pending", "working", "LEFT", "RIGHT"):
              await db.write(*entry.split("=", 1))
              await cache.rpop("working")
      check_flush(worker)
    says: second crash
    misjudged: true
  - code: |
      # The recovery comes after newer entries.
      import asyncio
      import redis
      async def worker(cache, db):
          while entry := await cache.lmove("pending", "working", "LEFT", "RIGHT"):
              await db.write(*entry.split("=", 1))
              await cache.rpop("working")
          while entry := await cache.lindex("working", 0):
              await db.write(*entry.split("=", 1))
              await cache.lpop("working")
      check_flush(worker)
    says: worker crash
    exhaustive: true
  - code: |
      # The newest values are saved concurrently.
      import asyncio
      import redis
      async def worker(cache, db):
          if entries := await cache.lrange("pending", 0, -1):
              newest = dict(entry.split("=", 1) for entry in entries)
              await asyncio.gather(*[db.write(*row) for row in newest.items()])
              await cache.ltrim("pending", len(entries), -1)
      check_flush(worker)
    right: true
    exhaustive: true
  - code: |
      # A second list is recovered first.
      import asyncio
      import redis
      async def worker(cache, db):
          while await cache.lmove("working", "pending", "RIGHT", "LEFT"):
              pass
          while entry := await cache.lmove("pending", "working", "LEFT", "RIGHT"):
              await db.write(*entry.split("=", 1))
              await cache.rpop("working")
      check_flush(worker)
    right: true
    exhaustive: true
  - code: |
      # It trims a full batch, however many entries it read.
      async def worker(cache, db):
          while entries := await cache.lrange("pending", 0, 99):
              for entry in entries:
                  await db.write(*entry.split("=", 1))
              await cache.ltrim("pending", 100, -1)
      check_flush(worker)
    says: two writers
    exhaustive: true
  - code: |
      # It removes the entry even if the write fails.
      async def worker(cache, db):
          while entry := await cache.lindex("pending", 0):
              try:
                  await db.write(*entry.split("=", 1))
              finally:
                  await cache.lpop("pending")
      check_flush(worker)
    says: One db.write raised an error
    misjudged: true
  # It reads a batch without removing it, and trims each entry off the head only after saving it.
  - code: |
      async def safe_flush(cache, db):
          while True:
              batch = await cache.lrange("pending", 0, 49)
              if not batch:
                  return
              for entry in batch:
                  key, _, value = entry.partition("=")
                  await db.write(key, value)
                  await cache.ltrim("pending", 1, -1)


      check_flush(safe_flush)
    right: true
    exhaustive: true
  # LREM with count 0 also removes later equal entries, so the updates 12, 10, 12 leave 10 in the
  # database.
  - code: |
      async def safe_flush(cache, db):
          while entry := await cache.lindex("pending", 0):
              await db.write(*entry.split("=", 1))
              await cache.lrem("pending", 0, entry)


      check_flush(safe_flush)
    says: was acknowledged, but the database has $12
    exhaustive: true
