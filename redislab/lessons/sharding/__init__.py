"""The checkers, figures and data of chapter 5, Shard."""
