"""`ClusterLab`, a Redis Cluster, with its snapshot, resharding plans and clients."""
