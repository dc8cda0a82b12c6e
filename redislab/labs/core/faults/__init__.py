"""Faults and roles, which only the lab keeps track of.

- `table.py`: every fault. Scenarios, the control port, fixtures and views take their lists from it.
- `ledger.py`: which faults are active, and which of them holds each cut, delay or pause.
- `counts.py`: what a fault has done to the clients.
- `injector.py`: applies the lab's own faults, such as `lab.kill`, and keeps the ledger.
- `faults.py`: `lab.faults`, the faults of production, which the lab's own methods add up to.
- `roles.py`: `lab.roles`, which knows the masters. Each kind of lab has a subclass beside it.
- `takeovers.py`: in a test, keeps a replica from ending an outage by itself.
- `servers.py` and `lost_reply.py`: the faults that take more than a few calls.

`redislab/labs/README.md` has the steps for a new fault.
"""
