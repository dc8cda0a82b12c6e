"""Views and watches have few base classes: a separate job is an object that they have."""

from redislab.views.core.display import View
from redislab.views.core.watch import LabWatch
from tests.views.classes import our_subclasses

DEEPER_VIEWS = {
    "BacklogView": 4,  # TopologyView, showing the watch's other recording
    "StackView": 4,  # ProxyView, with replicas and Sentinels behind the proxies
    "ShardedView": 4,  # ApplicationView, with a list of caches
    "Drill": 4,  # ManualFailoverView, with only the steps that a grader can replay
    # Each of these is a lab's usual view, with only the safe controls.
    "AttachedServerView": 4,
    "AttachedTopologyView": 4,
    "AttachedSentinelView": 4,
    "AttachedClusterView": 4,
    "AttachedBacklogView": 5,
}
DEEPER_WATCHES = {
    # SentinelWatch, with the frames of a lesson.
    "FailoverWatch": 5,
    "_Scene": 5,
    # A lab's usual watch, and the mixin that observes attached servers.
    "_ReplicasWatch": 5,
    "_SentinelWatch": 6,
    "_ClusterWatch": 6,
}


def deeper_than(limit, base):
    """Return the classes with more than `limit` of ours in their ancestry, themselves included."""
    depths = {
        kind.__name__: sum(each.__module__.startswith("redislab.") for each in kind.__mro__)
        for kind in our_subclasses(base)
    }
    return {name: depth for name, depth in depths.items() if depth > limit}


def test_a_view_is_at_most_three_classes_deep():
    assert deeper_than(3, View) == DEEPER_VIEWS


def test_a_watch_is_at_most_four_classes_deep():
    assert deeper_than(4, LabWatch) == DEEPER_WATCHES
