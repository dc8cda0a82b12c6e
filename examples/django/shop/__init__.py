"""Products, and their cached ratings."""
