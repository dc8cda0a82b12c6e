1:
  - code: check_bus_budget(12)
    says: in milliseconds
  - code: check_bus_budget(6000)
    says: also sends a PONG
  - code: check_bus_budget(8000)
    says: over budget
  - code: check_bus_budget(15_000)
    says: shorter timeout fits
  - code: 'check_bus_budget(11_000)'
    says: over budget
    exhaustive: true
  - code: 'check_bus_budget(11_500)'
    says: whole second
  - code: 'check_bus_budget(1000)'
    says: also sends a PONG
    exhaustive: true
  - code: 'check_bus_budget(12e3)'
    right: true
    exhaustive: true
2:
  - code: check_savings(12, 15_000)
    says: still fresh
  - code: 'check_savings(100, 1000)'
    says: still fresh
    exhaustive: true
  - code: 'check_savings(200, 15_000)'
    says: 3 to 100 nodes
    exhaustive: true
  - code: 'check_savings(100, 15)'
    says: 1,000 to 15,000
    exhaustive: true
  - code: 'check_savings(80, 14_000)'
    right: true
    exhaustive: true
3:
  - code: 'check_split(lambda player: f"scores:{player}")'
    says: 2,000 keys
  - code: 'check_split(lambda player: f"scores:{player // 1000}")'
    says: 1,000 members
  - code: 'check_split(lambda player: "{scores}:" + str(player % 10))'
    says: one hash slot
  - code: |
      import random
      check_split(lambda player: f"scores:{random.randrange(16)}")
    says: same every time
    exhaustive: true
  - code: 'check_split(lambda player: f"scores:{player % 5}")'
    says: 400 members
    exhaustive: true
  - code: 'check_split(lambda player: "scores:{" + str(player % 2) + "}:" + str(player % 10))'
    says: one hash slot
  - code: 'check_split(lambda player: f"board:{{{player % 16}}}")'
    right: true
    exhaustive: true
  - code: 'check_split(lambda player: f"scores:{hash(str(player)) % 16}")'
    says: Another process
  - code: |
      from zlib import crc32
      check_split(lambda player: f"scores:{crc32(str(player).encode()) % 16}")
    right: true
    exhaustive: true
  - code: |
      assigned = {}
      def key_for(player):
          return assigned.setdefault(player, f"scores:{len(assigned) % 16}")
      check_split(key_for)
    says: in another order
    misjudged: true
  - code: |
      from zlib import crc32
      def key_for(player):
          part = crc32(str(player).encode()) % 16
          return "scores:part-{:02d}".format(part)
      check_split(key_for)
    right: true
    exhaustive: true
  - code: |
      def key_for(player):
          return f"leaderboard:{hash(str(player)) % 16}"
      check_split(key_for)
    says: Another process would look
    exhaustive: true
