"""Run the lessons' notebooks, and cache the runs. Start with `runner.py`.

It runs the out-of-date lessons in the order that `schedule.py` chooses. `execute.py` runs one with
the papermill engine in `engine.py`, and reuses the run until a fingerprint from `inputs.py`
changes. `kernels.py` gets the kernels from `fork_server.py`.
"""
