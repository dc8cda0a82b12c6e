"""The checkers, figures and data of chapter 2, Replicate."""
