1:
  - code: |
      import redis

      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except redis.RedisError:
              price = None
          if price is None:
              price = db[product]
              try:
                  cache.set(product, price, ex=5)
              except redis.RedisError:
                  pass
          return price

      check_safe_price(safe_price)
    says: waited for 2 commands
  - code: "check_safe_price(lambda cache, db, product: db[product])"
    says: Nothing was cached
  - code: |
      def safe_price(cache, product):
          return "10"

      check_safe_price(safe_price)
    says: safe_price() in line 1 must take 3 arguments
  - code: |
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except Exception:
              price = None
          if price is None:
              price = db[product]
              cache.set(product, price, ex=5)
          return price

      check_safe_price(safe_price)
    says: "safe_price() failed in line 8 (`cache.set("
  - code: |
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except Exception:
              pass
          if price is None:
              price = db[product]
              cache.set(product, price, ex=5)
          return price

      check_safe_price(safe_price)
    says: "safe_price() failed in line 6 (`if price is None:`): UnboundLocalError"
  - code: |
      def safe_price(cache, db, product):
          try:
              price = cache.get(product)
          except Exception:
              return
          if price is None:
              price = db[product]
              cache.set(product, price, ex=5)
          return price

      check_safe_price(safe_price)
    says: safe_price() in line 1 returned None
2:
  - code: |
      # The line is counted from the top of the cell.

      def test_coupon_works_once(lab_client):
          cold_cache()

      check_test(test_coupon_works_once)
    says: "test_coupon_works_once() failed in line 4 (`cold_cache()`): NameError"
  - code: |
      def test_coupon_works_once(lab_client):
          db = {}
          assert redeem(lab_client, db, "WELCOME")
          assert not redeem(lab_client, db, "WELCOME")

      check_test(test_coupon_works_once)
    says: passes on the broken code too
  - code: |
      def test_coupon_works_once(lab_client, cold_cache):
          assert redeem(lab_client, {}, "WELCOME")
          cold_cache()
          assert not redeem(lab_client, {}, "WELCOME")

      check_test(test_coupon_works_once)
    says: doesn't pass on correct code
3:
  - code: |
      async def calm_get(cache, db, key):
          value = await cache.get(key)
          if value is None:
              value = await db.read(key)
              await cache.set(key, value, ex=60, nx=True)
          return value

      check_cold_cache(calm_get)
    says: "test_cold_cache[seed5] failed: calm_get() timed out after 1 s in line 4"
  - code: |
      async def calm_get(cache, db, key):
          while (value := await cache.get(key)) is None:
              if cache.set(f"lock:{key}", 1, nx=True, ex=1):
                  await cache.set(key, await db.read(key), ex=60)
          return value

      check_cold_cache(calm_get)
    says: calm_get() calls cache.set without `await` in line 3
