"""The parts and helpers that all labs share. Start with `observer.py` and `faults/`."""
