1:
  - code: check_code("SET code:ada 4711")
    says: never expires
  - code: check_code("SET code:ada 4711 EX 5")
    says: after 5 s
  - code: check_code("SET code 4711 EX 300")
    says: should return 4711
  - code: check_code("SET code:ada 4711 300")
    says: syntax error
  - code: check_code("SET code:ada 4711\nEXPIRE code:ada 300")
    says: single command
  - code: check_code("SET code:ada '4711 EX 300")
    says: Invalid argument
  - code: check_code(300)
    says: between quotes
  - code: check_code("setex code:ada 300 '4711'")
    right: true
2:
  - code: check_top_two("ZRANGE scores 0 2 REV")
    says: 3) "ada"
  - code: check_top_two("ZRANGE scores 0 1")
    says: 1) "dee"
  - code: check_top_two("ZRANGE scores -2 -1")
    says: 1) "cy"
  - code: check_top_two("ZPOPMAX scores 2")
    says: Only read it
  - code: check_top_two("LRANGE scores 0 1")
    says: WRONGTYPE
  - code: check_top_two("zrevrange scores 0 1")
    right: true
3:
  - code: |
      check_visit(lambda r, page, user: r.incr(page))
    says: Which type ignores duplicates?
  - code: |
      check_visit(lambda r, page, user: r.sadd(page, user))
    says: earlier visitors
  - code: |
      check_visit(lambda r, page, user: (r.sadd("all", user), r.scard("all"))[1])
    says: a key of its own
  - code: |
      check_visit(lambda r, page, user: (r.scard(page), r.sadd(page, user))[0])
    says: including this one
  - code: |
      pages = {}
      check_visit(lambda r, page, user: pages.setdefault(page, set()).add(user) or len(pages[page]))
    says: Keep what they must share in Redis
  - code: |
      check_visit(lambda r, page, user: (r.hset(page, user, 1), r.hlen(page))[1])
    right: true
  - code: |
      visitors = {}
      def visit(r, page, user):
          visitors.setdefault(page, set()).add(user)
          r.set(page, len(visitors[page]))
          return len(visitors[page])
      check_visit(visit)
    says: Each call stands for another process
    misjudged: true
  - code: |
      def visit(r, page, user):
          key = "views-by-user:" + page
          with r.pipeline() as pipe:
              pipe.hincrby(key, user, 1)
              pipe.hlen(key)
              _, different = pipe.execute()
          return different
      check_visit(visit)
    right: true
    exhaustive: true
  - code: |
      def visit(r, page, user):
          if r.sadd("seen", user):
              r.incr(f"visitors:{page}")
          return int(r.get(f"visitors:{page}") or 0)
      check_visit(visit)
    says: needs a key of its own
    exhaustive: true
