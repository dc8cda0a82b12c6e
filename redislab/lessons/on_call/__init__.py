"""The checkers, figures and data of chapter 8, On call."""
