"""Factories for a small instance of every view (lab widget), for tests that cover them all.

Each factory takes `keep`, which registers a lab to be closed later and returns it, and a seed.
"""

from itertools import count

from redislab import ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab, StackLab, attach
from redislab.attached import views as attached
from redislab.caching import Database, Workload, find_stale_read
from redislab.experiments.durability import persistence_modes
from redislab.experiments.flash_sale import explore, sale
from redislab.sheets.edition1.drill import Drill
from redislab.views.caching.locks import LockView
from redislab.views.caching.sharded import ShardedView, ShardedWatch
from redislab.views.caching.two_level import TwoLevelView
from redislab.views.caching.view import ApplicationView
from redislab.views.diagrams.sequence import OrderView, SequenceView
from redislab.views.diagrams.spacetime import SpaceTimeView, spacetime
from redislab.views.diagrams.state_machines import StatesView, handshake
from redislab.views.lessons.benchmark import BenchmarkDashboard
from redislab.views.lessons.cache_size import CacheSizeView
from redislab.views.lessons.cached_pages import CachedPagesView
from redislab.views.lessons.choosing import ChoosingView
from redislab.views.lessons.deploy import DeployView
from redislab.views.lessons.durability import DurabilityView
from redislab.views.lessons.eviction import EvictionView
from redislab.views.lessons.failover_demo import FailoverView
from redislab.views.lessons.flash_sale import SaleOrdersView, SaleView
from redislab.views.lessons.gossip import GossipView
from redislab.views.lessons.hash_ring import RingView
from redislab.views.lessons.incident import IncidentView
from redislab.views.lessons.logins import LoginsView
from redislab.views.lessons.manual_failover import ManualFailoverView, ManualFailoverWatch
from redislab.views.lessons.on_call import OnCallView
from redislab.views.lessons.partition import PartitionView
from redislab.views.lessons.rates import Load, RatesView
from redislab.views.lessons.resp import WireView
from redislab.views.lessons.stale_reads import StaleReadMeter
from redislab.views.lessons.stepper import STRATEGY_NAMES, StepperView
from redislab.views.predictions import Prediction, predict
from redislab.views.topologies.cluster import ClusterView
from redislab.views.topologies.proxy import ProxyView
from redislab.views.topologies.replication import BacklogView, TopologyView
from redislab.views.topologies.sentinel import SentinelView
from redislab.views.topologies.server import ServerView
from redislab.views.topologies.stack import StackView

FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


def replication_view(kind, keep, seed):
    config = [{}, {"repl-backlog-size": "16kb"}, {"min-replicas-to-write": 1}][seed % 3]
    view = kind.of(keep(ReplicationLab(seed=seed, replicas=1 + seed % 2, config=config)))
    view.panel["writes"].set_options([1000, 0, 10_000])  # higher rates only take longer
    view.panel["writes"].value = 1000
    return view


def stale_read_meter(keep, seed):
    view = StaleReadMeter(keep(ReplicationLab(seed=seed, replicas=1)), seconds=0.2)
    view.measure(0.01)  # until then it has no caption, and random moves may never measure
    return view


def failover_view(keep, seed):
    lab = keep(SentinelLab(seed=seed, **FAST_FAILOVER))
    lab.writer(rate=5)
    return FailoverView.of(lab)


def manual_failover_view(kind, keep, seed):
    lab = keep(ReplicationLab(seed=seed, config={"appendonly": "yes"}))
    return kind(ManualFailoverWatch(lab, rate=5, boot_seconds=2), clock=count(0, 0.5).__next__)


def lock_view(keep, seed):
    view = LockView(seed)
    keep(view.watch.lab)
    return view


def two_level_view(keep, seed):
    view = TwoLevelView(seed)
    keep(view.watch.lab)
    return view


def incident_view(keep, seed):
    view = IncidentView("readonly", seed)
    keep(view.game)
    return view


def with_facts(view, **facts):
    """Give `Facts` the source of a view that doesn't keep it."""
    vars(view).update(facts)
    return view


def spacetime_view(keep, seed):
    lab = keep(SingleLab(seed=seed))
    lab.client().ping()
    return with_facts(spacetime(lab), source_lab=lab)


def logins_view(keep, seed):
    lab = keep(SentinelLab(seed=seed, password="a", sentinel_password="b", **FAST_FAILOVER))
    return with_facts(LoginsView(lab), source_lab=lab)


def states_view(keep, seed):
    lab = keep(ReplicationLab(seed=seed, replicas=1))
    return with_facts(
        handshake(lab, lab.replicas[0]), source_lab=lab, is_in_sync=lab.snapshot().in_sync
    )


def sequence_view(_keep, _seed):
    async def get(cache, db, key):
        await cache.set(key, await db.read(key), nx=True)
        return await cache.get(key)

    async def update(_cache, db, key, value):
        await db.write(key, value)

    return find_stale_read(get, update, shrink=False).draw()


def sale_view(_keep, _seed):
    async def buy(cache, _order):
        return await cache.decr("stock")

    return SaleView(explore(buy, sale()).failure, "A sale")


def attached_to(keep, lab, node):
    """Attach to servers that this test has started on the loopback interface."""
    keep(lab)
    handle = node(lab)
    return keep(attach(f"redis://{handle.host}:{handle.port}", drills=True))


def attached_replication_view(keep, picture):
    lab = ReplicationLab("live", replicas=1)
    return attached_to(keep, lab, lambda own: own.master).view(picture)


def application_view(keep, seed):
    lab = keep(SingleLab(seed=seed) if seed % 2 else ClusterLab(seed=seed, replicas=0))
    sizes = {"workload": Workload(rate=5, keys=20, writes=0.1), "database": Database(workers=1)}
    view = ApplicationView.start(lab, "cache-aside", "no cache", **sizes)
    view.watch.follow()
    return view


def sharded_view(keep, seed):
    view = ShardedView(ShardedWatch.create(nodes=2 + seed % 2, seed=seed, rate=5, keys=20))
    keep(view.watch.lab)
    return view


VIEW_FACTORIES = {
    ShardedView: sharded_view,
    ApplicationView: application_view,
    ServerView: lambda keep, seed: keep(SingleLab(seed=seed)).view(),
    WireView: lambda keep, seed: WireView(keep(SingleLab(seed=seed))),
    BenchmarkDashboard: lambda keep, seed: BenchmarkDashboard.of(
        keep(SingleLab(seed=seed)), seconds=0.002
    ),
    TopologyView: lambda keep, seed: replication_view(TopologyView, keep, seed),
    BacklogView: lambda keep, seed: replication_view(BacklogView, keep, seed),
    StaleReadMeter: stale_read_meter,
    ManualFailoverView: lambda keep, seed: manual_failover_view(ManualFailoverView, keep, seed),
    Drill: lambda keep, seed: manual_failover_view(Drill, keep, seed + 1000),
    SentinelView: lambda keep, seed: keep(SentinelLab(seed=seed, **FAST_FAILOVER)).view(),
    FailoverView: failover_view,
    OnCallView: lambda keep, seed: OnCallView(keep(SingleLab(seed=seed))),
    IncidentView: incident_view,
    PartitionView: lambda keep, seed: PartitionView(keep(SentinelLab(seed=seed, **FAST_FAILOVER))),
    ClusterView: lambda keep, seed: keep(ClusterLab(seed=seed, replicas=seed % 2)).view(),
    ProxyView: lambda keep, seed: keep(RingLab(seed=seed, shards=2)).view(),
    StackView: lambda keep, seed: keep(StackLab(seed=seed, shards=1, **FAST_FAILOVER)).view(),
    RingView: lambda _, seed: RingView("ABC"[: 1 + seed % 3], sample=100),
    GossipView: lambda _, seed: GossipView(4, 1.0, seed=seed),
    LockView: lock_view,
    TwoLevelView: two_level_view,
    SaleView: sale_view,
    CachedPagesView: lambda _, seed: CachedPagesView(seed),
    DeployView: lambda *_: DeployView(),
    SaleOrdersView: lambda _, seed: SaleOrdersView(seed),
    EvictionView: lambda _, seed: EvictionView(room=25, seed=seed),
    CacheSizeView: lambda *_: with_facts(CacheSizeView([1, 2, 1]), given_keys=[1, 2, 1]),
    ChoosingView: lambda *_: ChoosingView(),
    Prediction: lambda _, seed: predict("How many?", ("few", "many") if seed % 2 else ()),
    DurabilityView: lambda *_: DurabilityView(persistence_modes()[0], "kill -9", 0.1),
    SpaceTimeView: spacetime_view,
    RatesView: lambda _, seed: RatesView([Load("two", 2), Load("one", 1)][:seed], seed=seed),
    LoginsView: logins_view,
    SequenceView: sequence_view,
    OrderView: lambda *_: OrderView(
        ["visit", "Redis"], [("visit", "Redis", "PING")], "It passed.", has_failed=False, text=""
    ),
    StepperView: lambda _, seed: StepperView(STRATEGY_NAMES[-seed % 6], seed=seed),
    StatesView: states_view,
    attached.AttachedServerView: lambda keep, _: attached_to(
        keep, SingleLab("live"), lambda own: own.node
    ).view(),
    attached.AttachedTopologyView: lambda keep, _: attached_replication_view(keep, "topology"),
    attached.AttachedBacklogView: lambda keep, _: attached_replication_view(keep, "backlog"),
    attached.AttachedSentinelView: lambda keep, _: attached_to(
        keep,
        SentinelLab(world="live", replicas=1, sentinels=1, quorum=1),
        lambda own: own.sentinels[0],
    ).view(),
    attached.AttachedClusterView: lambda keep, _: attached_to(
        keep, ClusterLab(world="live", replicas=0), lambda own: own.find()
    ).view(),
}
