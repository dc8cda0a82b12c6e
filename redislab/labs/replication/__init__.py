"""`ReplicationLab`, a master with replicas, and its clients."""
