"""The registry that maps each lab class to the notebook widgets that `lab.view()` shows.

To add a view of a lab, add an entry here. Each listed view has a classmethod `of` that creates it
from a lab. Views of the same lab that show the same data share the object that polls it.
"""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from typing import TYPE_CHECKING, Any

from redislab.worlds.any_thread import any_thread

if TYPE_CHECKING:
    from redislab.caching.application import Application
    from redislab.labs.lab import Lab
    from redislab.views.caching.view import ApplicationView
    from redislab.views.core.display import View

VIEWS: Mapping[str, Mapping[str, tuple[str, str]]] = {
    "SingleLab": {"server": ("topologies.server", "ServerView")},
    "ReplicationLab": {
        "topology": ("topologies.replication", "TopologyView"),
        "backlog": ("topologies.replication", "BacklogView"),
    },
    "SentinelLab": {"sentinel": ("topologies.sentinel", "SentinelView")},
    "ClusterLab": {"cluster": ("topologies.cluster", "ClusterView")},
    "RingLab": {"proxy": ("topologies.proxy", "ProxyView")},
    "StackLab": {"stack": ("topologies.stack", "StackView")},
}
"""The module and class of each lab's views, by name. The first view is the default."""


@any_thread()
def view_of(lab: Lab, name: str = "") -> View:
    """Create a view of a lab.

    Args:
        lab: The lab to show.
        name: The name of the view; "" selects the default.

    Raises:
        ValueError: The lab has no such view.
    """
    kinds = [each.__name__ for each in type(lab).__mro__ if each.__name__ in VIEWS]
    if not kinds:
        raise ValueError(f"there is no view of a {type(lab).__name__}")
    views = VIEWS[kinds[0]]
    if name and name not in views:
        raise ValueError(f"a {kinds[0]} has the views {', '.join(views)}, not {name!r}")
    module, view = views[name or next(iter(views))]
    view_class: Any = getattr(import_module(f"redislab.views.{module}"), view)
    found: View = view_class.of(lab)
    return found


@any_thread()
def view_of_application(app: Application) -> ApplicationView:
    """Create the view that `app.view()` shows. Its module imports the application's."""
    view: ApplicationView = import_module("redislab.views.caching.view").ApplicationView(app)
    return view
