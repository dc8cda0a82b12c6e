"""The shop, apart from any one incident."""

import asyncio

import pytest

from redislab.incidents import Game


def test_shop_stops_although_a_request_swallows_the_cancellation():
    swallowed, late = [], []

    async def request(route):
        if route in swallowed:
            late.append(route)
            raise asyncio.CancelledError  # so that a failure of this test is no endless loop
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError:
            swallowed.append(route)

    with Game("readonly", seed=1) as game:
        game.shop.requests = {request: 1}
        game.run_for(1)
        game.run("ops", "stop shop")
        assert swallowed
        assert not late
        assert not game.shop.service.is_running


@pytest.mark.end_to_end
def test_most_of_the_shops_settings_do_not_repair_it():
    with Game("readonly", seed=1) as game:
        service = game.shop.service
        others = service.choices.keys() - {"reconnect-on-readonly", "max-connection-age"}
        assert len(others) >= 4
        for setting in others:
            game.run("ops", f"conf shop set {setting} {service.choices[setting][1]}")
        game.run("ops", "restart shop")
        assert game.wait_until_quiet(30)
        assert game.check().startswith("Failed")
