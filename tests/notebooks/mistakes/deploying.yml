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
    says: should be None, but it was KeyError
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
    right: true
