"""Labs with twemproxy-style proxies: their base class, and `RingLab` (shards without replicas)."""
