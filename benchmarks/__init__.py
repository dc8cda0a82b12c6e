"""Benchmarks of redislab against the real programs; see `python -m benchmarks --help`."""
