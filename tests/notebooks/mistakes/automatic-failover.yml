1:
  - code: check_planned_failover("WAIT 1 1000", [])
    says: acknowledged writes were lost
  - code: check_planned_failover("CLIENT PAUSE 20 WRITE", [])
    says: acknowledged writes were lost
  - code: check_planned_failover("CLIENT PAUSE 20000 WRITE", [])
    says: would now hit the new master
  - code: check_planned_failover("CLIENT KILL TYPE normal", [])
    says: acknowledged writes were lost
    exhaustive: true
  - code: check_planned_failover("CLIENT PAUSE 600000 WRITE", [])
    says: would now hit the new master
  - code: check_planned_failover("CONFIG SET maxmemory 1", [])
    says: never reached the new master
    exhaustive: true
  - code: check_planned_failover("CONFIG SET min-replicas-to-write 99", [])
    says: when the old master was promoted again
    misjudged: true
  - code: check_planned_failover("CONFIG SET min-replicas-to-write 99", ["CONFIG SET min-replicas-to-write 0"])
    says: came back when the old master restarted
  - code: check_planned_failover("CONFIG SET min-replicas-to-write 99", ["CONFIG REWRITE", "CONFIG SET min-replicas-to-write 0"])
    says: came back when the old master restarted
    exhaustive: true
  - code: check_planned_failover("CONFIG SET min-replicas-to-write 99", "CONFIG SET min-replicas-to-write 0")
    says: Give a list of commands
    exhaustive: true
  - code: check_planned_failover("config set min-slaves-to-write 3", ("config set min-slaves-to-write 0", "config rewrite"))
    right: true
    exhaustive: true
  - code: check_planned_failover("CONFIG SET min-replicas-to-write 2", [])
    says: acknowledged writes were lost
  - code: check_planned_failover("CONFIG SET min-replicas-to-write 1", [])
    says: acknowledged writes were lost
    exhaustive: true
  - code: check_planned_failover("CONFIG SET min-replicas-to-write 2 min-replicas-max-lag 1", [])
    says: acknowledged writes were lost
    exhaustive: true
2:
  - code: check_quorum_fix("SENTINEL SET mymaster quorum 1")
    says: the healthy master was replaced
  - code: check_quorum_fix("SENTINEL SET mymaster down-after-milliseconds 500")
    says: hadn't been replaced
  - code: check_quorum_fix("SENTINEL RESET mymaster")
    says: hadn't been replaced
    exhaustive: true
  - code: check_quorum_fix("SENTINEL FAILOVER mymaster")
    says: the healthy master was replaced
    exhaustive: true
  - code: check_quorum_fix("SENTINEL SET mymaster quorum 1 down-after-milliseconds 6000")
    says: the healthy master was replaced
  - code: check_quorum_fix("SENTINEL SET mymaster quorum 2 down-after-milliseconds 5000")
    right: true
3:
  - code: check_never_promoted("CONFIG SET replica-priority 1000")
    says: Sentinel promoted redis-3
  - code: check_never_promoted("CONFIG SET replica-priority 1")
    says: Sentinel promoted redis-3
    exhaustive: true
  - code: check_never_promoted("REPLICAOF NO ONE")
    says: stopped replicating
    exhaustive: true
  - code: check_never_promoted("CONFIG SET replica-announced no")
    says: Sentinel promoted redis-3
    exhaustive: true
  - code: check_never_promoted("config set slave-priority 0")
    right: true
    exhaustive: true
