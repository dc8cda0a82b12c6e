1:
  - code: check_queue_limit(15)
    says: were too late
  - code: check_queue_limit(4)
    says: refused 6 of the 12
  - code: |
      check_queue_limit(13)
    says: were too late
    exhaustive: true
  - code: |
      check_queue_limit(7)
    says: of the 12 queries
    exhaustive: true
  - code: |
      check_queue_limit(20)
    says: were too late
    exhaustive: true
  - code: |
      check_queue_limit(10)
    right: true
    exhaustive: true
  - code: |
      check_queue_limit(9)
    says: refused 1 of the 12
    exhaustive: true
2:
  - code: check_runbook([(0, 5)])
    says: left 0 of 250 keys
  - code: |
      check_runbook([(50, 20), (75, 20)])
    says: After everybody was let in
    exhaustive: true
  - code: |
      check_runbook([(15, 5)])
    says: After everybody was let in
    exhaustive: true
  - code: |
      check_runbook([(5, 60)])
    says: After everybody was let in
    exhaustive: true
  - code: |
      check_runbook([(percent, 8) for percent in (10, 20, 30, 45, 60, 80)])
    right: true
    exhaustive: true
  - code: |
      check_runbook([(10, 10), (100, 60)])
    says: After everybody was let in
    exhaustive: true
  - code: |
      check_runbook([(12.5, 10), (30, 10), (50, 10), (75, 5)])
    right: true
    misjudged: true
  - code: |
      check_runbook([(150, 10)])
    says: "0 to 100 percent, but not 150"
    misjudged: true
  - code: |
      check_runbook([15, 10])
    says: "Each step is a pair"
    misjudged: true
  - code: |
      check_runbook([(15, 10), (90, 20)])
    says: "fell behind at 90 percent"
    misjudged: true
  - code: |
      check_runbook([(10, 5)])
    says: "kept up during your plan"
    never: "misses below"
    misjudged: true
3:
  - code: |
      import asyncio

      async def get(cache, db, key):
          value = await cache.get(key)
          if value is None:
              value = await asyncio.shield(db.read(key))
              await cache.set(key, value, ex=40)
          return value

      check_self_healing(get)
    says: the site was still down
  - code: |
      import asyncio

      async def get(cache, db, key):
          async def load():
              row = await db.read(key)
              await cache.set(key, row)
              return row
          return await cache.get(key) or await asyncio.shield(load())

      check_self_healing(get)
    says: Keep the TTL
  - code: |
      import asyncio

      async def get(cache, db, key):
          async def load():
              return await cache.set(key, await db.read(key), ex=40)
          return await cache.get(key) or await asyncio.shield(load())

      check_self_healing(get)
    says: Even with a warm cache
    exhaustive: true
  - code: |
      import asyncio

      rows = {}

      async def get(cache, db, key):
          async def load():
              rows[key] = await db.read(key)
              return rows[key]
          return await cache.get(key) or rows.get(key) or await asyncio.shield(load())

      check_self_healing(get)
    says: Redis has only 0 keys
  - code: |
      import asyncio

      loading = {}

      async def get(cache, db, key):
          async def load():
              try:
                  row = await db.read(key)
                  await cache.set(key, row, ex=40)
                  return row
              finally:
                  del loading[key]
          if (value := await cache.get(key)) is not None:
              return value
          if key not in loading:
              loading[key] = asyncio.create_task(load())
          return await asyncio.shield(loading[key])

      check_self_healing(get)
    right: true
    exhaustive: true
  - code: |
      # A finished query is shared forever.
      import asyncio
      tasks = {}
      async def load(cache, db, key):
          row = await db.read(key)
          await cache.set(key, row, ex=40)
          return row
      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          if key not in tasks:
              tasks[key] = asyncio.create_task(load(cache, db, key))
          return await asyncio.shield(tasks[key])
      check_self_healing(get)
    says: still had its old value
    misjudged: true
  - code: |
      # A failed query is shared forever.
      import asyncio
      tasks = {}
      async def load(cache, db, key):
          row = await db.read(key)
          await cache.set(key, row, ex=40)
          del tasks[key]
          return row
      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          if key not in tasks:
              tasks[key] = asyncio.create_task(load(cache, db, key))
          return await asyncio.shield(tasks[key])
      check_self_healing(get)
    says: refused one query
    misjudged: true
  - code: |
      # Only the first of the waiters has a shield.
      import asyncio
      tasks = {}
      async def load(cache, db, key):
          row = await db.read(key)
          await cache.set(key, row, ex=40)
          return row
      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          if key in tasks:
              return await tasks[key]
          tasks[key] = asyncio.create_task(load(cache, db, key))
          tasks[key].add_done_callback(lambda _: tasks.pop(key))
          return await asyncio.shield(tasks[key])
      check_self_healing(get)
    says: cancel the work
    misjudged: true
  - code: |
      # The value and its TTL are set concurrently.
      import asyncio
      async def load(cache, db, key):
          row = await db.read(key)
          await asyncio.gather(cache.set(key, row), cache.expire(key, 40))
          return row
      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          return await asyncio.shield(load(cache, db, key))
      check_self_healing(get)
    says: Keep the TTL
    exhaustive: true
  - code: |
      # The TTL is a second command.
      import asyncio
      async def load(cache, db, key):
          row = await db.read(key)
          await cache.set(key, row)
          await cache.expire(key, 40)
          return row
      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          return await asyncio.shield(load(cache, db, key))
      check_self_healing(get)
    says: crashed between two commands
    misjudged: true
  - code: |
      # Every hit renews the TTL.
      import asyncio
      async def load(cache, db, key):
          row = await db.read(key)
          await cache.set(key, row, ex=40)
          return row
      async def get(cache, db, key):
          if (value := await cache.getex(key, ex=40)) is not None:
              return value
          return await asyncio.shield(load(cache, db, key))
      check_self_healing(get)
    says: still had its old value
    misjudged: true
  - code: |
      # It sheds load instead of shielding.
      import asyncio
      queries = []
      async def load(cache, db, key):
          row = await db.read(key)
          await cache.set(key, row, ex=40)
          return row
      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          if len(queries) >= 6:
              raise RuntimeError("busy")
          queries.append(key)
          try:
              return await load(cache, db, key)
          finally:
              queries.remove(key)
      check_self_healing(get)
    right: true
    exhaustive: true
  - code: |
      # A semaphore keeps the queue in the application.
      import asyncio
      slots = asyncio.Semaphore(2)
      async def load(cache, db, key):
          row = await db.read(key)
          await cache.set(key, row, ex=40)
          return row
      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          async with slots:
              return await cache.get(key) or await asyncio.shield(load(cache, db, key))
      check_self_healing(get)
    right: true
    exhaustive: true
  - code: |
      # The TTL is a minute plus jitter.
      import asyncio
      import random
      async def get(cache, db, key):
          async def load():
              row = await db.read(key)
              await cache.set(key, row, ex=60 + random.randint(0, 5))
              return row
          return await cache.get(key) or await asyncio.shield(load())
      check_self_healing(get)
    says: Keep the TTL
    exhaustive: true
  - code: |
      # The query and the SET each have a shield.
      import asyncio
      async def get(cache, db, key):
          if (value := await cache.get(key)) is None:
              value = await asyncio.shield(db.read(key))
              await asyncio.shield(cache.set(key, value, ex=40))
          return value
      check_self_healing(get)
    says: the site was still down
    exhaustive: true
  - code: |
      # It sheds load by reporting that the row doesn't exist.
      queries = []
      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          if len(queries) >= 6:
              return None
          queries.append(key)
          try:
              row = await db.read(key)
              await cache.set(key, row, ex=40)
              return row
          finally:
              queries.remove(key)
      check_self_healing(get)
    says: returned a wrong value
    exhaustive: true
  # The query and the SET run in their own task, which asyncio.wait does not cancel when the request
  # is canceled.
  - code: |
      from asyncio import create_task, wait

      background = set()  # keeps the tasks alive


      async def refill(cache, db, key):
          value = await db.read(key)
          await cache.set(key, value, ex=60)
          return value


      def forget(task):
          background.discard(task)
          if not task.cancelled():
              task.exception()  # its request may have left


      async def get(cache, db, key):
          if (value := await cache.get(key)) is not None:
              return value
          task = create_task(refill(cache, db, key))
          background.add(task)
          task.add_done_callback(forget)
          await wait([task])
          return task.result()


      check_self_healing(get)
    right: true
    exhaustive: true
  # Only the query is shielded, so a canceled request still never reaches the SET.
  - code: |
      import asyncio


      async def get(cache, db, key):
          value = await cache.get(key)
          if value is None:
              value = await asyncio.shield(db.read(key))
              await asyncio.shield(cache.set(key, value, ex=60))
          return value


      check_self_healing(get)
    says: Does cache.set run when the answer comes late?
    exhaustive: true
  - code: |
      import asyncio
      async def get(cache, db, key):
          async def load():
              row = await db.read(key)
              await cache.set(key, row, ex=30)
              return row
          return await cache.get(key) or await asyncio.shield(load())
      check_self_healing(get)
    says: "Try a longer TTL"
    never: "Does cache.set run"
    misjudged: true
  - code: |
      import asyncio
      import random
      async def get(cache, db, key):
          async def load():
              row = await db.read(key)
              await cache.set(key, row, ex=45 - random.randint(0, 15))
              return row
          return await cache.get(key) or await asyncio.shield(load())
      check_self_healing(get)
    says: "Try a longer TTL"
    misjudged: true
  - code: |
      import asyncio
      import random
      async def get(cache, db, key):
          async def load():
              row = await db.read(key)
              await cache.set(key, row, ex=random.randint(40, 50))
              return row
          return await cache.get(key) or await asyncio.shield(load())
      check_self_healing(get)
    right: true
