"""Views: live widgets in a notebook, and replays of recorded runs on a web page.

Every view draws a `Recording` (`recording.py`) with one small JavaScript module (`static/`). A view
holds its own state and describes its controls as plain data (`controls.py`). A `Channel`
(`channel.py`) carries frames out and commands in, as JSON. One view therefore has three hosts: a
notebook turns it into widgets (`widget.py`), a page runs it in a worker, and a static replay needs
neither (`static.py`). ipywidgets, anywidget and plotly are imported only when a notebook displays
something.

`labview.py` has the base classes for views of multi-node labs, and `timed.py` has the playback
clock. In `sim` the front end requests one time step after another, so time advances only while the
view is open, and never concurrently with a cell. JupyterLab handles widget messages in a separate
thread; the view of a simulation forwards them to the thread that runs the cells. `scenarios.py`
rewinds and forks a run, `script.py` does the same for views with their own logic, and `alive.py`
turns a recording into a live view. `labs.py` maps each lab to its views.
"""

import sys
from importlib import import_module
from types import ModuleType
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from redislab.views.benchmark import BenchmarkDashboard
    from redislab.views.byhand import ManualFailoverView, ManualFailoverWatch
    from redislab.views.choosing import ChoosingView
    from redislab.views.cluster import ClusterView, ClusterWatch
    from redislab.views.durability import DurabilityView
    from redislab.views.findings import Finding
    from redislab.views.gossip import GossipView
    from redislab.views.messages import SpaceTimeView, spacetime
    from redislab.views.predictions import Prediction, check, predict
    from redislab.views.proxy import ProxyView, ProxyWatch
    from redislab.views.recording import Frame, Recorder, Recording
    from redislab.views.replication import BacklogView, ReplicationWatch, TopologyView
    from redislab.views.ring import RingView
    from redislab.views.sentinel import SentinelView, SentinelWatch
    from redislab.views.server import ServerView, ServerWatch
    from redislab.views.stack import StackView, StackWatch, vrrp
    from redislab.views.staleness import StaleReadMeter
    from redislab.views.states import StatesView, election, failover, handshake, slot_migration
    from redislab.views.static import page_html, recording_html
    from redislab.views.tables import Table
    from redislab.views.wire import WireView, explain

__all__ = [
    "BacklogView",
    "BenchmarkDashboard",
    "ChoosingView",
    "ClusterView",
    "ClusterWatch",
    "DurabilityView",
    "Finding",
    "Frame",
    "GossipView",
    "ManualFailoverView",
    "ManualFailoverWatch",
    "Prediction",
    "ProxyView",
    "ProxyWatch",
    "Recorder",
    "Recording",
    "ReplicationWatch",
    "RingView",
    "SentinelView",
    "SentinelWatch",
    "ServerView",
    "ServerWatch",
    "SpaceTimeView",
    "StackView",
    "StackWatch",
    "StaleReadMeter",
    "StatesView",
    "Table",
    "TopologyView",
    "WireView",
    "check",
    "election",
    "explain",
    "failover",
    "handshake",
    "page_html",
    "predict",
    "recording_html",
    "slot_migration",
    "spacetime",
    "vrrp",
]

_MODULE_OF = {
    "BacklogView": "replication",
    "BenchmarkDashboard": "benchmark",
    "ChoosingView": "choosing",
    "ClusterView": "cluster",
    "ClusterWatch": "cluster",
    "DurabilityView": "durability",
    "Finding": "findings",
    "Frame": "recording",
    "GossipView": "gossip",
    "ManualFailoverView": "byhand",
    "ManualFailoverWatch": "byhand",
    "Prediction": "predictions",
    "ProxyView": "proxy",
    "ProxyWatch": "proxy",
    "Recorder": "recording",
    "Recording": "recording",
    "ReplicationWatch": "replication",
    "RingView": "ring",
    "SentinelView": "sentinel",
    "SentinelWatch": "sentinel",
    "ServerView": "server",
    "ServerWatch": "server",
    "SpaceTimeView": "messages",
    "StackView": "stack",
    "StackWatch": "stack",
    "StaleReadMeter": "staleness",
    "StatesView": "states",
    "Table": "tables",
    "TopologyView": "replication",
    "WireView": "wire",
    "check": "predictions",
    "explain": "wire",
    "election": "states",
    "failover": "states",
    "handshake": "states",
    "slot_migration": "states",
    "page_html": "static",
    "predict": "predictions",
    "recording_html": "static",
    "spacetime": "messages",
    "vrrp": "stack",
}


def __getattr__(name: str) -> Any:
    """Import a public name lazily from its module; raise AttributeError for any other name."""
    module_name = _MODULE_OF.get(name)
    if module_name is None:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f"redislab.views.{module_name}"), name)


class _Package(ModuleType):
    """Keeps an imported submodule from replacing the public function of the same name."""

    def __setattr__(self, name: str, value: object) -> None:
        if name in _MODULE_OF and isinstance(value, ModuleType):
            # `redislab.views.failover.record_failover` keeps working as an attribute.
            public = {key: item for key, item in vars(value).items() if not key.startswith("_")}
            value = __getattr__(name)
            vars(value).update(public)
        super().__setattr__(name, value)


sys.modules[__name__].__class__ = _Package
