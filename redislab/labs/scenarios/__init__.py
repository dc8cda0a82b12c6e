"""Record a lab's actions to a file and replay them.

In "sim", the seed and the actions determine the whole run, so a scenario can restore a lab to any
point in time and continue differently from there. Read the modules in this order:

- `actions.py`: the actions on a lab, as plain data and as Python code.
- `history.py` and `recorder.py`: how a lab records its actions.
- `scenario.py`: the seed and actions; JSON, code generation and replay.
- `kinds.py`: the table of lab types that support scenarios.
- `validation.py`: the checks on scenario files.
"""
