"""The view of an incident keeps its secret until the end, and its links replay the same game."""

import json
from contextlib import closing

import pytest

from redislab.incidents import Game, Report, incidents
from redislab.incidents.catalog.readonly import Readonly
from redislab.incidents.game import TIME_LIMIT_SECONDS
from redislab.views import IncidentView, Recording, page_html
from redislab.views.core.channel import Channel
from redislab.views.core.fallback import fallback_html
from redislab.views.core.link_limits import LinkError
from redislab.views.core.links import link_offer
from redislab.views.resume import resume_link
from tests.tiers import sweep
from tests.views.link_samples import packed
from tests.waiting import until

FIX = ("conf shop set reconnect-on-readonly yes", "restart shop")
MARKUP = "<img src=x onerror=alert(1)>"


class Homemade(Readonly):
    """An instructor's incident, with the name of one of the book's."""

    briefing = f"Type `help`. {MARKUP}"
    reports = (Report(MARKUP, "javascript:alert(1)"), Report("Planted", "https://example.org/"))

    def cause(self):
        return f"It was `{MARKUP}`."


def enter(view, *lines, node="ops"):
    for line in lines:
        view.take({"type": "cli", "node": node, "line": line})
        assert view.panel.last_error == ("", "")


def press(view, control):
    view.take({"type": "press", "control": control})


def last_reply(view):
    return view.describe_controls()["cli"]["transcript"][-1]["reply"]


@pytest.fixture
def view():
    with closing(IncidentView("readonly", seed=1)) as view:
        yield view


@pytest.fixture(scope="module")
def won():
    """A game that was played in uneven steps, and won."""
    with closing(IncidentView("readonly", seed=2)) as view:
        view.pass_time(0.37)
        enter(view, "log shop")
        enter(view, "ROLE", "BLPOP nothing 1", node="redis-6380")
        view.pass_time(1.9)
        enter(view, *FIX)
        press(view, "run 10 s")
        press(view, "check")
        yield view


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(list(incidents()), always=["readonly"]))
def test_only_the_debrief_tells_the_story(name):
    with closing(IncidentView(name, seed=0)) as view:
        incident = view.game.incident
        secrets = [
            incident.cause(),
            *(each.text for each in view.game.moments if each.kind == "story"),
            *(each.meaning for each in incident.clues()),
            *(each.text for each in incident.moves("fix")),
        ]
        secrets = [json.dumps(each, ensure_ascii=False) for each in secrets]
        view.pass_time(1)
        shown = view.recording.to_json() + json.dumps(view.describe_controls(), ensure_ascii=False)
        assert [each for each in secrets if each[1:-1] in shown] == []
        assert view.recording.events == ()
        assert {*view.recording.meta} == {
            *("name", "seed", "briefing", "origin", "scenario", "controls")
        }
        press(view, "give up")
        assert [each for each in secrets if each not in view.recording.to_json()] == []
        with closing(resume_link(link_offer(view.recording)["fragment"])) as linked:
            assert linked.game.debrief == view.game.debrief


def test_the_dashboard_agrees_with_the_servers(view):
    state = view.recorder.last.state
    assert state["served"] + state["failed"] == pytest.approx(10, abs=0.5)
    assert state["failed"] > 0 == view.recording.frames[0].state["failed"]
    assert [row["name"] for row in state["nodes"] if row["role"] == "master"] == [
        view.game.hosts.dns
    ]
    assert {row["keys"] for row in state["nodes"]} == {view.game.call("redis-6379", "DBSIZE")}
    enter(view, "kill redis-6379", "stop shop")
    view.pass_time(1)
    assert view.recorder.last.state["nodes"][0] == {"name": "redis-6379"}
    assert view.recorder.last.state["services"] == [{"name": "shop", "is_running": False}]


def test_check_waits_for_the_alert_and_reading_takes_no_time(view):
    press(view, "check")
    assert last_reply(view).startswith("Not yet.")
    press(view, "hint")
    assert last_reply(view).startswith("Hint 1 of")
    view.refresh()
    assert view.game.lab.now == view.game.paged_at
    assert view.recorder.last.state["left"] == TIME_LIMIT_SECONDS


@pytest.mark.end_to_end
def test_frames_show_the_drill_while_the_clock_stands_still(won):
    states = [each.state for each in won.recording.frames if each.state["phase"] == "checking"]
    assert len(states) >= 5
    assert {each["drill"] for each in states} == {Readonly.next_maintenance.__doc__}
    assert {each["left"] for each in states} == {won.recorder.last.state["left"]}
    assert won.recording.meta["debrief"]["outcome"] == "resolved"


@pytest.mark.end_to_end
def test_a_link_after_the_end_opens_the_same_debrief(won):
    with closing(resume_link(link_offer(won.recording)["fragment"])) as linked:
        assert linked.recording.meta["debrief"] == won.recording.meta["debrief"]
        assert linked.recording.frames == won.recording.frames


@pytest.mark.end_to_end
def test_a_link_before_any_command_is_a_challenge(view):
    with closing(resume_link(link_offer(view.recording)["fragment"])) as linked:
        assert (linked.game.debrief, linked.game.commands) == (None, [])
        assert linked.recording.frames == view.recording.frames


@pytest.mark.parametrize(
    ("made", "reason"),
    [
        ({"name": "os.path", "seed": 1}, "No incident 'os.path'"),
        ({"name": "readonly", "seed": "1"}, "seed must be a whole number"),
        ({"name": "readonly", "seed": None}, "seed must be a whole number"),
    ],
)
def test_a_bad_link_says_why(made, reason):
    run = {"version": 1, "made": made, "steps": []}
    with pytest.raises(LinkError, match=reason):
        resume_link(packed({"kind": "incident", "run": run}))


@pytest.mark.end_to_end
def test_a_game_with_own_code_has_no_link(view):
    view.game.run("ops", "restart shop")
    assert "your own code" in link_offer(view.recording)["problem"]
    with closing(IncidentView(Homemade)) as homemade:
        assert "your own code" in link_offer(homemade.recording)["problem"]


@pytest.mark.end_to_end
def test_another_game_closes_the_last_one(view):
    first, opening = view.game, view.recording.frames
    messages = []
    Channel(view, messages.append)

    def buttons_that_ask():
        return [x["controls"] for x in messages if x["type"] == "controls"][-1].get("ends_game")

    press(view, "give up")
    assert buttons_that_ask() is None
    press(view, "hint")
    assert view.panel.last_error[1].startswith("The game is over.")
    press(view, "same game again")
    assert buttons_that_ask() == ["give up", "same game again", "new game"]
    assert first.lab.closed
    assert view.recording.frames == opening
    assert "debrief" not in view.recording.meta
    press(view, "new game")
    assert view.game.incident.seed != first.incident.seed


def test_giving_up_in_a_layout_of_your_own_takes_a_second_press(view):
    (button,) = (x for x in view.controls()[0].children if x.description == "give up")
    button.click()
    assert view.game.debrief is None
    assert "Press again" in view.panel.last_error[1]
    button.click()
    assert view.game.debrief is not None


def test_a_game_that_is_passed_in_stays_open():
    with Game("readonly") as game:
        with pytest.raises(ValueError, match="already has its seed"):
            IncidentView(game, seed=1)
        with closing(IncidentView(game)) as view:
            game.give_up()
            view.refresh()
            assert view.recording.meta["debrief"]["cause"] == game.incident.cause()
        assert (game.lab.closed, game.listeners) == (False, [])


@pytest.mark.end_to_end
def test_the_fallback_has_the_verdict_and_the_nodes(won):
    text = fallback_html(Recording.from_json(won.recording.to_json()))
    assert all(each in text for each in ("passed the drills", "Passed: ", "redis-6380", "<svg"))


@pytest.mark.end_to_end
def test_the_fallback_lists_the_changes(won):
    text = fallback_html(won.recording)
    assert all(each in text for each in ("without judging them", "reconnect-on-readonly is"))


@pytest.mark.browser
def test_the_page_lists_the_changes(won, show):
    text = show(page_html(won.recording)).find_element("css selector", ".rl-incident-debrief").text
    assert 'reconnect-on-readonly is "yes" instead of "no" in shop and shop\'s file.' in text
    assert "without judging them" in text


@pytest.mark.end_to_end
def test_playback_pauses_when_time_is_up(view):
    view.game.paged_at -= TIME_LIMIT_SECONDS - 1
    view.play(60)
    view.take_step(view.greeting()["turn"])
    assert view.greeting()["turn"] is None
    assert view.recording.meta["debrief"]["headline"] == "Time is up."


@pytest.mark.integration
def test_a_game_in_real_time_runs_by_itself():
    with Game("readonly", world="live") as game, closing(IncidentView(game)) as view:
        enter(view, *FIX)
        until(lambda: not view.recorder.last.state["is_firing"])
        press(view, "check")
        assert view.recording.meta["debrief"]["is_won"]


@pytest.mark.browser
def test_a_recording_shows_text_as_text_and_plants_no_link(show):
    with closing(IncidentView(Homemade, seed=0)) as view:
        enter(view, f"`{MARKUP}`", "give up")
        browser = show(page_html(view.recording), width=390)

    def texts(selector):
        return [each.text for each in browser.find_elements("css selector", selector)]

    assert texts(".rl-stage :is(a, img)") == []
    assert {"help", MARKUP} <= {*texts(".rl-stage code")}
    assert f"ops> `{MARKUP}`" in texts(".rl-incident-timeline span")
    assert "Planted: https://example.org/" in texts(".rl-incident-debrief li")
    assert browser.execute_script("return document.documentElement.scrollWidth") <= 390
