1:
  - code: check_carts("CONFIG SET maxmemory-policy allkeys-lru")
    says: carts are gone
  - code: check_carts("CONFIG SET maxmemory-policy volatile-ttl")
    says: most popular pages were evicted
  - code: check_carts("CONFIG SET maxmemory 0")
    says: maxmemory has to stay
  - code: |
      check_carts("CONFIG SET maxmemory-policy allkeys-lfu")
    says: carts are gone
    exhaustive: true
  - code: |
      check_carts("CONFIG SET maxmemory-policy volatile-random")
    says: most popular pages were evicted
    exhaustive: true
  - code: |
      check_carts("CONFIG SET maxmemory 8mb")
    says: maxmemory has to stay
    exhaustive: true
  - code: |
      check_carts("config set maxmemory-policy volatile-lfu")
    right: true
    exhaustive: true
  - code: |
      check_carts("CONFIG SET maxmemory-policy allkeys-random")
    says: carts are gone
    exhaustive: true
2:
  - code: |
      def read_product(cache, query, key):
          value = cache.get(key)
          if value is None:
              value = query(key)
              cache.set(key, value)
          return value
      check_export(read_product)
    says: What pushed them out?
  - code: "check_export(lambda cache, query, key: query(key))"
    says: products that were cached
  - code: |
      def read_product(cache, query, key):
          value = cache.get(key)
          if value is None:
              value = query(key)
              cache.set(key, value, ex=1)
          return value
      check_export(read_product)
    says: What pushed them out?
  - code: |
      def read_product(cache, query, key):
          value = cache.get(key) or query(key)
          cache.delete(key)
          return value
      check_export(read_product)
    says: What pushed them out?
    exhaustive: true
  - code: |
      check_export(lambda cache, query, key: cache.get(key))
    says: isn't the product
    exhaustive: true
  - code: |
      check_export(lambda cache, query, key: cache.mget([key])[0] or query(key))
    right: true
    exhaustive: true
  - code: |
      # The key can vanish between the two commands.
      def read_product(cache, query, key):
          return cache.get(key) if cache.exists(key) else query(key)
      check_export(read_product)
    says: can vanish
    misjudged: true
  - code: |
      # A hit is stored again.
      def read_product(cache, query, key):
          if (value := cache.get(key)) is None:
              return query(key)
          cache.set(key, value)
          return value
      check_export(read_product)
    says: put the old value back
    misjudged: true
  - code: |
      # Only keys that exist are overwritten.
      def read_product(cache, query, key):
          value = cache.get(key) or query(key)
          cache.set(key, value, xx=True)
          return value
      check_export(read_product)
    says: put the old value back
    misjudged: true
  - code: |
      # A miss is stored, and deleted right away.
      def read_product(cache, query, key):
          if (value := cache.get(key)) is None:
              value = query(key)
              cache.set(key, value)
              cache.delete(key)
          return value
      check_export(read_product)
    says: put the old value back
    misjudged: true
  - code: |
      # Misses are remembered in the process.
      rows = {}
      def read_product(cache, query, key):
          if key not in rows:
              rows[key] = cache.get(key) or query(key)
          return rows[key]
      check_export(read_product)
    says: still got the old value
    misjudged: true
  - code: |
      # Both commands are in one transaction.
      def read_product(cache, query, key):
          is_cached, value = cache.pipeline().exists(key).get(key).execute()
          return value if is_cached else query(key)
      check_export(read_product)
    right: true
    exhaustive: true
  - code: |
      # It allows for a key that vanishes.
      def read_product(cache, query, key):
          return (cache.exists(key) and cache.get(key)) or query(key)
      check_export(read_product)
    right: true
    exhaustive: true
  - code: |
      # A miss is stored with NX and a short TTL.
      def read_product(cache, query, key):
          if (value := cache.get(key)) is None:
              value = query(key)
              cache.set(key, value, nx=True, px=1)
          return value
      check_export(read_product)
    says: What pushed them out?
    exhaustive: true
  - code: |
      check_export(lambda cache, query, key: cache.getex(key, ex=60) or query(key))
    says: a TTL, so they will expire
    misjudged: true
  # It returns a cached value if there is one, and otherwise queries without storing anything.
  - code: |
      def read_product(cache, query, key):
          match cache.mget([key]):
              case [None]:
                  return query(key)
              case [cached]:
                  return cached


      check_export(read_product)
    right: true
    exhaustive: true
  # It stores each scanned product with a short TTL, but under allkeys-lru those writes still evict
  # the popular keys.
  - code: |
      def read_product(cache, query, key):
          value = cache.get(key)
          if value is None:
              value = query(key)
              cache.set(key, value, ex=30)  # soon gone again
          return value


      check_export(read_product)
    says: What pushed them out?
    exhaustive: true
3:
  - code: check_memory(miss_ratio_curve(peak_trace).size_for(0.75))
    says: number of keys
  - code: check_memory(miss_ratio_curve(peak_trace).size_for(0.25) * 400)
    says: too many
  - code: |
      check_memory(len(set(peak_trace)) * 400)
    says: A smaller cache would do
    exhaustive: true
  - code: |
      check_memory(500 * 400)
    says: too many
    exhaustive: true
  - code: |
      check_memory(0.75 * 10_000 * 400)
    says: A smaller cache would do
    exhaustive: true
  - code: |
      curve = miss_ratio_curve(peak_trace)
      check_memory(400 * next(size for size in range(1, 10_000)
                              if 2000 * curve.miss_ratio(size) <= 500))
    right: true
    exhaustive: true
  - code: |
      check_memory(miss_ratio_curve(peak_trace).size_for(0.75) * 400 * 1.1)
    says: A smaller cache would do
    exhaustive: true
