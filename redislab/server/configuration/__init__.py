"""Server configuration: `redis.conf` and the CONFIG command.

`directives.py` lists the directives, `value_types.py` defines their value types, and `values.py`
declares them for the type checker. `config.py` holds a node's settings, `file.py` parses a
configuration file and `rewrite.py` writes it back. `commands.py` implements CONFIG, and `apply.py`
applies changed settings to a running node.
"""
