"""The opening lab of lesson 7.10: what its controls do to copies, captions and traffic."""

from contextlib import closing

import pytest

from redislab.lessons.caching.two_level_caches import opening_view
from redislab.views.caching.two_level import DESIGNS, TwoLevelView

pytestmark = pytest.mark.end_to_end


@pytest.fixture
def view():
    with closing(TwoLevelView(seed=1)) as view:
        yield view


def state(view):
    return view.recording.frames[-1].state


def stale(view):
    return [each["name"] for each in state(view)["processes"] if each["stale_since"]]


def invalidations(view):
    """Return the target and the fate of each invalidation in the picture."""
    pages = [page for key, page in view.recording.meta.items() if key.startswith("traffic")]
    return sorted((row[2], row[6]) for page in pages for row in page if row[3] == "invalidation")


def test_opening_story_leaves_one_process_stale_until_the_next_change():
    with closing(opening_view(1)) as view:
        assert (stale(view), state(view)["verdict"]) == (["app-3"], "bad")
        still = view.recording.frames[view.recording.meta["open"]].state["processes"]
        assert [each["awaits_invalidation"] for each in still] == [False, False, True]
        assert (still[-1]["server"], still[-1]["copy"]) == (None, "11")
        assert [name for name, _ in invalidations(view)] == [
            *["app-1"] * 2,
            *["app-2"] * 2,
            "app-3",
        ]
        view.watch.change_price()
        view.watch.advance_time(1)
        assert [each["copy"] for each in state(view)["processes"]] == ["13"] * 3
        view.watch.advance_time(1.5)
        assert "no process has a stale copy" in state(view)["caption"]


@pytest.mark.parametrize("design", DESIGNS)
@pytest.mark.parametrize("is_disconnected", [False, True])
def test_missed_change_stays_stale_unless_the_design_has_a_bound(view, design, is_disconnected):
    view.watch.set_design(design)
    view.watch.advance_time(1)
    if is_disconnected:
        view.watch.disconnect()
    view.watch.miss_change()
    view.watch.advance_time(4)
    assert stale(view) == (["app-3"] if design in {"pub/sub", "tracking"} else [])


@pytest.mark.parametrize("design", DESIGNS)
def test_cut_link_leaves_a_stale_copy_unless_the_design_has_a_bound(view, design):
    view.watch.set_design(design)
    view.watch.advance_time(1)
    view.watch.cut("app-2", "redis-1")
    view.watch.change_price()
    view.watch.advance_time(4)
    if design in {"pub/sub", "tracking"}:
        assert stale(view) == ["app-2"]
        assert "hears nothing" in state(view)["caption"]
        assert invalidations(view) == [("app-1", ""), ("app-2", "lost"), ("app-3", "")]
    else:
        assert stale(view) == []


@pytest.mark.parametrize(("design", "count"), [("pub/sub", 0), ("tracking", 3)])
def test_only_pubsub_hears_of_a_change_after_a_failover(view, design, count):
    view.watch.set_design(design)
    view.watch.advance_time(1)
    view.watch.kill("redis-1")
    view.watch.change_price()
    view.watch.advance_time(0.5)
    assert "writer got an error" in state(view)["caption"]
    view.watch.advance_time(6)
    view.watch.change_price()
    view.watch.advance_time(1)
    assert (state(view)["master"], len(stale(view))) == ("redis-2", count)


@pytest.mark.parametrize("line", ["SET price:1 99", "FLUSHALL"])
@pytest.mark.parametrize(("design", "count"), [("pub/sub", 3), ("tracking", 0)])
def test_only_tracking_hears_of_a_writer_that_does_not_publish(view, design, count, line):
    view.watch.set_design(design)
    view.watch.advance_time(1)
    view.watch.cli("redis-1", line)
    view.watch.advance_time(1)
    assert len(stale(view)) == count


def test_second_disconnect_and_unknown_design_are_refused(view):
    view.watch.disconnect()
    with pytest.raises(ValueError, match="app-3 is already disconnected"):
        view.watch.disconnect()
    with pytest.raises(ValueError, match="no design"):
        view.watch.set_design("hope")
