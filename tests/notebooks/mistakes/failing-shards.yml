1:
  - code: check_retry_timeout(2000)
    says: Clients saw 4 errors
  - code: check_retry_timeout(30_000)
    says: too long
  - code: |
      check_retry_timeout(4)
    says: Each time the proxy tries
    exhaustive: true
  - code: |
      check_retry_timeout(6000)
    says: too long
    exhaustive: true
  - code: |
      check_retry_timeout(1000)
    says: Each time the proxy tries
    exhaustive: true
  - code: |
      check_retry_timeout(5000)
    right: true
    exhaustive: true
2:
  - code: check_reads("new", "new")
    says: Has it seen any failure
  - code: check_reads(None, "old")
    says: Which shard accepted the write
  - code: |
      check_reads("old", "old")
    says: Which shard accepted
    exhaustive: true
  - code: |
      check_reads("new", None)
    says: Has it seen any failure
    exhaustive: true
  - code: |
      check_reads("old", "new")
    says: Which shard accepted
    exhaustive: true
  - code: |
      check_reads(proxy_2="old", proxy_1="new")
    right: true
    exhaustive: true
3:
  - code: "check_cleanup(lambda server, belongs_here: server.flushall())"
    says: still in use
  - code: "check_cleanup(lambda server, belongs_here: None)"
    says: keys are stale
  - code: |
      def delete_orphans(server, belongs_here):
          _, keys = server.scan(0, count=100)
          for key in keys:
              if not belongs_here(key):
                  server.delete(key)

      check_cleanup(delete_orphans)
    says: orphans are left
  - code: |
      def delete_orphans(server, belongs_here):
          for key in server.scan_iter():
              if not belongs_here(key):
                  server.expire(key, 3600)

      check_cleanup(delete_orphans)
    says: orphans are left
    exhaustive: true
  - code: |
      def delete_orphans(server, belongs_here):
          for key in server.scan_iter("key:*"):
              if not belongs_here(key):
                  server.set(key, "")

      check_cleanup(delete_orphans)
    says: orphans are left
  - code: |
      def delete_orphans(server, belongs_here):
          orphans = [key for key in server.scan_iter(count=500) if not belongs_here(key)]
          if orphans:
              server.unlink(*orphans)

      check_cleanup(delete_orphans)
    right: true
    exhaustive: true
  - code: |
      def delete_orphans(server, belongs_here):
          for key in server.keys():
              if not belongs_here(key):
                  server.delete(key)

      check_cleanup(delete_orphans)
    says: KEYS blocks
  - code: |
      def delete_orphans(server, belongs_here):
          for key in server.scan(0, count=1000)[1]:
              if not belongs_here(key):
                  server.unlink(key)

      check_cleanup(delete_orphans)
    says: orphans are left
  - code: |
      from itertools import filterfalse
      def delete_orphans(server, belongs_here):
          cursor = None
          while cursor != 0:
              cursor, page = server.scan(cursor or 0, count=50)
              if orphans := list(filterfalse(belongs_here, page)):
                  server.unlink(*orphans)
      check_cleanup(delete_orphans)
    right: true
    exhaustive: true
  - code: |
      def delete_orphans(server, belongs_here):
          cursor, page = server.scan(0, count=50)
          while cursor != 0:
              for key in page:
                  if not belongs_here(key):
                      server.delete(key)
              cursor, page = server.scan(cursor, count=50)
      check_cleanup(delete_orphans)
    says: orphans are left
    exhaustive: true
