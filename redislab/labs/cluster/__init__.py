"""`ClusterLab`, a Redis Cluster, with its snapshot, resharding plans and clients."""

from typing import TYPE_CHECKING

from redislab.lazy import lazy_exports

if TYPE_CHECKING:
    from redislab.labs.cluster.lab import ClusterLab

__all__ = ["ClusterLab"]  # sheet 4 of edition 1 imports it from here

__getattr__, __dir__ = lazy_exports(globals(), {"ClusterLab": "lab"})
