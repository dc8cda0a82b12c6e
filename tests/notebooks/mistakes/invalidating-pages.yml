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
  - code: |
      def page_key(request):
          return "{category[0]}:{currency}:{page}:{per_page}".format(**request)
      check_key(page_key)
    says: differ in category
  - code: |
      def page_key(request):
          return "{category}:{currency[0]}:{page}:{per_page}".format(**request)
      check_key(page_key)
    says: differ in currency
  - code: |
      def page_key(request):
          fields = [request[name] for name in ("category", "currency", "page", "per_page")]
          return f"page:{hash(tuple(fields))}"
      check_key(page_key)
    says: from process to process
  - code: |
      import hashlib, json
      def page_key(request):
          fields = [request[name] for name in ("category", "currency", "page", "per_page")]
          return hashlib.sha256(json.dumps(fields).encode()).hexdigest()
      check_key(page_key)
    right: true
  - code: |
      from urllib.parse import urlencode
      def page_key(request):
          del request["session"], request["utm_source"]
          return urlencode(sorted(request.items()))
      check_key(page_key)
    right: true
  - code: |
      numbers = {}
      def page_key(request):
          page = tuple(request[name] for name in ("category", "currency", "page", "per_page"))
          return f"page:{numbers.setdefault(page, len(numbers))}"
      check_key(page_key)
    says: meets the requests in another order
    misjudged: true
  - code: |
      from hashlib import sha256
      from urllib.parse import urlencode

      FIELDS = ("category", "currency", "page", "per_page")
      def page_key(request):
          encoded = urlencode([(name, request[name]) for name in FIELDS])
          return "page:" + sha256(encoded.encode()).hexdigest()
      check_key(page_key)
    right: true
    exhaustive: true
  - code: |
      def page_key(request):
          offset = (int(request["page"]) - 1) * int(request["per_page"])
          return f"page:{request['category']}:{request['currency']}:{offset}"
      check_key(page_key)
    says: differ in per_page
    exhaustive: true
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
    says: name every argument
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
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}"
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(key, page, ex=300)
              return page
      check_comparison(comparison_page)
    says: returned None. A hit differs
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}"
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(key, page, ex=300)
              return page
          return key
      check_comparison(comparison_page)
    says: A hit differs
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}"
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(key, page.split(" | ")[0], ex=300)
          return page
      check_comparison(comparison_page)
    says: A hit differs
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}"
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, "USD")
              cache.set(key, page, ex=300)
          return page
      check_comparison(comparison_page)
    says: in EUR, your function returned
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}"
          key = f"compare:{sorted([a, b])}:{currency}"
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(key, page, ex=300)
          return page
      check_comparison(comparison_page)
    says: name every argument
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}"
          if cache.exists(key):
              return cache.get(f"compare:{current_version(cache, first)}:{b}:{currency}")
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(key, page, ex=300)
          return page
      check_comparison(comparison_page)
    says: between two of your commands
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}:{RATES[currency]}"
          if page := cache.get(key):
              return page
          with db:
              page = "\n".join(render(db.cursor(), each, currency) for each in (first, second))
          cache.pipeline().set(key, page).expire(key, 60).execute()
          return page
      check_comparison(comparison_page)
    right: true
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}:{RATES[currency]}"
          if not (halves := cache.hgetall(key)):
              halves = {each: render(db, each, currency) for each in (first, second)}
              cache.pipeline().hset(key, mapping=halves).expire(key, 60).execute()
          return halves[first], halves[second]
      check_comparison(comparison_page)
    right: true
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}"
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(key, page, ex=300)
          return page
      check_comparison(comparison_page)
    says: The exchange rate changed
    misjudged: true
  - code: |
      def comparison_page(cache, db, first, second, currency):
          a, b = current_version(cache, first), current_version(cache, second)
          key = f"compare:{a}:{b}:{currency}:{RATES[currency]}"
          page = cache.getex(key, ex=300)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(key, page, ex=300)
          return page
      check_comparison(comparison_page)
    says: A hit renewed
    misjudged: true
  - code: |
      def comparison_page(cache, db, first, second, currency):
          versions = [current_version(cache, each) for each in (first, second)]
          key = f"compare:{first}:{second}:{versions}:{RATES[currency]}"
          page = cache.get(key)
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(key, page, ex=300)
          return page
      check_comparison(comparison_page)
    says: name the currency in the key
    misjudged: true
  - code: |
      from json import dumps
      def comparison_page(cache, db, first, second, currency):
          categories = (first, second)
          versions = [current_version(cache, name) for name in categories]
          key = "compare:" + dumps([categories, versions, currency, RATES[currency]])
          if (page := cache.get(key)) is not None:
              return page
          page = "\n".join(render(db, name, currency) for name in categories)
          cache.setex(key, 300, page)
          return page
      check_comparison(comparison_page)
    right: true
    exhaustive: true
  - code: |
      def comparison_key(cache, first, second, currency):
          return (f"compare:{first}:{current_version(cache, first)}:"
                  f"{second}:{current_version(cache, second)}:"
                  f"{currency}:{RATES[currency]}")
      def comparison_page(cache, db, first, second, currency):
          page = cache.get(comparison_key(cache, first, second, currency))
          if page is None:
              page = render(db, first, currency) + " | " + render(db, second, currency)
              cache.set(comparison_key(cache, first, second, currency), page, ex=300)
          return page
      check_comparison(comparison_page)
    says: stored under the new version
    exhaustive: true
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
  - code: |
      def start_sale(cache, db, minimum):
          with db:
              sql = "UPDATE products SET price = price - 5 WHERE price >= ? RETURNING category"
              rows = set(db.cursor().execute(sql, [minimum]))
          for (category,) in rows:
              cache.set(f"version:{category}", "sale", ex=86400)
      check_sale(start_sale)
    says: never be used twice
  - code: |
      def start_sale(cache, db, minimum):
          with db:
              sql = "UPDATE products SET price = price - 5 WHERE price >= ? RETURNING category"
              rows = set(db.cursor().execute(sql, [minimum]))
          for (category,) in rows:
              cache.set(f"version:{category}", f"sale-{minimum}", ex=86400)
      check_sale(start_sale)
    says: never be used twice
  - code: |
      import uuid
      def start_sale(cache, db, minimum):
          with db:
              sql = "UPDATE products SET price = price - 5 WHERE price >= ? RETURNING category"
              rows = set(db.cursor().execute(sql, [minimum]))
          for (category,) in rows:
              cache.set(f"version:{category}", uuid.uuid4().hex, ex=86400)
      check_sale(start_sale)
    right: true
  - code: |
      def start_sale(cache, db, minimum):
          with db:
              sql = "UPDATE products SET price = price - 5 WHERE price >= ? RETURNING category"
              rows = set(db.cursor().execute(sql, [minimum]))
          with cache.pipeline(transaction=False) as pipe:
              for (category,) in rows:
                  pipe.unlink(f"version:{category}")
              pipe.execute()
      check_sale(start_sale)
    right: true
  - code: |
      def start_sale(cache, db, minimum):
          rows = db.execute("SELECT id, price FROM products WHERE price >= ?", [minimum]).fetchall()
          for product_id, price in rows:
              set_price(cache, db, product_id, price - 5)
      check_sale(start_sale)
    says: overwrote that update
    misjudged: true
  - code: |
      def start_sale(cache, db, minimum):
          rows = db.execute("SELECT id, category, price FROM products WHERE price >= ?", [minimum]).fetchall()
          for number, _, price in rows:
              db.execute("UPDATE products SET price = ? WHERE id = ?", [price - 5, number])
          db.commit()
          for category in {row[1] for row in rows}:
              cache.delete(f"version:{category}")
      check_sale(start_sale)
    says: the sale overwrote that update
    misjudged: true
  - code: |
      def start_sale(cache, db, minimum):
          with db:
              cursor = db.cursor()
              cursor.execute("BEGIN IMMEDIATE")
              rows = cursor.execute("SELECT id, category, price FROM products WHERE price >= ?", [minimum]).fetchall()
              cursor.executemany("UPDATE products SET price = ? WHERE id = ?", [(row[2] - 5, row[0]) for row in rows])
          for category in {row[1] for row in rows}:
              cache.delete(f"version:{category}")
      check_sale(start_sale)
    right: true
  - code: |
      def start_sale(cache, db, minimum):
          with db:
              db.execute("BEGIN IMMEDIATE")
              rows = db.execute("SELECT DISTINCT category FROM products "
                                "WHERE price >= ?", (minimum,)).fetchall()
              db.execute("UPDATE products SET price = price - 5 "
                         "WHERE price >= ?", (minimum,))
          pipe = cache.pipeline(transaction=False)
          for row in rows:
              pipe.delete("version:" + row[0])
          pipe.execute()
      check_sale(start_sale)
    right: true
    exhaustive: true
  - code: |
      def start_sale(cache, db, minimum):
          rows = db.execute("SELECT DISTINCT category FROM products "
                            "WHERE price >= ?", [minimum]).fetchall()
          with db:
              db.execute("UPDATE products SET price = price - 5 "
                         "WHERE price >= ?", [minimum])
          for (category,) in rows:
              cache.delete(f"version:{category}")
      check_sale(start_sale)
    says: so the sale changed it too
    misjudged: true
