"""The view of each kind of lab, which `lab.view()` returns."""
