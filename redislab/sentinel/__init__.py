"""Redis Sentinel: monitors masters, agrees on their failure, and promotes a replica.

In reading order: `model.py` is a Sentinel's state, as plain data, and `timing.py` has the timing
constants. The decisions are plain functions over that state: `failure_detection.py` (SDOWN and
ODOWN), `votes.py` (leader election) and `replica_selection.py`; `failover.py` is the failover state
machine. `addresses.py` and `instances.py` create and remove the monitored instances. Input updates
the model in `info.py` (INFO replies), `hello.py` (hello messages) and `requests.py` (other
replies). `links.py` has the connections, `reader.py` parses their replies, `timer.py` does the
periodic work, `events.py` logs and publishes events, and `scripts.py` queues the event scripts.
`watch.py` ties these together, `host.py` is its interface to the server, and `crash.py` supports
SENTINEL SIMULATE-FAILURE.

`node.py` is a complete Sentinel: a node of `redislab.server` with its own commands (`commands.py`,
`settings.py`), reports (`report.py`) and configuration file (`configfile.py`, `configrewrite.py`).
`programs.py` runs the script processes, and `main.py` is the entry point.

Follows `src/sentinel.c` of Redis 7.0 and its documentation
(https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/).
"""
