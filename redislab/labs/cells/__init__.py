"""Advice for a notebook whose cells ran in the wrong order. Start with `advice.py`."""
