"""A test fails if its code needs the world `live`, even if a fallback has caught the error."""

TESTS = """
import threading
from contextlib import suppress

def cached(client):
    with suppress(Exception):
        return client.get("page")

def test_swallowed(lab_client):
    thread = threading.Thread(target=cached, args=[lab_client])
    thread.start()
    thread.join()

def test_next(lab_client):
    assert cached(lab_client) is None
"""


def test_a_swallowed_refusal_fails_only_its_own_test(project):
    project.makepyfile(TESTS)
    result = project.runpytest("-p", "redislab.testing")
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(["*other code has caught this error: another thread*'live'*"])
