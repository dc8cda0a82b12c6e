1:
  - code: check_servers([f"10.0.0.129:760{n}:1 shard-{n}" for n in (1, 2, 3)])
    says: points on the ring have moved
  - code: check_servers([f"192.168.200.129:760{n}:1" for n in (1, 2, 3)])
    says: now at 10.0.0.129
  - code: |
      check_servers([f"10.0.0.129:760{n}:1 192.168.200.129:760{n}:1" for n in (1, 2, 3)])
    says: points on the ring have moved
    exhaustive: true
  - code: |
      check_servers([f"10.0.0.129:760{n}:1 192.168.200.129:760{4 - n}" for n in (1, 2, 3)])
    says: points on the ring have moved
    exhaustive: true
  - code: |
      check_servers([f"10.0.0.129:760{n}:1" for n in (1, 2, 3)])
    says: points on the ring have moved
    exhaustive: true
  - code: |
      check_servers([f"10.0.0.129:760{n}:2 192.168.200.129:760{n}" for n in (3, 2, 1)])
    right: true
    exhaustive: true
2:
  - code: 'check_reader(lambda proxy, names: [proxy.hget(name, "name") for name in names])'
    says: wait for the previous reply
  - code: 'check_reader(lambda proxy, names: proxy.pipeline().hget(names[0], "name").execute())'
    says: closed the connection
  - code: |
      check_reader(lambda proxy, keys: proxy.mget(keys))
    says: Expected name-0
    exhaustive: true
  - code: |
      def read_names(proxy, user_keys):
          pipe = proxy.pipeline(transaction=False)
          for key in sorted(user_keys):
              pipe.hget(key, "name")
          return pipe.execute()

      check_reader(read_names)
    says: Expected name-0
    exhaustive: true
  - code: |
      check_reader(lambda proxy, keys: proxy.eval(
          "local names = {} for i, key in ipairs(KEYS) do "
          "names[i] = redis.call('HGET', key, 'name') end return names", len(keys), *keys))
    says: Expected name-0
    exhaustive: true
  - code: |
      def read_names(proxy, user_keys):
          for start in range(0, len(user_keys), 10):
              pipe = proxy.pipeline(transaction=False)
              for key in user_keys[start:start + 10]:
                  pipe.hmget(key, ["name"])
              yield from (name for (name,) in pipe.execute())

      check_reader(lambda proxy, keys: list(read_names(proxy, keys)))
    right: true
    exhaustive: true
  - code: |
      from itertools import batched
      def read_names(proxy, user_keys):
          names = []
          for batch in batched(user_keys, 25):
              with proxy.pipeline(transaction=False) as pipe:
                  for key in batch:
                      pipe.hmget(key, ["name"])
                  names.extend(name for (name,) in pipe.execute())
          return names
      check_reader(read_names)
    right: true
    exhaustive: true
  - code: |
      def read_names(proxy, user_keys):
          pipe = proxy.pipeline()
          for key in user_keys:
              pipe.hget(key, "name")
          return pipe.execute()
      check_reader(read_names)
    says: closed the connection
    exhaustive: true
  - code: |
      def read_names(client, users):
          [client.hget(user, "name") for user in users]
      check_reader(read_names)
    says: "returned None. Is a `return` missing?"
    misjudged: true
3:
  - code: 'check_key_names(lambda user: (f"user:{user}:cart", f"user:{user}:seen"))'
    says: on different shards
  - code: 'check_key_names(lambda user: (f"{{user}}:{user}:cart", f"{{user}}:{user}:seen"))'
    says: What part of each key
  - code: |
      check_key_names(lambda user: (f"{{{user % 10}}}:cart", f"{{{user % 10}}}:seen"))
    says: two keys of their own
    exhaustive: true
  - code: |
      check_key_names(lambda user: (f"user:{{{user}}}", f"user:{{{user}}}"))
    says: two keys of their own
    exhaustive: true
  - code: |
      check_key_names(lambda user: (f"{{cart:{user}}}", f"{{seen:{user}}}"))
    says: on different shards
    exhaustive: true
  - code: |
      check_key_names(lambda user: [f"cart:{{{user}:user}}", f"seen:{{{user}:user}}"])
    right: true
    exhaustive: true
  - code: |
      import hashlib
      def keys_of(user):
          tag = "{" + hashlib.sha1(str(user).encode()).hexdigest()[:12] + "}"
          return tuple(f"{kind}:{user}:{tag}" for kind in ("cart", "seen"))
      check_key_names(keys_of)
    right: true
    exhaustive: true
  - code: |
      def keys_of(user):
          return f"{user}:cart", f"{user}:seen"
      check_key_names(keys_of)
    says: on different shards
    exhaustive: true
  - code: |
      def keys_of(user):
          f"{{{user}}}:a", f"{{{user}}}:b"
      check_key_names(keys_of)
    says: "returned None. Is a `return` missing?"
    misjudged: true
