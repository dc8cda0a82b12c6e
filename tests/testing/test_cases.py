"""Whether a test has used its fault or its search follows from what happened in all its cases."""

import pytest

SINGLE = "--redislab-topology=single"
NEVER_CALLED = "The test has the fixture {}, but never calls it*"

CASES = '''
import pytest

def slow(client, latency):
    with latency(0.01):
        client.ping()

@pytest.mark.parametrize("case", ["first", "second", "third"])
def test_only_first(lab_client, latency, case):
    if case == "first":
        slow(lab_client, latency)

@pytest.mark.parametrize("case", ["first", "second", "third"])
def test_only_last(lab_client, latency, case):
    if case == "third":
        slow(lab_client, latency)

@pytest.mark.parametrize("case", ["first", "second", "third"])
def test_forgotten(lab_client, latency, case):
    """Works despite latency."""
    lab_client.ping()  # latency(0.01)
'''


def failed(result):
    return [line.split()[1].partition("::")[2] for line in result.outlines if line[:6] == "FAILED"]


@pytest.mark.parametrize(
    ("options", "failures"),
    [
        ("", ["test_forgotten[third]"]),
        ("-x", ["test_forgotten[third]"]),
        ("-k forgotten --redislab-seeds=2", ["test_forgotten[third-seed1]"]),
        ("-k second", []),
        ("--deselect test_app.py::test_only_first[first] -k only", []),
        ("test_app.py::test_only_first[third]", []),
        ("-k forgotten -Wignore::redislab.testing.NoEvidenceWarning", []),
    ],
)
def test_the_last_case_fails_if_all_have_run_and_none_has_called(run, options, failures):
    result = run(CASES, f"{SINGLE} {options}")
    assert (failed(result), result.ret) == (failures, len(failures))
    result.stdout.no_fnmatch_line("*To reproduce*")  # that case would pass alone


def test_the_order_of_the_cases_does_not_matter(run, project):
    project.makeconftest("""
        def pytest_collection_modifyitems(items):
            items.sort(key=lambda item: item.callspec.id, reverse=True)
    """)
    result = run(CASES, f"{SINGLE} --tb=short")
    assert failed(result) == ["test_forgotten[first]"]
    result.stdout.fnmatch_lines([NEVER_CALLED.format("latency"), "*3 cases*", "*filterwarnings*"])


def test_the_last_failures_are_not_all_cases(project):
    options = ("-p", "redislab.testing", SINGLE)
    project.makepyfile(test_app=CASES + "    assert case != 'second'\n")
    assert failed(project.runpytest(*options, "-k", "forgotten")) == ["test_forgotten[second]"]
    project.makepyfile(test_app=CASES)
    project.runpytest(*options, "--lf").assert_outcomes(passed=1)


def test_a_case_that_has_not_passed_may_be_the_one_with_the_fault(run):
    source = """
        import pytest

        @pytest.mark.parametrize("case", [pytest.param(0, marks=pytest.mark.skip), 1])
        def test_marked(freeze, case): pass

        @pytest.mark.parametrize("end", [pytest.skip, pytest.xfail, pytest.fail, str])
        def test_ended(freeze, end): end("early")

        class TestOne:
            @pytest.mark.parametrize("case", [0, 1])
            def test_same_name(self, freeze, case): pass

        class TestOther:
            @pytest.mark.parametrize("case", [0, 1])
            def test_same_name(self, freeze, crash, subtests, case):
                with subtests.test():
                    pass
                assert not (freeze, crash)[case]().was_met
    """
    assert failed(run(source, SINGLE)) == ["test_ended[end2]", "TestOne::test_same_name[1]"]


@pytest.mark.integration
def test_cases_on_different_workers_are_judged_together(project):
    project.makepyfile(test_app=CASES)
    project.makeconftest("""
        import pytest

        @pytest.hookimpl(tryfirst=True)
        def pytest_collection_modifyitems(items):
            for item in items:
                item.add_marker(pytest.mark.xdist_group(str(item.callspec.id == "second")))
    """)
    plugins = ("-p", "redislab.testing", "-p", "xdist.plugin")
    result = project.runpytest_subprocess(*plugins, SINGLE, "-n2", "--dist=loadgroup")
    result.assert_outcomes(passed=8, failed=1)
    assert (failed(result)[0].partition("[")[0], result.ret) == ("test_forgotten", 1)


def test_redis_faults_needs_a_call_or_a_fault(run):
    source = """
        import pytest

        @pytest.fixture
        def prepared(redis_faults): pass

        def test_unused(redis_faults): pass
        def test_not_its_own(prepared): pass
        def test_called(redis_faults: NotImported): assert not redis_faults.freeze().was_met
        def test_query(redis_faults): assert redis_faults.masters()

        def test_refused(redis_faults):
            with pytest.raises(ValueError):
                redis_faults.reshard()

        def test_state(redis_faults, redis_lab, lab_client):
            redis_lab.kill("redis-6379")
            redis_lab.restart("redis-6379")
            assert lab_client.ping() and not redis_faults.active
    """
    result = run(source, f"{SINGLE} --tb=short")
    assert failed(result) == ["test_unused"]
    result.stdout.fnmatch_lines([NEVER_CALLED.format("redis_faults")])


@pytest.mark.integration
def test_an_async_search_must_finish(project):
    project.makepyfile("""
        import asyncio, pytest, redis

        pytestmark = pytest.mark.anyio

        @pytest.fixture(params=["one", "other"])
        def anyio_backend():
            return "asyncio"

        @pytest.fixture
        def search(redis_url, find_race_async):
            with redis.from_url(redis_url) as client:
                visit = lambda: client.incr("n")
                yield lambda: find_race_async(visit, visit, check=lambda: client.get("n") == b"2")

        async def test_awaited(search): await search()
        async def test_not_awaited(search): search()
        async def test_only_once(search): await search(); search()
        async def test_forgotten(find_race_async): "Needs find_race_async."
        async def test_cancelled(search): asyncio.create_task(search()).cancel()
    """)
    plugins = ("-p", "redislab.testing", "-p", "anyio.pytest_plugin")
    result = project.runpytest_subprocess(*plugins, SINGLE)
    result.assert_outcomes(passed=3, failed=7)
    assert not [name for name in failed(result) if name.startswith("test_awaited")]
    result.stdout.fnmatch_lines(["*await*", NEVER_CALLED.format("find_race_async")])
