"""Encoders and parsers for Redis's wire and file formats, with no clocks, sockets or nodes.

Everything here turns bytes into values or values into bytes, and imports no other package of
redislab. So the same code serves the simulation, real sockets and the browser, and is tested
without a server. The parsers of requests, replies and RDB files take their input in chunks that may
end at any byte. Each format follows Redis 7.0, and so do the messages for invalid input.

In reading order: `resp.py` encodes replies, which command handlers return as bytes. `requests.py`
parses what a client sends. `replies.py` parses what a server answers, and keeps the wire types that
a client library discards. `clitext.py` prints such a reply as redis-cli does, and `info.py` splits
the text of INFO into fields.

`bus.py` has the binary messages of Redis Cluster, and `rdb/` has snapshots and DUMP payloads.
`cnumbers.py` parses integers as C does, and `plaintext.py` normalizes hand-edited files.
"""
