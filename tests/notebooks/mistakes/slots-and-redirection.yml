1:
  - code: check_replica_read(["ASKING", "GET city"])
    says: MOVED 11479
  - code: 'check_replica_read(["READWRITE", "GET city"])'
    says: MOVED 11479
    exhaustive: true
  - code: 'check_replica_read(["GET city", "READONLY"])'
    says: MOVED 11479
    exhaustive: true
  - code: 'check_replica_read(["CLUSTER FAILOVER TAKEOVER", "GET city"])'
    says: no longer a replica
  - code: 'check_replica_read(["readonly", "MGET city"])'
    right: true
    exhaustive: true
2:
  - code: check_split_read(["GET {rome}:trains"], ["GET {rome}:hotels"])
    says: MOVED
  - code: check_split_read(["MGET {rome}:hotels {rome}:trains"], ["PING"])
    says: TRYAGAIN
  - code: 'check_split_read(["GET {rome}:trains"], ["ASKING", "PING", "GET {rome}:hotels"])'
    says: MOVED
    exhaustive: true
  - code: 'check_split_read(["GET {rome}:trains", "ASKING", "GET {rome}:hotels"], ["PING"])'
    says: The target didn't return
    exhaustive: true
  - code: 'check_split_read(["GET {rome}:trains"], ["ASKING", "MGET {rome}:hotels {rome}:trains"])'
    says: TRYAGAIN
    exhaustive: true
  - code: 'check_split_read(["MGET {rome}:trains"], ["asking", "MGET {rome}:hotels"])'
    right: true
    exhaustive: true
3:
  - code: 'check_key_names(lambda customer, field: f"shop:{customer}:{field}")'
    says: CROSSSLOT
  - code: 'check_key_names(lambda customer, field: f"{{customer}}:{customer}:{field}")'
    says: Too many keys share a hash tag
  - code: 'check_key_names(lambda customer, field: f"customer:{{{customer}}}")'
    says: collide
    exhaustive: true
  - code: 'check_key_names(lambda customer, field: f"{{{customer % 100}}}:{field}")'
    says: collide
    exhaustive: true
  - code: 'check_key_names(lambda customer, field: f"{{shop:{customer % 3}}}:{customer}:{field}")'
    says: One slot holds 3,334
  - code: 'check_key_names(lambda customer, field: field + ":{c" + str(customer) + "}")'
    right: true
    exhaustive: true
  - code: |
      def key_name(customer, field):
          tag = "{c%s}" % customer
          return ":".join(["shop", field, tag])
      check_key_names(key_name)
    right: true
    exhaustive: true
  - code: |
      def key_name(customer, field):
          return f"{{shop{customer % 64}}}:customer:{customer}:{field}"
      check_key_names(key_name)
    says: narrower hash tag
    exhaustive: true
  - code: |
      def key_name(customer, field):
          f"{{{customer}}}:{field}"
      check_key_names(key_name)
    says: "returned None. Is a `return` missing?"
    misjudged: true
