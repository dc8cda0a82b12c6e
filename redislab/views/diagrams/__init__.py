"""Charts, space-time diagrams and state-machine diagrams of finished runs."""

__all__ = ["figures", "sharding", "votes"]
