"""The redis-cli of a lab: `lab.cli`, the prompt in a view, and `%redis` in a notebook.

Start with `resp_client.py`, whose `CliConnection` runs one line and prints the reply.

- `line.py` parses a line, `help.py` answers `help`, and `key_scans.py` has `--bigkeys` and others.
- `silence.py` explains why a line would wait forever in the simulation.
- `sessions.py` has the connections and the transcript that a lab keeps for its views.
- `magic.py` finds a notebook's lab, and runs `%redis` and `%%redis` against it.
"""
