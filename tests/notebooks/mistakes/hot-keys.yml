1:
  - code: check_rename("CONFIG SET lazyfree-lazy-user-del yes")
    says: RENAME still blocked the server
  - code: check_rename("CONFIG SET slowlog-log-slower-than -1")
    says: RENAME still blocked the server
  - code: |
      check_rename("CONFIG SET lazyfree-lazy-expire yes")
    says: RENAME still blocked
    exhaustive: true
  - code: |
      check_rename("UNLINK board")
    says: RENAME still blocked
    exhaustive: true
  - code: |
      check_rename("CONFIG SET lazyfree-lazy-eviction yes")
    says: RENAME still blocked
    exhaustive: true
  - code: |
      check_rename("config set lazyfree-lazy-user-del yes lazyfree-lazy-server-del yes")
    right: true
    exhaustive: true
  - code: |
      check_rename("CONFIG SET zset-max-listpack-entries 2000000")
    says: one flat listpack
    misjudged: true
  - code: |
      check_rename("CONFIG SET lazyfree-lazy-user-flush yes")
    says: RENAME still blocked
    exhaustive: true
  - code: |
      check_rename("CONFIG SET lazyfree-lazy-server-del no")
    says: RENAME still blocked
    exhaustive: true
  - code: |
      check_rename("FLUSHALL ASYNC")
    says: RENAME still blocked
    exhaustive: true
  - code: |
      check_rename("RENAME board:new board ASYNC")
    says: Redis said
    exhaustive: true
  - code: |
      check_rename('CONFIG SET "LAZYFREE-LAZY-SERVER-DEL" YES')
    right: true
    exhaustive: true
  - code: |
      check_rename("CONFIG SET lazyfree-lazy-expire yes lazyfree-lazy-server-del yes hz 20")
    right: true
    exhaustive: true
  - code: |
      check_rename("CONFIG SET replica-lazy-flush yes")
    says: RENAME still blocked
    exhaustive: true
2:
  - code: 'check_log_out(lambda client: client.unlink(*client.keys("session:*")))'
    says: KEYS blocked the server
  - code: 'check_log_out(lambda client: client.unlink(*client.scan(0, "session:*", 50)[1]))'
    says: sessions are still there
  - code: 'check_log_out(lambda client: client.flushall(asynchronous=True))'
    says: products were deleted too
  - code: |
      check_log_out(lambda client: client.unlink(*client.scan_iter("session:*", 50)))
    says: UNLINK blocked the server
    exhaustive: true
  - code: |
      def log_out(client):
          for key in client.scan_iter(match="session*", count=50):
              client.unlink(key)
      check_log_out(log_out)
    says: "sessions:total was deleted too"
  - code: |
      def log_out(client):
          cursor, keys = client.scan(0, "session:*", 50)
          while keys:
              client.unlink(*keys)
              cursor, keys = client.scan(cursor, "session:*", 50)
      check_log_out(log_out)
    says: sessions are still there
  - code: |
      def log_out(client):
          cursor = None
          while cursor != 0:
              cursor, keys = client.scan(cursor or 0, "session:*", 20)
              if keys:
                  client.delete(*keys)
      check_log_out(log_out)
    right: true
    exhaustive: true
  - code: |
      def log_out(client):
          pipe = client.pipeline()
          for key in client.scan_iter(match="session:*", count=50):
              pipe.unlink(key)
          pipe.execute()
      check_log_out(log_out)
    says: One transaction or script ran 500 commands
    misjudged: true
  - code: |
      def log_out(client):
          keys, pipe = list(client.scan_iter(match="session:*", count=50)), client.pipeline()
          for first in range(0, len(keys), 50):
              pipe.unlink(*keys[first:first + 50])
          pipe.execute()
      check_log_out(log_out)
    says: EXEC blocked the server
    misjudged: true
  - code: |
      def log_out(client):
          keys = list(client.scan_iter(match="session:*", count=50))
          client.eval("for _, key in ipairs(KEYS) do redis.call('UNLINK', key) end", len(keys), *keys)
      check_log_out(log_out)
    says: One transaction or script ran 500 commands
    misjudged: true
  - code: |
      def log_out(client):
          cursor = 0
          while (reply := client.scan(cursor, "session:*", 50))[0]:
              cursor, keys = reply
              for key in keys:
                  client.unlink(key)
      check_log_out(log_out)
    says: sessions are still there
    exhaustive: true
  - code: |
      def log_out(client):
          batch = []
          for key in client.scan_iter(match="session:*", count=50):
              batch.append(key)
              if len(batch) == 50:
                  client.unlink(*batch)
                  batch = []
      check_log_out(log_out)
    says: sessions are still there
    exhaustive: true
  - code: |
      def log_out(client):
          batch = []
          for key in client.scan_iter(match="session:*", count=50):
              if len(batch) == 50:
                  client.unlink(*batch)
                  batch = []
              batch.append(key)
          client.unlink(*batch)
      check_log_out(log_out)
    says: wrong number of arguments
    misjudged: true
  - code: |
      def log_out(client):
          keys = sorted(set(client.scan_iter(match="session:*", count=50)))
          for first in range(0, len(keys), 50):
              pipe = client.pipeline()
              for key in keys[first:first + 50]:
                  pipe.unlink(key)
              pipe.execute()
      check_log_out(log_out)
    right: true
    exhaustive: true
  - code: |
      def log_out(client):
          step = client.register_script(
              "local reply = redis.call('SCAN', ARGV[1], 'MATCH', 'session:*', 'COUNT', 50) "
              "for _, key in ipairs(reply[2]) do redis.call('UNLINK', key) end return reply[1]")
          cursor = step(args=[0])
          while cursor != "0":
              cursor = step(args=[cursor])
      check_log_out(log_out)
    right: true
    exhaustive: true
  - code: |
      # The scan's batches are too big.
      def log_out(client):
          for key in client.scan_iter(match="session:*", count=1000):
              client.unlink(key)
      check_log_out(log_out)
    says: SCAN blocked the server
    exhaustive: true
  - code: |
      # It takes every session for a string.
      def log_out(client):
          for key in client.scan_iter(match="session:*", count=50, _type="string"):
              client.unlink(key)
      check_log_out(log_out)
    says: One session is a hash
    misjudged: true
  # It scans in small steps and unlinks at most 40 keys per command, and sends no delete if there
  # are no sessions.
  - code: |
      from itertools import batched


      def log_out(client):
          sessions = client.scan_iter(match="session:*", count=40)
          for batch in batched(sessions, 40):
              client.unlink(*batch)


      check_log_out(log_out)
    right: true
    exhaustive: true
  # It stops at the first empty batch instead of at cursor 0, so it misses sessions when they are
  # few.
  - code: |
      def log_out(client):
          cursor = 0
          while True:
              cursor, keys = client.scan(cursor, match="session:*", count=40)
              if not keys:
                  break
              client.unlink(*keys)
              if cursor == 0:
                  break


      check_log_out(log_out)
    says: only complete when its cursor is 0
    exhaustive: true
3:
  - code: 'check_split(lambda customer: f"carts:{int(customer[2:]) % 100}")'
    says: has 20,000 fields
  - code: 'check_split(lambda customer: f"carts:{hash(customer) % 100}")'
    says: differs from process to process
  - code: |
      def bucket(customer):
          return hash(customer) % 128
      check_split(lambda customer: f"carts:{bucket(customer)}")
    says: differs from process to process
  - code: |
      assigned = {}
      def cart_key(customer):
          return assigned.setdefault(customer, f"carts:{len(assigned) % 100}")
      check_split(cart_key)
    says: in another order
  - code: |
      check_split(lambda customer: f"carts:{sum(customer.encode()) % 200}")
    says: the number of hashes in use
    exhaustive: true
  - code: |
      import hashlib
      def cart_key(customer):
          return "carts:" + str(hashlib.sha256(customer.encode()).digest()[0] // 2)
      check_split(cart_key)
    right: true
    exhaustive: true
  - code: |
      from functools import cache
      from zlib import crc32
      @cache
      def cart_key(customer):
          return f"carts:{crc32(customer.encode()) % 199}"
      check_split(cart_key)
    right: true
  - code: |
      def cart_key(customer, assigned={}):
          return assigned.setdefault(customer, f"carts:{len(assigned) % 100}")
      check_split(cart_key)
    says: in another order
    misjudged: true
  - code: |
      import random
      def make_cart_key():
          assigned = {}
          return lambda customer: assigned.setdefault(customer, f"carts:{random.randrange(128)}")
      check_split(make_cart_key())
    says: in another order
    misjudged: true
  - code: |
      class Directory:
          def __init__(self):
              self.assigned = {}
          def cart_key(self, customer):
              return self.assigned.setdefault(customer, f"carts:{len(self.assigned) // 200}")
      check_split(Directory().cart_key)
    says: in another order
    misjudged: true
  - code: |
      check_split(lambda customer: f"carts:{id(customer) % 199}")
    says: in another order
    misjudged: true
  - code: |
      from functools import cache
      @cache
      def cart_key(customer):
          return f"carts:{hash(customer[2:]) % 128}"
      check_split(cart_key)
    says: differs from process to process
    exhaustive: true
  - code: |
      check_split(lambda customer: f"carts:{hash((int(customer[2:]), 7)) % 128}")
    right: true
    misjudged: true
  - code: |
      import random
      NAMES = [f"carts:{number}" for number in range(128)]
      def cart_key(customer, known={}):
          if customer not in known:
              known[customer] = random.Random(customer).choice(NAMES)
          return known[customer]
      check_split(cart_key)
    right: true
    exhaustive: true
  - code: |
      # Each process draws its own salt.
      import random
      from zlib import crc32
      SALT = random.getrandbits(32)
      def cart_key(customer):
          return f"carts:{crc32(f'{SALT}{customer}'.encode()) % 128}"
      check_split(cart_key)
    says: different each time it runs
    misjudged: true
  - code: |
      # The salt is a default argument.
      from uuid import uuid4
      from zlib import crc32
      def cart_key(customer, SALT=uuid4().hex):
          return f"carts:{crc32(f'{SALT}{customer}'.encode()) % 128}"
      check_split(cart_key)
    says: different each time it runs
    misjudged: true
  - code: |
      # The salt comes from hash().
      from zlib import crc32
      SALT = hash('carts')
      def cart_key(customer):
          return f"carts:{crc32(f'{SALT}{customer}'.encode()) % 128}"
      check_split(cart_key)
    says: different each time it runs
    misjudged: true
  - code: |
      # Every call draws a salt.
      import random
      from zlib import crc32
      def cart_key(customer):
          SALT = random.random()
          return f"carts:{crc32(f'{SALT}{customer}'.encode()) % 128}"
      check_split(cart_key)
    says: in another order
    exhaustive: true
  - code: |
      # A seeded salt is the same everywhere.
      from random import Random
      from zlib import crc32
      source = Random()
      source.seed(7)
      SALT = source.getrandbits(32)
      def cart_key(customer):
          return f"carts:{crc32(f'{SALT}{customer}'.encode()) % 128}"
      check_split(cart_key)
    right: true
    exhaustive: true
  - code: |
      # A loop fills the table of names.
      from zlib import crc32
      NAMES = []
      for number in range(128):
          NAMES.append(f'carts:{number}')
      def cart_key(customer):
          return NAMES[crc32(customer.encode()) % len(NAMES)]
      check_split(cart_key)
    right: true
    exhaustive: true
  # A stable digest of the whole ID picks one of 128 hashes, with about 156 fields each.
  - code: |
      from hashlib import blake2b


      def cart_key(customer):
          first_byte = blake2b(customer.encode()).digest()[0]
          return f"shop:carts:{first_byte % 128:02x}"


      check_split(cart_key)
    right: true
    exhaustive: true
  # Python's hash of a string differs between processes, so they compute different keys for one
  # customer.
  - code: |
      def bucket_of(customer):
          return abs(hash(customer)) % 200


      def cart_key(customer):
          return f"carts:{bucket_of(customer)}"


      check_split(cart_key)
    says: differs from process to process
    exhaustive: true
