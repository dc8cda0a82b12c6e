"""Run a submitted notebook under limits, and collect its answers. Start with `sandbox.py`.

It starts `child.py`, which runs the cells with `cellcode.py` and `interpreter.py`, confined by
`access.py`, and with `givens.py` for an instructor's own cells. `answers.py` decides which value
counts, and `answer_lines.py` reads answers that aren't Python.
"""
