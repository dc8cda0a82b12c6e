"""`StackLab`: proxies that share a virtual IP, in front of shards that Sentinels monitor."""
