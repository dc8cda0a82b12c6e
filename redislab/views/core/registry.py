"""The table of all views. `lab.view()`, resuming, fallbacks and the package's exports read it.

It imports no view, so a view's module is loaded only when something needs it.
"""

from importlib import import_module
from typing import Any, Literal, NamedTuple


class ViewType(NamedTuple):
    """A class that makes recordings.

    Attributes:
        kind: The kind of its recordings, which `static/kind-KIND.js` draws. If views share a kind,
            the module of the first one registers the fallback (`fallback.py`).
        module, class_name: Where it is, relative to `redislab.views`.
        resumes: What a recording repeats to become live: the lab's "scenario" (`from_replay`), or
            the view's own "script" (`from_script`). With "", it can't be resumed.
        lab: The class of the labs whose `view()` creates it with `of`. The first is the default.
        name: Its name in `lab.view(name)`, or in a script's "view", if that isn't its kind.
    """

    kind: str
    module: str
    class_name: str
    resumes: Literal["", "scenario", "script"] = ""
    lab: str = ""
    name: str = ""


VIEW_TYPES = (
    ViewType("server", "topologies.server", "ServerView", "scenario", "SingleLab"),
    ViewType(
        "replication",
        "topologies.replication",
        "TopologyView",
        "scenario",
        "ReplicationLab",
        "topology",
    ),
    ViewType("backlog", "topologies.replication", "BacklogView", "scenario", "ReplicationLab"),
    ViewType("sentinel", "topologies.sentinel", "SentinelView", "scenario", "SentinelLab"),
    ViewType("cluster", "topologies.cluster", "ClusterView", "scenario", "ClusterLab"),
    ViewType("proxy", "topologies.proxy", "ProxyView", "scenario", "RingLab"),
    ViewType("proxy", "topologies.stack", "StackView", "scenario", "StackLab", name="stack"),
    ViewType("application", "caching.view", "ApplicationView", "script"),
    ViewType("application", "caching.sharded", "ShardedView", "script", name="sharded"),
    ViewType("locks", "caching.locks", "LockView", "script"),
    ViewType("two-level", "caching.two_level", "TwoLevelView", "script"),
    ViewType("sequence", "diagrams.sequence", "SequenceView"),
    ViewType("sequence", "diagrams.sequence", "OrderView"),
    ViewType("spacetime", "diagrams.spacetime", "SpaceTimeView"),
    ViewType("states", "diagrams.state_machines", "StatesView"),
    ViewType("benchmark", "lessons.benchmark", "BenchmarkDashboard", "script"),
    ViewType("byhand", "lessons.manual_failover", "ManualFailoverView", "script"),
    ViewType("cache-size", "lessons.cache_size", "CacheSizeView", "script"),
    ViewType("choosing", "lessons.choosing", "ChoosingView"),
    ViewType("durability", "lessons.durability", "DurabilityView", "script"),
    ViewType("eviction", "lessons.eviction", "EvictionView", "script"),
    ViewType("failover", "lessons.failover_demo", "FailoverView", "scenario"),
    ViewType("gossip", "lessons.gossip", "GossipView", "script"),
    ViewType("incident", "lessons.incident", "IncidentView", "script"),
    ViewType("keyslot", "lessons.key_slot", "KeySlotFigure"),
    ViewType("logins", "lessons.logins", "LoginsView"),
    ViewType("on-call", "lessons.on_call", "OnCallView", "script"),
    ViewType("partition", "lessons.partition", "PartitionView", "script"),
    ViewType("rates", "lessons.rates", "RatesView"),
    ViewType("ring", "lessons.hash_ring", "RingView", "script"),
    ViewType("sequence", "lessons.flash_sale", "SaleView"),
    ViewType("sequence", "lessons.flash_sale", "SaleOrdersView", "script", name="sale"),
    ViewType("sequence", "lessons.cached_pages", "CachedPagesView", "script", name="pages"),
    ViewType("sequence", "lessons.deploy", "DeployView", "script", name="deploy"),
    ViewType("sequence", "lessons.stepper", "StepperView", "script"),
    ViewType("stale", "lessons.stale_reads", "StaleReadMeter", "script"),
    ViewType("wire", "lessons.resp", "WireView"),
    ViewType("check", "predictions", "Verdict"),
    ViewType("predict", "predictions", "Prediction"),
    ViewType("slider", "sliders", "Figure"),
)
FIRST_OF_KIND = {each.kind: each for each in reversed(VIEW_TYPES)}


def view_class(module: str, class_name: str) -> Any:
    """Import a view's module, and return its class."""
    return getattr(import_module(f"redislab.views.{module}"), class_name)
