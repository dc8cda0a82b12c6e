"""Experiments that lessons run on labs, one per module; each returns plain result data."""
