"""Persistence: RDB snapshots, the append-only file (AOF), and loading them.

Follows `src/rdb.c` and `src/aof.c` of Redis 7.0. Start with `persistence.py`, the node's interface
to this package. `saving.py` writes RDB files. For the AOF, `manifest.py` lists the files and
`records.py` defines their format, both without I/O; `appendfile.py` appends commands,
`rewriting.py` compacts the files into a new base, and `rebuild.py` generates the commands that
recreate a value. `background.py` writes a snapshot incrementally, and `exclusive.py` runs work that
suspends the node. `loading.py` and `replay.py` read the data back, `report.py` provides the INFO
fields, and `commands.py` has the commands.
"""

from redislab.server.persistence.persistence import Persistence

__all__ = ["Persistence"]
