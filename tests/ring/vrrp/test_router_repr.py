"""How a VRRP (virtual IP) router is displayed in a notebook or a debugger."""

from unittest.mock import Mock

from redislab.ring.vrrp.router import Router, Settings, State


def test_repr_shows_the_address_and_state():
    router = Router(Settings("10.0.0.11", "10.0.0.100", 100), Mock())
    assert repr(router) == f"<Router 10.0.0.11, {State.INIT.value}>"
