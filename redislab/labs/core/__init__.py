"""The framework that all labs share. Start with `lab.py`."""
