"""The checkers, figures and data of chapter 3, Sentinel."""
