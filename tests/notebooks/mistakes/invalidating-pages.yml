1:
  - code: |
      def page_key(request):
          return "page:{category}:{page}:{per_page}".format(**request)
      check_key(page_key)
    says: differ in currency
  - code: |
      def page_key(request):
          return str(sorted(request.items()))
      check_key(page_key)
    says: depend on session
  - code: |
      def page_key(request):
          return "{category}{currency}{page}{per_page}".format(**request)
      check_key(page_key)
    says: Keep the parts separate
  - code: |
      def page_key(request):
          return str({k: v for k, v in request.items() if k not in ("session", "utm_source")})
      check_key(page_key)
    says: another order
  - code: |
      def page_key(request):
          return "{currency}/{category}?p={page}&n={per_page}".format(**request)
      check_key(page_key)
    right: true
2:
  - code: |
      def comparison_page(cache, db, first, second, currency):
          def make_key():
              a, b = current_version(cache, first), current_version(cache, second)
              return f"compare:{a}:{second}:{currency}"
          key = make_key()
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + render(db, second, currency)
              cache.set(key, page, ex=300)
          return page
      check_comparison(comparison_page)
    says: A price in office changed
  - code: |
      def comparison_page(cache, db, first, second, currency):
          def make_key():
              a, b = current_version(cache, first), current_version(cache, second)
              return f"compare:{a}:{b}"
          key = make_key()
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + render(db, second, currency)
              cache.set(key, page, ex=300)
          return page
      check_comparison(comparison_page)
    says: got dollars
  - code: |
      def comparison_page(cache, db, first, second, currency):
          def make_key():
              a, b = current_version(cache, first), current_version(cache, second)
              return f"compare:{a}:{b}:{currency}"
          key = make_key()
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + render(db, second, currency)
              cache.set(make_key(), page, ex=300)
          return page
      check_comparison(comparison_page)
    says: before any query
  - code: |
      def comparison_page(cache, db, first, second, currency):
          def make_key():
              a, b = current_version(cache, first), current_version(cache, second)
              return f"compare:{a}:{b}:{currency}"
          key = make_key()
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + render(db, second, currency)
              cache.set(key, page)
          return page
      check_comparison(comparison_page)
    says: no TTL
  - code: |
      def comparison_page(cache, db, first, second, currency):
          return " / ".join(render(db, each, currency) for each in (first, second))
      check_comparison(comparison_page)
    says: queried the database again
  - code: |
      def comparison_page(cache, db, first, second, currency):
          return " / ".join(category_page(cache, db, each, currency) for each in (first, second))
      check_comparison(comparison_page)
    right: true
3:
  - code: |
      def start_sale(cache, db, minimum):
          rows = db.execute("SELECT category FROM products WHERE price >= ?", [minimum]).fetchall()
          db.execute("UPDATE products SET price = price - 5 WHERE price >= ?", [minimum])
          for (category,) in rows:
              cache.delete(f"version:{category}")
          db.commit()
      check_sale(start_sale)
    says: Commit first
  - code: |
      def start_sale(cache, db, minimum):
          rows = db.execute("SELECT category FROM products WHERE price >= ?", [minimum]).fetchall()
          db.execute("UPDATE products SET price = price - 5 WHERE price >= ?", [minimum])
          for (category,) in rows:
              cache.delete(f"version:{category}")
      check_sale(start_sale)
    says: never committed
  - code: |
      def start_sale(cache, db, minimum):
          rows = db.execute("SELECT category FROM products WHERE price >= ?", [minimum]).fetchall()
          db.execute("UPDATE products SET price = price - 5 WHERE price >= ?", [minimum])
          db.commit()
          cache.flushall()
      check_sale(start_sale)
    says: Nothing in kitchen changed
  - code: |
      def start_sale(cache, db, minimum):
          rows = db.execute("SELECT category FROM products WHERE price >= ?", [minimum]).fetchall()
          db.execute("UPDATE products SET price = price - 5 WHERE price >= ?", [minimum])
          db.commit()
          for (category,) in rows[:1]:
              cache.delete(f"version:{category}")
      check_sale(start_sale)
    says: stayed stale
  - code: |
      def start_sale(cache, db, minimum):
          db.execute("UPDATE products SET price = price - 5 WHERE price >= ?", [minimum])
          db.commit()
          rows = db.execute("SELECT category FROM products WHERE price >= ?", [minimum]).fetchall()
          for (category,) in rows:
              cache.delete(f"version:{category}")
      check_sale(start_sale)
    says: stayed stale
  - code: |
      def start_sale(cache, db, minimum):
          db.execute("BEGIN IMMEDIATE")
          rows = db.execute("SELECT category FROM products WHERE price >= ?", [minimum]).fetchall()
          db.execute("UPDATE products SET price = price - 5 WHERE price >= ?", [minimum])
          db.commit()
          for (category,) in rows:
              cache.delete(f"version:{category}")
      check_sale(start_sale)
    right: true
