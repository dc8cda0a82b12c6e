1:
  - code: check_handover("REPLICAOF 192.0.2.1 6381")
    says: no master at all
  - code: check_handover("REPLICAOF NO ONE")
    says: The master is redis-6379
  - code: check_handover("FAILOVER")
    says: The master is redis-6380
    exhaustive: true
  - code: check_handover("FAILOVER TO 192.0.2.1 6381 FORCE TIMEOUT 5000")
    says: still stepped down
  - code: check_handover("SHUTDOWN")
    says: no master at all, because
    exhaustive: true
  - code: check_handover("failover to 192.0.2.1 6381 timeout 5000")
    right: true
    exhaustive: true
  - code: check_handover("FAILOVER TO 127.0.0.1 6381 TIMEOUT 5000")
    right: true
  - code: check_handover("FAILOVER TO 192.0.2.1 6381")
    says: writes were still paused
  - code: check_handover("FAILOVER TO 192.0.2.1 6381 TIMEOUT 600000")
    says: writes were still paused
  - code: check_handover("FAILOVER TIMEOUT 30000 TO 192.0.2.1 6381")
    right: true
    exhaustive: true
2:
  - code: check_safe_restart("maxmemory 1gb")
    says: The replicas resynced from it
  - code: check_safe_restart("save 60 1")
    says: The replicas resynced from it
  - code: check_safe_restart("save 1 1")
    says: The replicas resynced from it
    exhaustive: true
  - code: check_safe_restart("appendfsync always")
    says: The replicas resynced from it
    exhaustive: true
  - code: check_safe_restart("min-replicas-to-write 1")
    says: The replicas resynced from it
    exhaustive: true
  - code: check_safe_restart("appendonly\tYES")
    right: true
3:
  - code: check_lasting_promotion(["REPLICAOF NO ONE"])
    says: replica of the dead master again
  - code: check_lasting_promotion(["CONFIG REWRITE", "REPLICAOF NO ONE"])
    says: replica of the dead master again
  - code: check_lasting_promotion(["REPLICAOF NO ONE", "SAVE"])
    says: replica of the dead master again
    exhaustive: true
  - code: check_lasting_promotion(["CONFIG SET replica-read-only no", "CONFIG REWRITE"])
    says: isn't a master
    exhaustive: true
  - code: check_lasting_promotion(["FAILOVER", "CONFIG REWRITE"])
    says: not valid when server is a replica
    exhaustive: true
  - code: check_lasting_promotion(("slaveof no one", "config rewrite", "ROLE"))
    right: true
    exhaustive: true
