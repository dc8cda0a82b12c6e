# The public API: what the guides, lessons, sheets and examples show, and the types that those take
# and return. The members of these classes are public too, unless they begin with an underscore.
# The reference is built from this list, and tests/book/api/test_public_names.py holds it.

# Names that users import, by the module that they import them from.
imported:
  redislab: [CacheLab, ClusterLab, DeadlockError, DrillsOffError, FixedWriter, NetworkSettings,
    ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab, Work, __version__, attach,
    explain_errors, key_slot, server_here, set_language]
  redislab.labs: [Lab, NodeRef, RealNodes, WorldName, WorldOptions]
  redislab.views: [ApplicationView, BacklogView, CacheSizeView, ChoosingView, ClusterView, Feedback,
    Finding, Frame, IncidentView, OnCallView, Prediction, ProxyView, Recording, SaleView,
    SentinelView, ServerView, StackView, StaleReadMeter, StatesView, TopologyView, check, election,
    exercise, expect, failover, predict, require, slot_migration]
  redislab.views.resume: [resume_recording]
  redislab.views.diagrams: []
  redislab.views.diagrams.figures: [latency, throughput]
  redislab.views.diagrams.sharding: [bus_messages, waits]
  redislab.caching: [Application, ApplicationError, Arrival, Database, DatabaseBusyError, Failure,
    FreshAfter, Interleaving, MissRatioCurve, NeverStale, Query, Replay, Report, Request,
    SearchResult, StaleAtMost, StaleRead, Step, Trace, TraceError, Workload, belady_hits, explain,
    fifo_hits, find_stale_read, lru_hits, miss_ratio_curve, parse_trace, replay_trace, zipf_trace]
  redislab.caching.locks: [Hold, LockReport, LockStrategy, find_failure, run_trial]
  redislab.testing: [IncompleteSearchWarning, NoEvidenceWarning]
  redislab.testing.fixtures: [application, lab_client, redis_addresses, redis_faults, redis_lab,
    redis_url, redislab_url]
  redislab.testing.notebook: [run_pytest]
  redislab.deployment: [Addresses, Deployment, Fault, FaultCounts, Faults]
  redislab.races: [Limits, Order, RaceResult, find_race, find_race_async]
  redislab.incidents: [Clue, DrillError, Game, Incident, Report, Result, Service, Verdict, drill,
    fix, shortcut]
  redislab.experiments: []
  redislab.experiments.cluster_commands: [shorten]
  redislab.experiments.failed_delete: [Change, Design, run_trial]
  redislab.experiments.flash_sale: [explore, limiter, run_failover, sale]
  redislab.experiments.gossip.analysis: [message_bytes, traffic]
  redislab.experiments.manual_failover: [wait_for_replication]
  redislab.experiments.memory_release: [measure_memory_release]
  redislab.experiments.monitoring: [fires_at, rates]
  redislab.experiments.on_call: [Site]
  redislab.experiments.overload: [run_avalanche, run_penetration, run_stampede]
  redislab.experiments.sentinel_tuning: [sweep_leader_failures]
  redislab.experiments.two_level: [HeartbeatCopies, now, run_trial]
  redislab.ring: [Explanation, Modulo, Moved, Placement, Point, Ring, Server, Sharding,
    ketama_counts]
  redislab.benchmark: [Histogram, Node, Result, Settings, Step, Tls, Window, Workload]
  redislab.choosing: [Choice, Failure, PRODUCTION_RULES, Plan, RULES, Rules, choose, recommend]
  redislab.sheets: [Sheet]

# Classes that users only receive. The modules that define them are internal.
received:
  redislab.attached.labs: [AttachedCluster, AttachedReplicas, AttachedSentinels, AttachedServer]
  redislab.caching.interleaving: [Call]
  redislab.caching.plans: [Fault, Plan]
  redislab.choosing.templates: [Setting]
  redislab.experiments.big_key: [MigrationStall]
  redislab.experiments.failed_delete.run: [Trial]
  redislab.experiments.flash_sale.runs: [Run, Scenario, Search, Step]
  redislab.experiments.gossip.analysis: [Traffic]
  redislab.experiments.memory_release: [MemoryStep]
  redislab.experiments.on_call: [SuccessRates]
  redislab.experiments.overload: [Outcome]
  redislab.experiments.sentinel_tuning: [FailoverTimeline]
  redislab.experiments.stale_reads: [Read, ReadStats]
  redislab.experiments.two_level.trials: [Result, Sample]
  redislab.incidents.incident: [Move]
  redislab.labs.caches: [CachesSnapshot]
  redislab.labs.cluster.resharding: [Resharding]
  redislab.labs.cluster.slot_client: [RedirectStats, SlotClient]
  redislab.labs.cluster.snapshot: [ClusterSnapshot, Member, NodeView]
  redislab.labs.cluster.writer: [ClusterWriter]
  redislab.labs.core.events: [EventTable]
  redislab.labs.core.faults.ledger: [Undo]
  redislab.labs.core.faults.roles: [Roles]
  redislab.labs.core.lost_writes: [LostWrite, MasterTerm]
  redislab.labs.core.snapshot: [NodeSnapshot, Snapshot]
  redislab.labs.core.writer: [Write]
  redislab.labs.prompt.sessions: [CliEntry]
  redislab.labs.proxy.load: [Load, OutageImpact, Request]
  redislab.labs.proxy.snapshot: [ProxyState, RingSnapshot, ServerStats, ShardState]
  redislab.labs.replication.lab: [ReplicaStatus, ReplicationSnapshot]
  redislab.labs.replication.roles: [ReplicationRoles]
  redislab.labs.replication.router: [Router]
  redislab.labs.replication.writer: [MasterWriter]
  redislab.labs.scenarios.actions: [Action]
  redislab.labs.scenarios.scenario: [Scenario]
  redislab.labs.sentinel.containers: [Orchestrator]
  redislab.labs.sentinel.snapshot: [SentinelSnapshot, SentinelStatus]
  redislab.labs.sentinel.writer: [SentinelWriter]
  redislab.labs.stack.snapshot: [ShardGroup, StackSnapshot]
  redislab.sheets.questions: [Verdict]
  redislab.sheets.sheet: [Note]
  redislab.testing.notebook: [PytestRun]
  redislab.views.diagrams.sequence: [OrderView, SequenceView]
  redislab.views.lessons.stale_reads: [Run]
  redislab.views.predictions: [Verdict]
  redislab.worlds.address_plans: [AddressPlan]
  redislab.worlds.base: [Event, Journal, LogLine, NodeHandle, NodeSpec]
  redislab.worlds.programs: [Server]
