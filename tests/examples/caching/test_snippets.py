"""No snippet of chapter 7 escapes `test_real_clients.py`, and no "Not for" comment does."""

from collections import Counter

from tests.examples.caching.fixes import DRIVES_A_LAB, HAS_OWN_TESTS, SHOWS_A_BUG
from tests.examples.caching.promises import FIXES
from tests.examples.caching.snippets import all_snippets, find
from tests.examples.caching.trials import FAULTS, KINDS, UNTAGGED


def test_every_snippet_has_either_a_check_or_a_reason_for_none():
    exempt = [
        find(lesson, fragment)
        for reason in (SHOWS_A_BUG, DRIVES_A_LAB, HAS_OWN_TESTS)
        for lesson, fragments in reason.items()
        for fragment in fragments
    ]
    assert Counter(all_snippets()) == Counter([*exempt, *(fix.snippet for fix in FIXES)])


def test_every_stated_limit_is_one_that_the_trials_try():
    limited = {snippet for snippet in all_snippets() if "# Not for" in snippet.source}
    assert limited == {fix.snippet for fix in FIXES if fix.fails_with}
    for snippet in limited:
        assert set() < snippet.limits <= {*KINDS, *FAULTS, UNTAGGED}, snippet.source
