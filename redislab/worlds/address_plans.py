"""The IP addresses that a simulation gives to its hosts.

They come from the blocks that RFC 5737 reserves for documentation, so a real client that is given
one can't reach anyone's Redis. Addresses are part of a run's bytes, so what was stored with
`LOOPBACK` is replayed with it: scenarios before format 7, view scripts and incident files of
format 1, and the exercise sheets.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class AddressPlan:
    """The addresses of one simulation.

    Attributes:
        host: The address that all nodes share, except containers. Loopback leads there too.
        containers: The address from which those of the containers count up.
        routers: The first three octets of the addresses in VRRP advertisements.
    """

    host: str
    containers: str
    routers: str


DOCUMENTATION = AddressPlan("192.0.2.1", "198.51.100.0", "192.0.2")
LOOPBACK = AddressPlan("127.0.0.1", "10.0.0.0", "192.168.200")

_CURRENT: ContextVar[AddressPlan] = ContextVar("redislab_addresses", default=DOCUMENTATION)


def current_plan() -> AddressPlan:
    """Return the plan that a new lab gets."""
    return _CURRENT.get()


@contextmanager
def using_plan(plan: AddressPlan) -> Iterator[None]:
    """Give a plan to the labs that are created in this block."""
    token = _CURRENT.set(plan)
    try:
        yield
    finally:
        _CURRENT.reset(token)
