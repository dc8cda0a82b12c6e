1:
  - code: check_divergence(["SET city London"])
    says: READONLY
  - code: check_divergence(["REPLICAOF NO ONE", "SET city London"])
    says: no longer follows its master
  - code: |
      check_divergence(["CONFIG SET replica-read-only no"])
    says: Both servers have
    exhaustive: true
  - code: |
      check_divergence(["CONFIG SET replica-read-only no", "SET town London"])
    says: Both servers have
    exhaustive: true
  - code: |
      check_divergence(["CONFIG SET replica-read-only no", "SET city London", "REPLICAOF 127.0.0.1 1"])
    says: no longer follows
    exhaustive: true
  - code: |
      check_divergence(["config set slave-read-only no", "APPEND city ienne", "config set slave-read-only yes"])
    right: true
    exhaustive: true
  - code: |
      check_divergence(["CLIENT PAUSE 10000 WRITE"])
    says: a value of its own
2:
  - code: |
      check_order(lambda r: (r.set("order:1", "paid"), r.wait(2, 1000)))
    says: 2 of the 3 replicas
  - code: |
      check_order(lambda r: (r.set("order:1", "paid"), r.wait(3, 200)))
    says: hadn't confirmed it yet
  - code: |
      def place_order(r):
          r.set("order:1", "paid")
          r.wait(1, 0)
          r.blpop("nothing", 0.5)

      check_order(place_order)
    says: other city cut off
  - code: |
      check_order(lambda r: (r.set("order:1", "paid"), r.wait(3, 1000)))
    says: other city cut off
  - code: |
      check_order(lambda r: (r.wait(3, 0), r.set("order:1", "paid")))
    says: 2 of the 3 replicas
    exhaustive: true
  - code: |
      def place_order(r):
          r.set("order:1", "paid")
          while r.wait(3, 100) < 3:
              pass

      check_order(place_order)
    right: true
    exhaustive: true
  - code: |
      check_order(lambda r: (r.set("order:1", "paid"), r.blpop("x", 1)))
    says: other city cut off
  - code: |
      def place_order(r):
          r.set("order:1", "paid")
          assert r.wait(3, 1000) >= 2

      check_order(place_order)
    says: other city cut off
  - code: |
      check_order(lambda r: (r.set("order:1", "paid"), r.wait(3, 0)))
    right: true
    exhaustive: true
  - code: |
      from time import sleep
      def place_order(r):
          r.set("order:1", "paid")
          offset = r.info("replication")["master_repl_offset"]
          for _ in range(20):
              sleep(0.25)
              info = r.info("replication")
              if sum(info[f"slave{n}"]["offset"] >= offset for n in range(info["connected_slaves"])) == 3:
                  return
          raise TimeoutError
      check_order(place_order)
    right: true
    misjudged: true
  - code: |
      def place_order(r):
          pipe = r.pipeline(transaction=False)
          _, confirmed = pipe.set("order:1", "paid").wait(3, 200).execute()
          tries = 1
          while confirmed < 3:
              if tries == 15:
                  raise RuntimeError(f"only {confirmed} of 3 replicas confirmed")
              confirmed = r.execute_command("WAIT", 3, 200)
              tries += 1
      check_order(place_order)
    right: true
    exhaustive: true
  - code: |
      def place_order(r):
          r.set("order:1", "paid")
          confirmed = r.wait(3, 1000)
          if confirmed < 2:  # there are two machines
              raise RuntimeError("the order has not reached both machines")
      check_order(place_order)
    says: to be sure of both machines
    misjudged: true
3:
  - code: check_stale_percent(39)
    says: first replica's share
  - code: check_stale_percent(78)
    says: shares don't
  - code: |
      check_stale_percent(0.63)
    says: not a fraction
    exhaustive: true
  - code: |
      check_stale_percent(100)
    says: total lag
    exhaustive: true
  - code: |
      check_stale_percent(15)
    says: total lag
    exhaustive: true
  - code: |
      check_stale_percent(100 * (1 - 0.6065**2))
    right: true
    exhaustive: true
