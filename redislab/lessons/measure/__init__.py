"""The checkers, figures and data of chapter 1, Measure."""
