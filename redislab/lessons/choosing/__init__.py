"""The checkers, figures and data of chapter 6, Choose."""
