1:
  - code: check_two_writers(["writer", "other writer", "writer", "other writer"])
    says: in the same order
  - code: check_two_writers(["reader", "writer"])
    says: twice
  - code: |
      check_two_writers(["writer", "writer", "other writer", "other writer"])
    says: in the same order
    exhaustive: true
  - code: |
      check_two_writers(["other writer", "writer", "other writer", "writer"])
    says: in the same order
    exhaustive: true
  - code: |
      check_two_writers(["writer", "other writer", "other writer"])
    says: twice
    exhaustive: true
  - code: |
      check_two_writers(["other writer", "writer", "writer", "other writer"])
    right: true
    exhaustive: true
  - code: |
      check_two_writers(["other writer", "other writer", "writer", "writer"])
    says: in the same order
    exhaustive: true
2:
  - code: check_delay(0.5)
    says: arrived after your second delete
  - code: check_delay(0.85)
    says: arrived after your second delete
  - code: check_delay(5)
    says: longer than necessary
  - code: |
      check_delay(0.5 + 0.3)
    says: arrived after your second delete
    exhaustive: true
  - code: |
      check_delay(950)
    says: between 0 and 60
    exhaustive: true
  - code: |
      check_delay(0.5 + 2 * 0.3 + 0.1)
    says: longer than necessary
    exhaustive: true
  - code: |
      check_delay(1.1)
    right: true
    exhaustive: true
  - code: |
      check_delay(0.5 + 0.1)
    says: arrived after your second delete
    exhaustive: true
3:
  - code: |
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def without_lease(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is None:
              value = await db.read(key)
              await cache.set(key, value)
          return value
      check_marker(without_lease, mark)
    says: A read was stale
  - code: |
      async def only_write(cache, db, key, value):
          await db.write(key, value)
      async def always_primary(cache, db, key):
          return await db.read(key, primary=True)
      check_marker(always_primary, only_write)
    says: was read from the primary
  - code: |
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          value = await db.read(key)
          await cache.set(key, value, nx=True)
          return value
      check_marker(read, mark)
    says: A read was stale
  - code: |
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = "lease:mine"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if granted:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: A read was stale
  - code: |
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if await cache.get(key) == lease:
              await cache.set(key, value)
          return value
      check_marker(read, mark)
    says: A read was stale
  - code: |
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True)
          value = await db.read(key)
          if granted:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: crashed
  - code: |
      RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.random()}"
          await cache.set(key, lease, nx=True, px=3000)
          value = None
          try:
              value = await db.read(key)
          finally:
              if value is None:
                  await cache.eval(RELEASE, 1, key, lease)
          if value is None:
              return None
          await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    right: true
    exhaustive: true
  - code: |
      # After a refused fill, it tries again without a lease.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if granted and not await cache.eval(FILL, 1, key, lease, value):
              value = await db.read(key, primary=True)
              await cache.set(key, value, nx=True)
          return value
      check_marker(read, mark)
    says: which is stale
    misjudged: true
  - code: |
      # A reader without the lease fills an empty key.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if granted:
              await cache.eval(FILL, 1, key, lease, value)
          else:
              await cache.set(key, value, nx=True)
          return value
      check_marker(read, mark)
    says: which is stale
    misjudged: true
  - code: |
      # A reader without the lease borrows a later one.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if not granted:
              lease = await cache.get(key) or ""
          if lease.startswith("lease:"):
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: which is stale
    misjudged: true
  - code: |
      # The marker serves as a lease, although every update writes the same one.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              value = await db.read(key, primary=True)
              await cache.eval(FILL, 1, key, "just written", value)
              return value
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if granted:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: A read was stale
    exhaustive: true
  - code: |
      # The lease and the query run concurrently.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted, value = await asyncio.gather(cache.set(key, lease, nx=True, ex=10), db.read(key))
          if granted:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: A read was stale
    exhaustive: true
  - code: |
      # The write and the marker run concurrently.
      async def mark(cache, db, key, value):
          await asyncio.gather(db.write(key, value), cache.set(key, "just written", px=500))
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if granted:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: which is stale
    misjudged: true
  - code: |
      # A waiter takes the marker for a value.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          if not await cache.set(key, lease, nx=True, ex=10):
              if await cache.get(key) == "just written":
                  return await db.read(key, primary=True)
              await asyncio.sleep(0.05)
              value = await cache.get(key)
              return await db.read(key) if not value or value.startswith("lease:") else value
          value = await db.read(key)
          await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: returned a wrong value
    exhaustive: true
  - code: |
      # After a refused fill, it starts over.
      RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = None
          try:
              value = await db.read(key)
          finally:
              if value is None:
                  await cache.eval(RELEASE, 1, key, lease)
          if value is None:
              return None
          if granted and not await cache.eval(FILL, 1, key, lease, value):
              return await read(cache, db, key)
          return value
      check_marker(read, mark)
    right: true
    exhaustive: true
  - code: |
      # Readers wait for the one that has the lease.
      RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          if not await cache.set(key, lease, nx=True, ex=2):
              await asyncio.sleep(0.05)
              return await read(cache, db, key)
          value = None
          try:
              value = await db.read(key)
          finally:
              if value is None:
                  await cache.eval(RELEASE, 1, key, lease)
          if value is None:
              return None
          await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    right: true
    exhaustive: true
  - code: |
      # After a failed query, a plain DEL releases the lease.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          try:
              value = await db.read(key)
          except Exception:
              if granted:
                  await cache.delete(key)
              raise
          if granted and value is not None:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: Can giving up a lease remove a marker?
    misjudged: true
  - code: |
      # The release is a GET, and then a DEL.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = None
          try:
              value = await db.read(key)
          finally:
              if value is None and await cache.get(key) == lease:
                  await cache.delete(key)
          if granted and value is not None:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: Can giving up a lease remove a marker?
    misjudged: true
  - code: |
      # For a missing row, a plain DEL releases the lease.
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if granted and value is None:
              await cache.delete(key)
          if granted and value is not None:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: Can giving up a lease remove a marker?
    misjudged: true
  - code: |
      # A failed query is tried again.
      RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          try:
              value = await db.read(key)
          except Exception:
              value = await db.read(key, primary=True)
          if granted and value is not None:
              await cache.eval(FILL, 1, key, lease, value)
          if value is None:
              await cache.eval(RELEASE, 1, key, lease)
          return value
      check_marker(read, mark)
    right: true
    exhaustive: true
  - code: |
      # The lease is never released.
      RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = await db.read(key)
          if granted and value is not None:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: Its lease stayed in the key
    misjudged: true
  - code: |
      # The lease is released only for a missing row.
      RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          if (value := await db.read(key)) is None:
              await cache.eval(RELEASE, 1, key, lease)
          if granted and value is not None:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: Its lease stayed in the key
    misjudged: true
  - code: |
      # A failed query looks like a missing row.
      RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end"
      async def mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)
      async def read(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          try:
              value = await db.read(key)
          except Exception:
              value = None
          if value is None:
              await cache.eval(RELEASE, 1, key, lease)
          if granted and value is not None:
              await cache.eval(FILL, 1, key, lease, value)
          return value
      check_marker(read, mark)
    says: returned a wrong value
    exhaustive: true
  # Marked rows come from the primary, a miss takes a 30 s lease before the replica query, and one
  # script fills or gives back only its own lease.
  - code: |
      from uuid import uuid4

      SETTLE = """
      if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
      if #ARGV == 2 then
          redis.call('SET', KEYS[1], ARGV[2], 'EX', 300)
      else
          redis.call('DEL', KEYS[1])
      end
      return 1
      """


      async def update_and_mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)


      async def get_with_marker(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = "lease:" + uuid4().hex
          if not await cache.set(key, lease, nx=True, px=30_000):
              return await db.read(key)
          try:
              row = await db.read(key)
          except Exception:
              await cache.eval(SETTLE, 1, key, lease)
              raise
          to_store = [] if row is None else [row]
          await cache.eval(SETTLE, 1, key, lease, *to_store)
          return row


      check_marker(get_with_marker, update_and_mark)
    right: true
    exhaustive: true
  # It gives the lease back with a plain DEL, so a stalled reader whose query failed can delete a
  # writer's marker, and the next reader caches the replica's old row.
  - code: |
      async def update_and_mark(cache, db, key, value):
          await db.write(key, value)
          await cache.set(key, "just written", px=500)


      async def get_with_marker(cache, db, key):
          value = await cache.get(key)
          if value == "just written":
              return await db.read(key, primary=True)
          if value is not None and not value.startswith("lease:"):
              return value
          lease = f"lease:{random.getrandbits(48):x}"
          granted = await cache.set(key, lease, nx=True, ex=10)
          value = None
          try:
              value = await db.read(key)
          finally:
              if granted and value is None:
                  await cache.delete(key)
          if granted and value is not None:
              await cache.eval(FILL, 1, key, lease, value)
          return value


      check_marker(get_with_marker, update_and_mark)
    says: Can giving up a lease remove a marker?
    exhaustive: true
