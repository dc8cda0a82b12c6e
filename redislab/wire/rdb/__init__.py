"""Read and write RDB, Redis's snapshot format (`src/rdb.c` of Redis 7.0).

In reading order: `opcodes.py` has the constants, `faults.py` the errors, and `feed.py` the input
buffer. `strings.py` reads and writes lengths and strings, `packed.py` decodes the compact
encodings, `objects.py` reads a value of any type, and `streams.py` handles streams. `reader.py`
reads a whole file, mostly with the loop in `fastpath.py`. `packing.py` builds the compact
encodings, `writer.py` writes values and files, and `payload.py` handles DUMP payloads. `crc64.py`
and `lzf.py` are the checksum and the compression, and `report.py` produces Redis's log messages
about a file. `metadata.py` reads only a file's AUX fields.
"""
