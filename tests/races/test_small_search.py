"""The smallest search that finds a lost update, with its exact number of orders."""

import pytest

pytestmark = pytest.mark.integration


@pytest.fixture
def increment(client):
    """Return an actor that loses updates."""
    return lambda: client.set("n", int(client.get("n") or 0) + 1)


def test_lost_update_is_found_and_replayed(search, client, increment):
    """The actors have 5 and 3 steps, and INCR is lost if it falls between GET and SET."""
    result = search(increment, lambda: client.incr("n"), check=lambda: client.get("n") == "2")
    assert (result.orders_failed, result.orders_tried, result.is_complete) == (24, 56, True)
    assert result.shortest.name == "a3-b3-a2"
    assert result.shortest.failure == "The check returned False."
    again = result.replay()
    assert (again.orders_tried, again.passed, again.shown.rows) == (1, False, result.shown.rows)
    with pytest.raises(AssertionError, match="To replay it"):
        result.raise_if_failed()


def test_atomic_command_passes_every_order_from_an_empty_cache(search, client):
    def increment():
        return client.incr("n")

    seen = set()
    result = search(increment, increment, check=lambda results: seen.add(tuple(results)))
    assert (result.passed, result.is_complete, result.orders_tried) == (True, True, 20)
    assert seen == {(1, 2), (2, 1)}


def test_limit_is_exact_and_makes_the_search_incomplete(search, increment):
    result = search(increment, increment, check=lambda: True, max_orders=3)
    assert (result.orders_tried, result.incomplete_reasons) == (
        3,
        ("it reached max_orders=3; raise it",),
    )


def test_exception_fails_its_order_whatever_the_check_says(search, client):
    result = search(lambda: client.get("n"), lambda: 1 / 0, check=lambda: True, max_orders=2)
    assert (result.orders_failed, type(result.shown.error)) == (2, ZeroDivisionError)
    assert "sent no command" in result.notes[0]
