"""Measure what seven client libraries do in a failover, for `book/your-client.md`.

`schedules.py` has the faults, and `programs.py` builds the programs of `examples/clients`.
`trial.py` takes them through the faults under `redislab up`, while `load.py` keeps them busy, and
`outcome.py` judges what they did. `__main__.py` runs every case and stores the results.
"""
