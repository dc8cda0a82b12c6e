"""The framework that all views share. Start with `recording.py`, then `display.py`."""
