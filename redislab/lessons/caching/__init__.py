"""The checkers, figures and data of chapter 7, Cache."""
