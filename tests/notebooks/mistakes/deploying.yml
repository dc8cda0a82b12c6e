1:
  - code: |
      def attempt(text):
          return json.loads(text)["amount"]
      check_decode(attempt)
    says: For 40, the result should be 40
  - code: |
      def attempt(text):
          return int(text) if text.isdigit() else json.loads(text)["amount"]
      check_decode(attempt)
    says: should be None, but attempt() raised KeyError
  - code: |
      def attempt(text):
          return int(text) if text.isdigit() else json.loads(text).get("amount")
      check_decode(attempt)
    says: EUR
  - code: |
      def attempt(text):
          if text.isdigit():
              return int(text)
          try:
              value = json.loads(text)
              return value["amount"] if value["currency"] == "USD" else None
          except (ValueError, KeyError, TypeError):
              return None
      check_decode(attempt)
    right: true
  - code: |
      def attempt(text):
          try:
              value = json.loads(text)
          except ValueError:
              return None
          if isinstance(value, dict) and value.get("currency") == "USD":
              return value["amount"]
          return value if isinstance(value, int) else None
      check_decode(attempt)
    says: should be None, but attempt() raised KeyError
  - code: |
      def attempt(text):
          try:
              match json.loads(text):
                  case int(price) | {"amount": price, "currency": "USD"}:
                      return price
          except ValueError:
              return None
      check_decode(attempt)
    right: true
  - code: |
      def attempt(text):
          if text.isdigit():
              return float(text)
          fields = json.loads(text) if text.startswith("{") else {}
          return fields.get("amount") if fields.get("currency") == "USD" else None
      check_decode(attempt)
    right: true
  - code: |
      from json import loads
      from math import isfinite
      def decode(text):
          try:
              data = loads(text)
          except (TypeError, ValueError):
              return None
          match data:
              case {"amount": amount, "currency": "USD"}:
                  price = amount
              case _:
                  price = data
          if type(price) in (int, float) and isfinite(price):
              return price
          return None
      check_decode(decode)
    right: true
    exhaustive: true
  - code: |
      def decode(text):
          try:
              data = json.loads(text)
          except (TypeError, ValueError):
              return None
          if type(data) is int:
              return data
          if isinstance(data, dict) and data.get("currency") == "USD":
              return data["amount"]
          return None
      check_decode(decode)
    says: raised KeyError
    exhaustive: true
2:
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          db.commit()
          cache.delete(f"v2:price:{product}")
      check_job(attempt, read_v1, read_v2_warm)
    says: Which keys are in use
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          db.commit()
          cache.delete(f"v1:price:{product}")
      check_job(attempt, read_v1, read_v2_warm)
    says: Which keys are in use
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          db.commit()
          cache.delete(f"v2:price:{product}")
          cache.delete(f"v1:price:{product}")
      check_job(attempt, read_v1, read_v2_warm)
    says: put the old price back
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          cache.delete(f"v1:price:{product}")
          cache.delete(f"v2:price:{product}")
          db.commit()
      check_job(attempt, read_v1, read_v2_warm)
    says: put the old price back
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          cache.delete(f"v1:price:{product}")
          cache.delete(f"v2:price:{product}")
      check_job(attempt, read_v1, read_v2_warm)
    says: and commit
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          db.commit()
          cache.flushall()
      check_job(attempt, read_v1, read_v2_warm)
    says: another product
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          db.commit()
          cache.delete(f"v1:price:{product}", f"v2:price:{product}")
      check_job(attempt, read_v1, read_v2_warm)
    says: In a Cluster
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          db.commit()
          cache.set(f"v1:price:{product}", query(db, product))
          cache.delete(f"v2:price:{product}")
      check_job(attempt, read_v1, read_v2_warm)
    says: instead of setting
  - code: |
      def attempt(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          db.commit()
          for prefix in ("v1", "v2"):
              cache.unlink(f"{prefix}:price:{product}")
      check_job(attempt, read_v1, read_v2_warm)
    right: true
  - code: |
      def attempt(cache, db, product):
          with db:
              db.cursor().execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          old, new = f"v1:price:{product}", f"v2:price:{product}"
          if cache.delete(old):
              cache.delete(new)
      check_job(attempt, read_v1, read_v2_warm)
    says: Which keys are in use
  - code: |
      def attempt(cache, db, product):
          with db:
              db.cursor().execute("UPDATE products SET price = price + 5")
          old, new = f"v1:price:{product}", f"v2:price:{product}"
          cache.delete(old)
          cache.delete(new)
      check_job(attempt, read_v1, read_v2_warm)
    says: should add $5
  - code: |
      def attempt(cache, db, product):
          with db:
              db.cursor().execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          old, new = f"v1:price:{product}", f"v2:price:{product}"
          cache.pipeline().delete(old).delete(new).execute()
      check_job(attempt, read_v1, read_v2_warm)
    says: In a Cluster, a pipeline
  - code: |
      def attempt(cache, db, product):
          with db:
              db.cursor().execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          old, new = f"v1:price:{product}", f"v2:price:{product}"
          cache.eval("redis.call('DEL', KEYS[1], KEYS[2])", 2, old, new)
      check_job(attempt, read_v1, read_v2_warm)
    says: In a Cluster
  - code: |
      def attempt(cache, db, product):
          with db:
              db.cursor().execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          old, new = f"v1:price:{product}", f"v2:price:{product}"
          cache.getdel(old)
          cache.execute_command("DEL", new)
      check_job(attempt, read_v1, read_v2_warm)
    right: true
  - code: |
      def attempt(cache, db, product):
          with db:
              db.cursor().execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          old, new = f"v1:price:{product}", f"v2:price:{product}"
          for key in (old, new):
              with cache.pipeline() as pipe:
                  pipe.delete(key).execute()
      check_job(attempt, read_v1, read_v2_warm)
    right: true
  - code: |
      def attempt(cache, db, product):
          with db:
              db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          for key in (f"v1:price:{product}", f"v2:price:{product}"):
              if is_value(cache.get(key)):
                  cache.delete(key)
      check_job(attempt, read_v1, read_v2_warm)
    says: cancels the lease
    misjudged: true
  - code: |
      def attempt(cache, db, product):
          with db:
              db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          for key in sorted(cache.keys(f"v*:price:{product}")):
              cache.delete(key)
      check_job(attempt, read_v1, read_v2_warm)
    says: KEYS walks the whole cache
  - code: |
      def attempt(cache, db, product):
          with db:
              db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          cache.delete("v1:price:1")
          cache.delete("v2:price:1")
      check_job(attempt, read_v1, read_v2_warm)
    says: a key of product 1 instead
  - code: |
      def attempt(cache, db, product):
          with db:
              db.execute("UPDATE products SET price = price + 5 WHERE id = ?", [product])
          cache.pipeline(transaction=False).delete(f"v1:price:{product}", f"v2:price:{product}").execute()
      check_job(attempt, read_v1, read_v2_warm)
    says: a command of its own
  - code: |
      def raise_price(cache, db, product):
          with db:
              db.execute("UPDATE products SET price = price + 5 WHERE id = ?",
                         [product])
          cache.unlink(f"v1:price:{product}")
          cache.unlink(f"v2:price:{product}")
      check_job(raise_price, read_v1, read_v2_warm)
    right: true
    exhaustive: true
  - code: |
      def raise_price(cache, db, product):
          db.execute("UPDATE products SET price = price + 5 WHERE id = ?",
                     [product])
          db.commit()
          cache.delete(price_key("v1", product), price_key("v2", product))
      check_job(raise_price, read_v1, read_v2_warm)
    says: a command of its own
    exhaustive: true
3:
  - code: |
      def attempt(cache, db, product):
          def load():
              price = query(db, product)
              return json.dumps({"cents": price * 100})
          return json.loads(cached(cache, f"v3:price:{product}", load))["cents"] // 100
      check_reader(attempt, read_v2, update)
    says: although the old key
  - code: |
      def attempt(cache, db, product):
          old = cache.get(f"v2:price:{product}")
          def load():
              price = json.loads(old)["amount"] if is_value(old) else query(db, product)
              return json.dumps({"cents": price * 100})
          return json.loads(cached(cache, f"v3:price:{product}", load))["cents"] // 100
      check_reader(attempt, read_v2, update)
    says: before you read the old key
  - code: |
      def attempt(cache, db, product):
          text = cache.get(f"v3:price:{product}")
          if text:
              return json.loads(text)["cents"] / 100
          old = cache.get(f"v2:price:{product}")
          price = json.loads(old)["amount"] if is_value(old) else query(db, product)
          cache.set(f"v3:price:{product}", json.dumps({"cents": price * 100}), ex=TTL)
          return price
      check_reader(attempt, read_v2, update)
    says: take the lease
  - code: |
      def attempt(cache, db, product):
          def load():
              old = cache.get(f"v2:price:{product}")
              price = json.loads(old)["amount"] if old else query(db, product)
              return json.dumps({"cents": price * 100})
          return json.loads(cached(cache, f"v3:price:{product}", load))["cents"] // 100
      check_reader(attempt, read_v2, update)
    says: JSONDecodeError
  - code: |
      def attempt(cache, db, product):
          def load():
              old = cache.get(f"v2:price:{product}")
              price = json.loads(old)["amount"] if is_value(old) else query(db, product)
              return json.dumps({"cents": price * 100})
          return json.loads(cached(cache, f"v3:price:{product}", load))["cents"]
      check_reader(attempt, read_v2, update)
    says: in dollars
  - code: |
      def attempt(cache, db, product):
          def load():
              price = read_v2(cache, db, product)
              return json.dumps({"cents": price * 100})
          return json.loads(cached(cache, f"v3:price:{product}", load))["cents"] // 100
      check_reader(attempt, read_v2, update)
    says: would expire together
  - code: |
      def attempt(cache, db, product):
          def load():
              return json.dumps({"cents": read_v2(cache, db, product) * 100})
          text = cached(cache, f"v3:price:{product}", load, expires_with=f"v2:price:{product}")
          return json.loads(text)["cents"] // 100
      check_reader(attempt, read_v2, update)
    says: filled the v2 key too
    misjudged: true
  - code: |
      def attempt(cache, db, product):
          old_key, key = price_key("v2", product), price_key("v3", product)
          def load():
              old = cache.get(old_key)
              price = json.loads(old)["amount"] if is_value(old) else query(db, product)
              return json.dumps({"cents": price * 100})
          return json.loads(cached(cache, key, load, expires_with=key))["cents"] / 100
      check_reader(attempt, read_v2, update)
    says: Take the TTL from the old key
    misjudged: true
  - code: |
      def attempt(cache, db, product):
          old, new = f"v2:price:{product}", f"v3:price:{product}"
          lease = f"lease:{uuid.uuid4()}"
          cache.set(new, lease, nx=True, ex=10)
          text, ttl = cache.pipeline().get(old).ttl(old).execute()
          if is_value(text):
              price = json.loads(text)["amount"]
          else:
              with db:
                  price, ttl = query(db.cursor(), product), 3600
          fill = cache.register_script("""
              if redis.call('GET', KEYS[1]) == ARGV[1] then
                  redis.call('SET', KEYS[1], ARGV[2], 'EX', ARGV[3])
              end""")
          fill([new], [lease, json.dumps({"cents": price * 100}), ttl])
          return price
      check_reader(attempt, read_v2, update)
    says: although the new key
  - code: |
      def attempt(cache, db, product):
          old, new = f"v2:price:{product}", f"v3:price:{product}"
          if is_value(cache.get(new)):
              return query(db, product)
          lease = f"lease:{uuid.uuid4()}"
          cache.set(new, lease, nx=True, ex=10)
          text, ttl = cache.pipeline().get(old).ttl(old).execute()
          if is_value(text):
              price = json.loads(text)["amount"]
          else:
              with db:
                  price, ttl = query(db.cursor(), product), 3600
          fill = cache.register_script("""
              if redis.call('GET', KEYS[1]) == ARGV[1] then
                  redis.call('SET', KEYS[1], ARGV[2], 'EX', ARGV[3])
              end""")
          fill([new], [lease, json.dumps({"cents": price * 100}), ttl])
          return price
      check_reader(attempt, read_v2, update)
    says: although the new key
  - code: |
      def attempt(cache, db, product):
          old, new = f"v2:price:{product}", f"v3:price:{product}"
          if text := cache.get(new):
              return json.loads(text)["cents"] / 100
          lease = f"lease:{uuid.uuid4()}"
          cache.set(new, lease, nx=True, ex=10)
          text, ttl = cache.pipeline().get(old).ttl(old).execute()
          if is_value(text):
              price = json.loads(text)["amount"]
          else:
              with db:
                  price, ttl = query(db.cursor(), product), 3600
          fill = cache.register_script("""
              if redis.call('GET', KEYS[1]) == ARGV[1] then
                  redis.call('SET', KEYS[1], ARGV[2], 'EX', ARGV[3])
              end""")
          fill([new], [lease, json.dumps({"cents": price * 100}), ttl])
          return price
      check_reader(attempt, read_v2, update)
    says: JSONDecodeError
  - code: |
      def attempt(cache, db, product):
          old, new = f"v2:price:{product}", f"v3:price:{product}"
          if text := cache.get(new):
              return json.loads(text)["cents"] / 100 if is_value(text) else None
          lease = f"lease:{uuid.uuid4()}"
          cache.set(new, lease, nx=True, ex=10)
          text, ttl = cache.pipeline().get(old).ttl(old).execute()
          if is_value(text):
              price = json.loads(text)["amount"]
          else:
              with db:
                  price, ttl = query(db.cursor(), product), 3600
          fill = cache.register_script("""
              if redis.call('GET', KEYS[1]) == ARGV[1] then
                  redis.call('SET', KEYS[1], ARGV[2], 'EX', ARGV[3])
              end""")
          fill([new], [lease, json.dumps({"cents": price * 100}), ttl])
          return price
      check_reader(attempt, read_v2, update)
    says: Another reader had the lease
  - code: |
      def attempt(cache, db, product):
          old, new = f"v2:price:{product}", f"v3:price:{product}"
          if is_value(text := cache.get(new)):
              return json.loads(text)["cents"] / 100
          lease = f"lease:{uuid.uuid4()}"
          cache.set(new, lease, nx=True, ex=10)
          text, ttl = cache.pipeline().get(old).ttl(old).execute()
          if is_value(text):
              price = json.loads(text)["amount"]
          else:
              with db:
                  price, ttl = query(db.cursor(), product), 3600
          fill = cache.register_script("""
              if redis.call('GET', KEYS[1]) == ARGV[1] then
                  redis.call('SET', KEYS[1], ARGV[2], 'EX', ARGV[3])
              end""")
          fill([new], [lease, json.dumps({"cents": price * 100}), ttl])
          return price
      check_reader(attempt, read_v2, update)
    right: true
  - code: |
      def attempt(cache, db, product):
          old, new = f"v2:price:{product}", f"v3:price:{product}"
          if is_value(text := cache.get(new)):
              return json.loads(text)["cents"] / 100
          lease = f"lease:{uuid.uuid4()}"
          cache.set(new, lease, nx=True, ex=10)
          text, ttl = cache.pipeline().get(old).ttl(old).execute()
          if is_value(text):
              price = json.loads(text)["amount"]
          else:
              with db:
                  price, ttl = query(db.cursor(), product), 3600
          def fill(pipe):
              if pipe.get(new) == lease:
                  pipe.multi()
                  pipe.set(new, json.dumps({"cents": price * 100}), ex=ttl)
          cache.transaction(fill, new)
          return price
      check_reader(attempt, read_v2, update)
    right: true
  - code: |
      def read_v3_warm(cache, db, product):
          def load():
              old = cache.get(price_key("v2", product))
              price = decode(old) if is_value(old) else query(db, product)
              return json.dumps({"cents": price * 100})
          text = cached(cache, price_key("v3", product), load, expires_with=price_key("v2", product))
          return json.loads(text)["cents"] // 100
      check_reader(read_v3_warm, read_v2, update)
    says: "in line 4: price = decode(old) if is_value(old) else query(db, product) If decode comes from another answer"
    misjudged: true
  - code: |
      from json import dumps, loads
      from secrets import token_hex

      PEEK = """
      return {redis.call('GET', KEYS[1]) or '', redis.call('PEXPIRETIME', KEYS[1])}"""
      STORE = """
      if redis.call('GET', KEYS[1]) == ARGV[1] then
          return redis.call('SET', KEYS[1], ARGV[2], ARGV[3], ARGV[4])
      end"""
      def read_v3_warm(cache, db, product):
          key = price_key("v3", product)
          text = cache.get(key)
          if is_value(text):
              return loads(text)["cents"] / 100

          lease = "lease:" + token_hex(16)
          granted = cache.set(key, lease, nx=True, ex=10)
          if not granted and is_value(text := cache.get(key)):
              return loads(text)["cents"] / 100

          old, deadline = cache.eval(PEEK, 1, price_key("v2", product))
          expiry = ("EX", TTL)
          if old and is_value(old):
              dollars = loads(old)["amount"]
              if deadline > 0:
                  expiry = ("PXAT", deadline)
          else:
              dollars = query(db, product)
          if granted:
              text = dumps({"cents": round(dollars * 100)})
              cache.eval(STORE, 1, key, lease, text, *expiry)
          return dollars
      check_reader(read_v3_warm, read_v2, update)
    right: true
    exhaustive: true
  - code: |
      def read_v3_warm(cache, db, product):
          old_key, key = price_key("v2", product), price_key("v3", product)
          old = cache.get(old_key)

          def load():
              price = json.loads(old)["amount"] if is_value(old) else query(db, product)
              return json.dumps({"cents": round(price * 100)})

          text = cached(cache, key, load, expires_with=old_key)
          return json.loads(text)["cents"] / 100
      check_reader(read_v3_warm, read_v2, update)
    says: take the lease before
    exhaustive: true
