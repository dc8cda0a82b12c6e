"""The checkers, figures and data of chapter 4, Cluster."""
