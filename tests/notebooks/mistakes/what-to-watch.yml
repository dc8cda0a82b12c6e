1:
  - code: "check_increase(lambda values: values[-1] - values[0])"
    says: the server restarted
  - code: "check_increase(lambda values: values[-1])"
    says: after the first scrape
  - code: "check_increase(lambda v: sum(max(0, b - a) for a, b in zip(v, v[1:])))"
    says: between a restart and the next scrape
  - code: "check_increase(lambda v: sum(b - a if b > a else b for a, b in zip(v, v[1:])))"
    says: you return 12, not 5
  - code: "check_increase(lambda v: v[-1] - v[0] + sum(a for a, b in zip(v, v[1:]) if b < a))"
    right: true
  - code: |
      from itertools import pairwise
      def increase(values):
          if not values:
              return 0
          before_restarts = sum(old for old, new in pairwise(values) if new < old)
          return before_restarts + values[-1] - values[0]
      check_increase(increase)
    right: true
    exhaustive: true
  - code: |
      def increase(values):
          return sum(max(new - old, 0) for old, new in zip(values, values[1:]))
      check_increase(increase)
    says: you return 3, not 5
    exhaustive: true
  - code: |
      def increase(values):
          values[-1] - values[0]
      check_increase(increase)
    says: "returned None. Is a `return` missing?"
    misjudged: true
2:
  - code: "check_down(lambda up: up[-1] == 0)"
    says: for a restart
  - code: "check_down(lambda up: not any(up[-4:]))"
    says: one scrape in 4
  - code: "check_down(lambda up: not any(up))"
    says: A dead master
  - code: "check_down(lambda up: sum(up) / 8 < 0.5)"
    says: one scrape in 2
  - code: "check_down(lambda up: up.count(0) > 3)"
    right: true
  - code: |
      from collections import Counter

      QUICK_RESTART = 3
      def is_down(up):
          return Counter(up)[0] > QUICK_RESTART
      check_down(is_down)
    right: true
    exhaustive: true
  - code: |
      def is_down(up):
          return sum(up) / len(up) < 0.5
      check_down(is_down)
    says: one scrape in 2, and your alert is off for [0, 1, 0, 1
    misjudged: true
3:
  - code: "check_spare(lambda known, alive, quorum: alive - quorum)"
    says: needs a majority
  - code: "check_spare(lambda known, alive, quorum: alive - (known // 2 + 1))"
    says: quorum above the majority
  - code: "check_spare(lambda known, alive, quorum: alive - max(quorum, alive // 2 + 1))"
    says: Dead Sentinels still count
  - code: "check_spare(lambda known, alive, quorum: alive - max(quorum, (known + 1) // 2))"
    says: more than half
  - code: "check_spare(lambda known, alive, quorum: min(alive - quorum, alive - known // 2 - 1))"
    right: true
  - code: |
      from math import ceil
      def spare(known, alive, quorum):
          majority = ceil((known + 1) / 2)
          return min(alive - majority, alive - quorum)
      check_spare(spare)
    right: true
    exhaustive: true
  - code: |
      import math
      def spare(known, alive, quorum):
          return alive - max(quorum, math.ceil(known / 2))
      check_spare(spare)
    says: more than half
    exhaustive: true
  - code: |
      def spare(known, alive, quorum):
          alive - quorum
      check_spare(spare)
    says: "returned None. Is a `return` missing?"
    misjudged: true
