"""The language changes what a player reads, and nothing else."""

import pytest

from book.tools.generated.incidents import move_texts
from book.tools.translation.sources import catalog_sources
from redislab.i18n import UNTRANSLATED_MARK, use_language
from redislab.incidents import Game, incidents
from redislab.incidents.trials import trials
from tests.book.conftest import ROOT
from tests.incidents.test_guide import SOURCE, load
from tests.tiers import sweep


def course(name, language):
    """Look at each clue, repair the incident, and return all that isn't wording."""
    with use_language(language), Game(name, seed=1) as game:
        for clue in game.incident.clues():
            game.run(clue.node, clue.line)
        failed = game.type("ops", "rm nobody nothing").failed
        game.incident.moves("fix")[0].play(game)
        game.wait_until_quiet(90)
        game.check()
        verdict, debrief = game.verdict, game.debrief
        return {
            "failed": failed,
            "samples": game.samples,
            "verdict": (verdict.outcome, [x.passed for x in verdict.results], len(verdict.changes)),
            "evidence": [(x.clue.line, len(x.lines), x.seen_at) for x in debrief.evidence],
            "timeline": [(x.time, x.kind) for x in debrief.timeline],
        }


@pytest.mark.end_to_end
@pytest.mark.parametrize("name", sweep(incidents(), always=["readonly"]))
def test_game_takes_the_same_course_in_chinese(name):
    assert course(name, "zh") == course(name, "en")


def test_own_incident_keeps_its_texts_without_a_mark():
    leak = load(SOURCE)
    with use_language("zh"), Game(leak, seed=1) as game:
        assert (game.title, game.briefing) == (leak.title, leak.briefing)
        shown = game.next_hint()
        game.give_up()
        shown += str(game.debrief)
        incident = game.incident
        own = [incident.hints()[0], incident.cause(), incident.clues()[0].meaning]
        for text in [*own, leak.close_connections.__doc__, leak.stop_the_reports.__doc__]:
            assert text in shown
            assert UNTRANSLATED_MARK + text not in shown


def test_trials_recognize_a_mistyped_shortcut_in_chinese():
    flawed = load(SOURCE.replace('"stop reports"', '"halt reports"'))
    trial = next(each for each in trials(flawed) if each.name == "shortcut stop_the_reports")
    with use_language("zh"):
        assert "is no command" in trial.run(flawed, 1)


@pytest.mark.end_to_end
def test_catalog_lists_the_docstrings_that_players_read():
    find = catalog_sources(ROOT, "zh")[ROOT / "redislab" / "locale" / "zh" / "python.po"]
    assert {text for _, text in move_texts()} <= {each.text for each in find()}
