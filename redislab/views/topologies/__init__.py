"""The notebook widget for each kind of lab, which `lab.view()` returns."""
