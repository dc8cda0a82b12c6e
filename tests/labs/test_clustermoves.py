"""The slot migration comparison: the lesson's saved results, and a short run on a real server."""

import pytest

from redislab.labs.clustermoves import AS_A_WHOLE, SLOT_BY_SLOT, TwoWays, measure, moves_whole
from redislab.worlds.base import WorldError
from redislab.worlds.programs import Server, server_here

FIGURES = "notebooks/04-cluster/two-ways-to-move.json"


def test_the_lesson_has_figures_that_say_how_they_were_measured(tmp_path):
    ways = TwoWays.read(FIGURES)
    assert [move.way for move in ways.moves] == [SLOT_BY_SLOT, AS_A_WHOLE]
    for word in (ways.server, ways.date, ways.machine, "1,000 slots"):
        assert word in ways.method
    again = tmp_path / "again.json"
    again.write_text(ways.to_json())
    assert TwoWays.read(again) == ways
    again.write_text('{"server": "Valkey"}')
    with pytest.raises(ValueError, match=r"again\.json has no figures"):
        TwoWays.read(again)


@pytest.mark.redis
def test_only_valkey_moves_slots_as_a_whole():
    assert moves_whole(Server("Valkey", (9, 1, 2), (7, 2, 4)))
    assert not moves_whole(Server("Valkey", (8, 1, 8), (7, 2, 4)))
    assert not moves_whole(Server("Redis", (7, 0, 15), (7, 0, 15)))
    assert not moves_whole(None)
    here = server_here()
    if here is None:
        pytest.skip("no real server")
    if not moves_whole(here):
        with pytest.raises(WorldError, match=f"{here} cannot move slots as a whole"):
            measure()
        return
    ways = measure(slots=20, keys=500, members=1000)
    assert [move.errors for move in ways.moves] == [0, 0]
    assert all(move.writes and move.longest_wait > 0 for move in ways.moves)
