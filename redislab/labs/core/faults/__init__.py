"""Faults and roles, which only the lab keeps track of.

- `table.py`: every fault. Scenarios, the control port, fixtures and views take their lists from it.
- `ledger.py`: which faults are active, and which of them holds each cut, delay or pause.
- `faults.py`: `lab.faults`, the faults of production, which the lab's own methods add up to.
- `roles.py`: `lab.roles`, which knows the masters. Each kind of lab has a subclass beside it.
- `servers.py` and `lost_reply.py`: the faults that take more than a few calls.

To add a fault, write a method of `Faults`, and give it a row in the table.
"""
