"""The base of labs with twemproxy proxies, and `RingLab`, which puts them before plain shards."""
