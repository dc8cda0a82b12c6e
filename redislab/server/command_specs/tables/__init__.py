"""The command spec tables, one module per command family."""
