"""Interactive views that each belong to one lesson."""
