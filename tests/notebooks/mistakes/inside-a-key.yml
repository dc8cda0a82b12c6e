1:
  - code: |
      check_store(lambda r, user_id, value: r.set(f"user:{user_id}", value))
    says: DBSIZE is 2,000
  - code: |
      check_store(lambda r, user_id, value: r.hset("users", user_id, value))
    says: OBJECT ENCODING says hashtable
  - code: |
      check_store(lambda r, user_id, value: r.hset(f"users:{user_id // 100}", "value", value))
    says: Only 20 of the 2,000
  - code: |
      check_store(lambda r, user_id, value: r.hset(f"users:{user_id // 100}", user_id % 100, value[:4]))
    says: Only 0 of
    exhaustive: true
  - code: |
      check_store(lambda r, user_id, value: r.hset(f"user:{user_id}", "value", value))
    says: DBSIZE is 2,000
    exhaustive: true
  - code: |
      check_store(lambda r, user_id, value: r.hset(f"users:{user_id // 1000}", user_id, value))
    says: OBJECT ENCODING says hashtable
    exhaustive: true
  - code: |
      check_store(lambda r, user_id, value: r.hset(f"u:{user_id % 32}", mapping={user_id: value}))
    right: true
    exhaustive: true
  - code: |
      check_store(lambda r, user_id, value: r.hset(f"u:{user_id // 100}", value[-4:] + value[:1], value))
    says: didn't replace
  - code: |
      BUCKETS = 16
      def store(r, user_id, value):
          field, bucket = divmod(int(user_id), BUCKETS)
          r.hset("u:%d" % bucket, mapping={field: value})
      check_store(store)
    right: true
    exhaustive: true
  - code: |
      def store(r, user_id, value):
          r.hsetnx(f"users:{user_id // 100}", user_id % 100, value)
      check_store(store)
    says: must overwrite a field
    misjudged: true
