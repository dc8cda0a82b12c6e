"""Judge answers that are code or configuration by running them. Start with `programs.py`.

`configs.py` reads a config file, and `cache_trials.py` stresses a `get` and an `update`, which
`application_host.py` runs.
"""
