"""Views: interactive displays of labs, live in a notebook or replayed on a web page.

A *lab* is a set of servers that you can inspect and break (`redislab.labs`), and it knows nothing
about pictures. A *watch* polls a lab, turns each answer into a frame, and performs the reader's
actions on the lab. Those frames, with the lab's events, are a *recording*: plain data that a small
JavaScript module draws, even without Python. A *view* shows a growing recording with its controls,
and passes the reader's commands to the watch; a view of a model or of a finished run needs no
watch. To let a reader take a recording over, we repeat its run in a new lab. The lab's own log of
actions, its *scenario*, is enough for that unless the view keeps state outside the lab. Then the
recording has a *script* instead, which is a log of the calls made to the watch or the view.

Frames go out and commands come in as JSON, so the same view has three hosts: a notebook turns it
into widgets, a web page runs it in a Web Worker, and static HTML replays its recording. ipywidgets,
anywidget and plotly are imported only when a notebook displays something. `README.md` has the rules
for changing a view, and the steps for adding a control or a view.

- `core/` is the framework. Start with `recording.py`, `controls.py` and `display.py`, which has
  `View`. Then read `watch.py` and `lab_view.py`, whose `LabView` has a clock (`timed.py`), a prompt
  (`prompt.py`) and menus (`fault_menu.py`). `scenarios.py` and `script.py` repeat a run.
  `channel.py` lists the messages, `widget.py` is the notebook host, and `static_html.py` the static
  one. `registry.py` is the table of all views.
- `topologies/` has a view for each kind of lab, which `lab_views.py` creates.
- `caching/` has the view of an application with its cache and its database.
- `diagrams/` has charts, space-time diagrams and state machines of finished runs.
- `lessons/` has the interactive views that each belong to one lesson.
- `static/` has the JavaScript and CSS.
- `predictions.py`, `sliders.py`, `findings.py` and `exercises.py` have a lesson's questions, slider
  figures, checked claims and answer checkers, and `resume.py` turns a recording into a live view.

In `sim` the front end requests one time step after another (`core/timed.py`), so time advances only
while the view is open, and never concurrently with a cell. JupyterLab handles widget messages in a
separate thread; the view of a simulation forwards them to the thread that runs the cells.
"""

from typing import TYPE_CHECKING

from redislab.lazy import lazy_exports
from redislab.views.core.registry import VIEW_TYPES

if TYPE_CHECKING:
    from redislab.views.caching.locks import LockView
    from redislab.views.caching.view import ApplicationView
    from redislab.views.caching.watch import ApplicationWatch
    from redislab.views.core.recording import Frame, Recorder, Recording
    from redislab.views.core.static_html import page_html, recording_html
    from redislab.views.core.tables import Table
    from redislab.views.diagrams.spacetime import SpaceTimeView, describe, spacetime
    from redislab.views.diagrams.state_machines import (
        StatesView,
        election,
        failover,
        handshake,
        slot_migration,
    )
    from redislab.views.exercises import Feedback, exercise, require
    from redislab.views.findings import Finding, expect
    from redislab.views.lessons.benchmark import BenchmarkDashboard
    from redislab.views.lessons.cache_size import CacheSizeView
    from redislab.views.lessons.choosing import ChoosingView
    from redislab.views.lessons.durability import DurabilityView
    from redislab.views.lessons.eviction import EvictionView
    from redislab.views.lessons.flash_sale import SaleOrdersView, SaleView
    from redislab.views.lessons.gossip import GossipView
    from redislab.views.lessons.hash_ring import RingView
    from redislab.views.lessons.incident import IncidentView
    from redislab.views.lessons.manual_failover import ManualFailoverView, ManualFailoverWatch
    from redislab.views.lessons.on_call import OnCallView
    from redislab.views.lessons.partition import PartitionView
    from redislab.views.lessons.resp import WireView, explain
    from redislab.views.lessons.stale_reads import StaleReadMeter
    from redislab.views.lessons.stepper import StepperView
    from redislab.views.predictions import Prediction, check, predict
    from redislab.views.sliders import Bar, Boxes, Curve, Figure, Limit, Outcome, Slider, Ticks
    from redislab.views.topologies.cluster import ClusterView, ClusterWatch
    from redislab.views.topologies.proxy import ProxyView, ProxyWatch
    from redislab.views.topologies.replication import BacklogView, ReplicationWatch, TopologyView
    from redislab.views.topologies.sentinel import SentinelView, SentinelWatch
    from redislab.views.topologies.server import ServerView, ServerWatch
    from redislab.views.topologies.stack import StackView, StackWatch, vrrp

__all__ = [
    "ApplicationView",
    "ApplicationWatch",
    "BacklogView",
    "Bar",
    "BenchmarkDashboard",
    "Boxes",
    "CacheSizeView",
    "ChoosingView",
    "ClusterView",
    "ClusterWatch",
    "Curve",
    "DurabilityView",
    "EvictionView",
    "Feedback",
    "Figure",
    "Finding",
    "Frame",
    "GossipView",
    "IncidentView",
    "Limit",
    "LockView",
    "ManualFailoverView",
    "ManualFailoverWatch",
    "OnCallView",
    "Outcome",
    "PartitionView",
    "Prediction",
    "ProxyView",
    "ProxyWatch",
    "Recorder",
    "Recording",
    "ReplicationWatch",
    "RingView",
    "SaleOrdersView",
    "SaleView",
    "SentinelView",
    "SentinelWatch",
    "ServerView",
    "ServerWatch",
    "Slider",
    "SpaceTimeView",
    "StackView",
    "StackWatch",
    "StaleReadMeter",
    "StatesView",
    "StepperView",
    "Table",
    "Ticks",
    "TopologyView",
    "WireView",
    "check",
    "describe",
    "election",
    "exercise",
    "expect",
    "explain",
    "failover",
    "handshake",
    "page_html",
    "predict",
    "recording_html",
    "require",
    "slot_migration",
    "spacetime",
    "vrrp",
]

_MODULE_BY_EXPORT = {
    **{each.class_name: each.module for each in VIEW_TYPES if each.class_name in __all__},
    "ApplicationWatch": "caching.watch",
    "ClusterWatch": "topologies.cluster",
    "Feedback": "exercises",
    "exercise": "exercises",
    "require": "exercises",
    "Finding": "findings",
    "expect": "findings",
    "Frame": "core.recording",
    "ManualFailoverWatch": "lessons.manual_failover",
    "ProxyWatch": "topologies.proxy",
    "Recorder": "core.recording",
    "Recording": "core.recording",
    "ReplicationWatch": "topologies.replication",
    "SentinelWatch": "topologies.sentinel",
    "ServerWatch": "topologies.server",
    "Bar": "sliders",
    "Boxes": "sliders",
    "Curve": "sliders",
    "Limit": "sliders",
    "Outcome": "sliders",
    "Slider": "sliders",
    "StackWatch": "topologies.stack",
    "Table": "core.tables",
    "Ticks": "sliders",
    "check": "predictions",
    "describe": "diagrams.spacetime",
    "explain": "lessons.resp",
    "election": "diagrams.state_machines",
    "failover": "diagrams.state_machines",
    "handshake": "diagrams.state_machines",
    "slot_migration": "diagrams.state_machines",
    "page_html": "core.static_html",
    "predict": "predictions",
    "recording_html": "core.static_html",
    "spacetime": "diagrams.spacetime",
    "vrrp": "topologies.stack",
}

__getattr__, __dir__ = lazy_exports(globals(), _MODULE_BY_EXPORT, hide_internals=True)
