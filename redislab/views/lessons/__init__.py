"""Interactive views (notebook widgets) that each belong to one lesson."""
