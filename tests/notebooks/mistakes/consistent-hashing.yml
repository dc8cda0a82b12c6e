1:
  - code: "check_formula(lambda old, new: old / new)"
    says: From 4 to 5 nodes
  - code: "check_formula(lambda old, new: 1 / new)"
    says: From 4 to 8 nodes
  - code: |
      check_formula(lambda old, new: old / new if new % old == 0 else 1 / new)
    says: From 4 to 6
    exhaustive: true
  - code: |
      check_formula(lambda old, new: 1 - old / new)
    says: From 3 to 5
  - code: |
      check_formula(lambda old, new: 1 / old)
    says: From 4 to 8
    exhaustive: true
  - code: |
      check_formula(lambda old, new: sum(h % old == h % new for h in range(old * new)) / (old * new))
    right: true
    exhaustive: true
  - code: |
      from statistics import fmean
      def share_that_stays(old, new):
          return fmean(h % old == h % new for h in range(old * new))
      check_formula(share_that_stays)
    right: true
    exhaustive: true
  - code: |
      def share_that_stays(old, new):
          if new % old == 0:
              return old / new
          return 1 / new
      check_formula(share_that_stays)
    says: From 4 to 6 nodes
    exhaustive: true
  - code: |
      def share_that_stays(old, new):
          old / new
      check_formula(share_that_stays)
    says: "returned None. Is a `return` missing?"
    misjudged: true
2:
  - code: check_flush(["cache-2"], ["cache-2"])
    says: With modulo, cache-1 serves
  - code: check_flush(["cache-1", "cache-2"], ["cache-2"])
    says: cache-1 has no stale pages
  - code: |
      check_flush([], [])
    says: With the ring, cache-2 serves
    exhaustive: true
  - code: |
      check_flush(["cache-2"], ["cache-1", "cache-3", "cache-4"])
    says: With modulo, cache-2 serves
    exhaustive: true
  - code: |
      check_flush(["cache-1", "cache-3", "cache-4"], ["cache-1", "cache-2", "cache-3", "cache-4"])
    says: cache-1 has no stale pages
    exhaustive: true
  - code: |
      check_flush(("cache-2",), [f"cache-{n}" for n in (4, 3, 2, 1)])
    right: true
    exhaustive: true
3:
  - code: check_copies([f"page:1#{n}" for n in range(4)])
    says: land on the same cache
  - code: |
      check_copies(["page:1"] * 50)
    says: land on the same cache
    exhaustive: true
  - code: |
      check_copies([f"page:1#{n}" for n in range(1000)])
    says: 1 to 50 key names
    exhaustive: true
  - code: |
      check_copies(["page:1:a", "page:1:b", "page:1:c"])
    says: land on the same cache
    exhaustive: true
  - code: |
      check_copies([f"{n}:page:1" for n in range(50)])
    right: true
    exhaustive: true
  - code: |
      check_copies({f"page:1#{n}" for n in range(30)})
    right: true
