1:
  - code: |
      check_ttl(Expiring)
    says: 'With an overtaken fill, a read was stale'
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              return await fetch(key)
      check_ttl(Bounded)
    says: 'the limit is 15'
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = now()
              value, expiry = self.copies.get(key, (None, 0))
              if asked_at >= expiry:
                  value = await fetch(key)
                  self.copies[key] = value, asked_at + 2
              return value
      check_ttl(Bounded)
    says: 'Even without a failure'
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = now()
              value, expiry = self.copies.get(key, (None, 0))
              if asked_at >= expiry:
                  value = await fetch(key)
              self.copies[key] = value, asked_at + self.ttl
              return value
      check_ttl(Bounded)
    says: 'Even without a failure'
    exhaustive: true
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = now()
              value, expiry = self.copies.get(key, (None, 0))
              if asked_at >= expiry:
                  value = await fetch(key)
                  self.copies[key] = value, now() + 0.8
              return value
      check_ttl(Bounded)
    says: 'With an overtaken fill'
    exhaustive: true
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = now()
              value, expiry = self.copies.get(key, (None, 0))
              if asked_at >= expiry:
                  try:
                      value = await fetch(key)
                  except Exception:
                      if value is None:
                          raise
                  self.copies[key] = value, asked_at + self.ttl
              return value
      check_ttl(Bounded)
    says: 'With a'
    exhaustive: true
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = now()
              value, expiry = self.copies.get(key, (None, 0))
              if asked_at >= expiry:
                  value = await fetch(key)
                  self.copies[key] = value, asked_at + self.ttl
              return self.copies[key]
      check_ttl(Bounded)
    says: 'which was never its price'
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = now()
              value, expiry = self.copies[key]
              if asked_at >= expiry:
                  value = await fetch(key)
                  self.copies[key] = value, asked_at + self.ttl
              return value
      check_ttl(Bounded)
    says: 'get() raised KeyError'
  - code: |
      check_ttl(Expiring())
    says: 'Pass the class itself'
  - code: |
      import time
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = time.monotonic()
              value, expiry = self.copies.get(key, (None, 0))
              if asked_at >= expiry:
                  value = await fetch(key)
                  self.copies[key] = value, asked_at + 0.9
              return value
      check_ttl(Bounded)
    right: true
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = now()
              value, expiry = self.copies.get(key, (None, 0))
              if asked_at >= expiry:
                  value = await fetch(key)
                  if now() - asked_at < 1:
                      self.copies[key] = value, now() + 1
              return value
      check_ttl(Bounded)
    says: 'a little late'
    misjudged: true
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              asked_at = now()
              value, expiry = self.copies.get(key, (None, 0))
              if asked_at >= expiry:
                  value = await fetch(key) or value
                  self.copies[key] = value, asked_at + self.ttl
              return value
      check_ttl(Bounded)
    says: 'With a key that expires, a read was stale'
    misjudged: true
  # A copy's age counts from before its GET, and it is used for less than a second.
  - code: |
      from collections import namedtuple

      Copy = namedtuple("Copy", "value asked_at")


      class Bounded(Expiring):
          async def get(self, key, fetch):
              started = now()
              copy = self.copies.get(key)
              if copy is not None and started - copy.asked_at < 0.9 * self.ttl:
                  return copy.value
              value = await fetch(key)
              self.copies[key] = Copy(value, started)
              return value


      check_ttl(Bounded)
    right: true
    exhaustive: true
  # It shortens the TTL for a margin but still counts from the end of the fill, so a late enough
  # fill breaks the bound.
  - code: |
      class Bounded(Expiring):
          async def get(self, key, fetch):
              value, expiry = self.copies.get(key, (None, 0))
              if now() >= expiry:
                  value = await fetch(key)
                  self.copies[key] = value, now() + 0.75  # room for a slow fill
              return value


      check_ttl(Bounded)
    says: How old is the value already
    exhaustive: true
2:
  - code: |
      class PerKey:
          def __init__(self):
              self.copies, self.versions = {}, {}
          async def get(self, key, fetch):
              if key in self.copies:
                  return self.copies[key]
              before = self.versions.get(key, 0)
              value = await fetch(key)
              if self.versions.get(key, 0) == before:
                  self.copies[key] = value
              return value
          def on_invalidate(self, key):
              self.versions[key] = self.versions.get(key, 0) + 1
              self.copies.pop(key, None)
          def on_disconnect(self):
              self.versions.clear()
              self.copies.clear()
      check_guard(PerKey)
    says: 'a reconnect during a fill'
    misjudged: true
  - code: |
      class PerKey:
          def __init__(self):
              self.copies, self.versions = {}, {}
          async def get(self, key, fetch):
              if key in self.copies:
                  return self.copies[key]
              before = self.versions.get(key, 0)
              value = await fetch(key)
              if self.versions.get(key, 0) == before:
                  self.copies[key] = value
              return value
          def on_invalidate(self, key):
              self.versions[key] = self.versions.get(key, 0) + 1
              self.copies.pop(key, None)
          def on_disconnect(self):
              for key in list(self.copies):
                  self.on_invalidate(key)
      check_guard(PerKey)
    says: 'a reconnect during a fill'
    misjudged: true
  - code: |
      check_guard(Clearing)
    says: 'With an overtaken fill (pub/sub)'
  - code: |
      check_guard(Guarded)
    says: 'still discard its fills'
  - code: |
      check_guard(Invalidated)
    says: 'With a reconnect (pub/sub)'
    exhaustive: true
  - code: |
      from collections import Counter
      class PerKey:
          def __init__(self):
              self.copies = {}
              self.filling = set()
          async def get(self, key, fetch):
              if key in self.copies:
                  return self.copies[key]
              self.filling.add(key)
              value = await fetch(key)
              if key in self.filling:
                  self.copies[key] = value
                  self.filling.discard(key)
              return value
          def on_invalidate(self, key):
              self.copies.pop(key, None)
              self.filling.discard(key)
          def on_disconnect(self):
              self.copies.clear()
              self.filling.clear()
      check_guard(PerKey)
    says: 'With overlapping fills'
  - code: |
      from collections import Counter
      class PerKey:
          def __init__(self):
              self.copies = {}
              self.counts = Counter()
          async def get(self, key, fetch):
              if key in self.copies:
                  return self.copies[key]
              before = self.counts[key]
              value = await fetch(key)
              if self.counts[key] == before:
                  self.copies[key] = value
              return value
          def on_invalidate(self, key):
              self.copies.pop(key, None)
              self.counts[key] += 1
          def on_disconnect(self):
              self.copies.clear()
              pass
      check_guard(PerKey)
    says: 'With a reconnect during a fill'
    exhaustive: true
  - code: |
      from collections import Counter
      class PerKey:
          def __init__(self):
              self.copies = {}
              self.counts = Counter()
          async def get(self, key, fetch):
              if key in self.copies:
                  return self.copies[key]
              before = self.counts[key], self.counts[None]
              value = await fetch(key)
              if (self.counts[key], self.counts[None]) == before:
                  self.copies[key] = value
              return value
          def on_invalidate(self, key):
              self.copies.pop(key, None)
              self.counts[key] += 1
          def on_disconnect(self):
              self.copies.clear()
              self.counts[None] += 1
      check_guard(PerKey)
    right: true
  # Each fill holds its own ticket, which only an invalidation of its key or a disconnect revokes.
  - code: |
      from collections import defaultdict


      class PerKey:
          def __init__(self):
              self.copies = {}
              self.tickets = defaultdict(set)

          async def get(self, key, fetch):
              if key in self.copies:
                  return self.copies[key]
              ticket = object()
              self.tickets[key].add(ticket)
              try:
                  value = await fetch(key)
                  if ticket in self.tickets[key]:
                      self.copies[key] = value
                  return value
              finally:
                  self.tickets[key].discard(ticket)

          def on_invalidate(self, key):
              self.tickets.pop(key, None)
              self.copies.pop(key, None)

          def on_disconnect(self):
              self.tickets.clear()
              self.copies.clear()


      check_guard(PerKey)
    right: true
    exhaustive: true
  # A disconnect resets the per-key counters, so a fill in flight that began at count 0 is still
  # stored after it.
  - code: |
      class PerKey:
          def __init__(self):
              self.copies = {}
              self.generations = {}

          async def get(self, key, fetch):
              if key in self.copies:
                  return self.copies[key]
              before = self.generations.get(key, 0)
              value = await fetch(key)
              if self.generations.get(key, 0) == before:
                  self.copies[key] = value
              return value

          def on_invalidate(self, key):
              self.generations[key] = self.generations.get(key, 0) + 1
              self.copies.pop(key, None)

          def on_disconnect(self):
              self.generations.clear()
              self.copies.clear()


      check_guard(PerKey)
    says: began before the disconnect
    exhaustive: true
3:
  - code: |
      class Trusting(Guarded):
          last = -9
          async def get(self, key, fetch):
              if now() - self.last >= 1:
                  self.copies.clear()
              return await super().get(key, fetch)
          def on_pong(self, sent_at):
              if now() - sent_at < 0.5:
                  self.last = now()
      check_heartbeat(Trusting)
    says: 'a little late'
    misjudged: true
  - code: |
      check_heartbeat(Guarded)
    says: 'With a hung master'
  - code: |
      class Trusting(Guarded):
          until = 0
          async def get(self, key, fetch):
              if now() >= self.until:
                  return await fetch(key)
              return await super().get(key, fetch)
          def on_pong(self, sent_at):
              self.until = now() + 1
      check_heartbeat(Trusting)
    says: 'With a slow subscriber'
  - code: |
      class Trusting(Guarded):
          until = 0
          async def get(self, key, fetch):
              if now() >= self.until:
                  return await fetch(key)
              return await super().get(key, fetch)
          def on_pong(self, sent_at):
              self.until = sent_at + 1.3
      check_heartbeat(Trusting)
    says: 'a read was stale'
    exhaustive: true
  - code: |
      class Trusting(Guarded):
          until = 0
          async def get(self, key, fetch):
              if now() >= self.until:
                  return await fetch(key)
              return await super().get(key, fetch)
          def on_pong(self, sent_at):
              self.until = sent_at + 0.3
      check_heartbeat(Trusting)
    says: 'the limit is 7'
  - code: |
      class Trusting(Guarded):
          until = 0
          async def get(self, key, fetch):
              return await super().get(key, fetch)
          def on_pong(self, sent_at):
              pass
      check_heartbeat(Trusting)
    says: 'With a slow subscriber'
    exhaustive: true
  - code: |
      class Trusting(Clearing):
          until = 0
          async def get(self, key, fetch):
              if now() >= self.until:
                  return await fetch(key)
              return await super().get(key, fetch)
          def on_pong(self, sent_at):
              self.until = sent_at + 1
      check_heartbeat(Trusting)
    says: 'With an overtaken fill'
    exhaustive: true
  - code: |
      check_heartbeat(Expiring)
    says: 'the limit is 7'
    exhaustive: true
  - code: |
      class Trusting(Guarded):
          until = 0
          async def get(self, key, fetch):
              if now() >= self.until:
                  self.copies.clear()
              return await super().get(key, fetch)
          def on_pong(self, sent_at):
              self.until = sent_at + 0.8
      check_heartbeat(Trusting)
    says: 'must not outlive its key'
    misjudged: true
  - code: |
      class Trusting(Guarded):
          until = 0
          async def get(self, key, fetch):
              async def fill(key):
                  value, ttl = await fetch(key, with_ttl=True)
                  return value, now() + ttl
              if key in self.copies and now() >= min(self.until, self.copies[key][1]):
                  del self.copies[key]
              return (await super().get(key, fill))[0]
          def on_pong(self, sent_at):
              self.until = sent_at + 0.8
      check_heartbeat(Trusting)
    says: 'With a key that expires during a fill'
  - code: |
      class Trusting(Guarded):
          until = 0
          async def get(self, key, fetch):
              async def fill(key):
                  began = now()
                  value, ttl = await fetch(key, with_ttl=True)
                  return value, began + ttl
              if key in self.copies and now() >= min(self.until, self.copies[key][1]):
                  del self.copies[key]
              return (await super().get(key, fill))[0]
          def on_pong(self, sent_at):
              self.until = sent_at + 0.8
      check_heartbeat(Trusting)
    right: true
  # A copy is used only before its key expires, and only if its GET or an answered PING was sent
  # less than a second ago.
  - code: |
      from math import inf


      class Trusting(Guarded):
          confirmed = -inf  # when the last answered PING was sent

          def usable(self, key):
              if key not in self.copies:
                  return False
              _, asked_at, left = self.copies[key]
              known_good = max(asked_at, self.confirmed)
              return now() < min(known_good + 1, asked_at + left)

          async def get(self, key, fetch):
              if self.usable(key):
                  return self.copies[key][0]
              generation, asked_at = self.generation, now()
              value, left = await fetch(key, with_ttl=True)
              if generation == self.generation:
                  self.copies[key] = (value, asked_at, left)
              return value

          def on_pong(self, sent_at):
              self.confirmed = max(self.confirmed, sent_at)


      check_heartbeat(Trusting)
    right: true
    exhaustive: true
  # The heartbeat counts from the reply's arrival instead of the PING's sending, so a listener that
  # lags keeps trusting stale copies.
  - code: |
      class Trusting(Guarded):
          def __init__(self):
              super().__init__()
              self.last_pong = float("-inf")

          async def get(self, key, fetch):
              if key in self.copies and now() - self.last_pong < 1:
                  value, expiry = self.copies[key]
                  if now() < expiry:
                      return value
              before, started = self.generation, now()
              value, left = await fetch(key, with_ttl=True)
              if self.generation == before:
                  self.copies[key] = value, started + left
              return value

          def on_pong(self, sent_at):
              self.last_pong = now()


      check_heartbeat(Trusting)
    says: What does a late pong prove?
    exhaustive: true
