"""The cost of the cluster bus: a model, its analysis, and measurements to check it against."""

__all__ = ["analysis", "real"]
