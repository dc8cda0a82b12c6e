"""The framework of all views (widgets that show a lab). Start with `recording.py`, `display.py`."""
