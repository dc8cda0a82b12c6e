"""What fails a test without evidence, what lets it pass, and the notes in its report."""

import re

import pytest

from redislab.races.result import Order, RaceResult

SINGLE = "--redislab-topology=single"


def failures_in(result):
    """Return the text of each test's failure."""
    return {x.head_line: x.longreprtext for x in result.reprec.getfailures()}


def test_a_failure_names_the_likely_cause(run, deployments):
    source = """
        def test_unused_url(redis_url, freeze):
            freeze()

        def test_no_url(freeze):
            freeze()

        def test_too_early(lab_client, freeze):
            lab_client.ping()
            freeze()

        def test_nothing_to_say(redis_url):
            pass
    """
    found = failures_in(run(source, SINGLE))
    assert [*found] == ["test_unused_url", "test_no_url", "test_too_early"]
    assert re.search(r"at all.\nCheck that", found["test_unused_url"])
    assert re.search(r"at all.\nThe test never asked for", found["test_no_url"])
    assert re.search(r"after it began.*\n.*was_met.*\n.*filterwarnings", found["test_too_early"])
    found = failures_in(run(source, "--redislab-env=MY_URL --redislab-env=NODES=nodes -k no_url"))
    assert "may read another variable than MY_URL or NODES" in found["test_no_url"]


@pytest.mark.parametrize(
    ("options", "passed"),
    [
        ("-Wignore", ["marked", "by_text", "judged"]),
        (
            "-Walways::redislab.testing.NoEvidenceWarning",
            ["plain", "blanket", "silenced", "marked", "by_text", "judged"],
        ),
        ("-pno:warnings --strict-markers", ["marked", "by_text", "judged"]),
        (
            "-Wignore::redislab.testing.NoEvidenceWarning",
            ["plain", "blanket", "silenced", "marked", "by_text", "judged"],
        ),
    ],
)
def test_only_a_filter_that_names_the_warning_is_an_exception(run, options, passed):
    source = """
        import pytest, warnings

        def test_plain(freeze): freeze()

        @pytest.mark.filterwarnings("ignore::UserWarning", "ignore:.*")
        def test_blanket(freeze): freeze()

        def test_silenced(freeze):
            warnings.simplefilter("ignore")
            freeze()

        @pytest.mark.filterwarnings("ignore::redislab.testing.NoEvidenceWarning")
        def test_marked(freeze): freeze()

        @pytest.mark.filterwarnings("ignore:No client met freeze")
        def test_by_text(freeze): freeze()

        def test_judged(freeze): assert freeze().counts.waited == 0
    """
    reports, _, _ = run(source, f"{SINGLE} {options}").reprec.listoutcomes()
    assert [each.head_line.removeprefix("test_") for each in reports] == passed


@pytest.mark.integration
def test_the_mark_works_with_context_aware_warnings(project, monkeypatch):
    monkeypatch.setenv("PYTHON_CONTEXT_AWARE_WARNINGS", "1")
    project.makepyfile("""
        import pytest

        def test_plain(freeze): freeze()

        @pytest.mark.filterwarnings("ignore::redislab.testing.NoEvidenceWarning")
        def test_marked(freeze): freeze()
    """)
    result = project.runpytest_subprocess("-p", "redislab.testing", SINGLE)
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(["FAILED *::test_plain*"])


@pytest.mark.parametrize("is_autouse", [True, False])
@pytest.mark.parametrize("scope", ["function", "session"])
def test_no_fixture_gets_a_url_that_leads_past_the_lab(run, deployments, scope, is_autouse):
    source = f"""
        import pytest

        @pytest.fixture(scope="{scope}")
        def redis_url():
            return "redis://192.0.2.1"

        @pytest.fixture(scope="{scope}", autouse={is_autouse})
        def client(redis_url):
            print("FLUSHED")

        def test_first(request): request.getfixturevalue("client")
        def test_second(request): request.getfixturevalue("client")
    """
    result = run(source, "--redislab-env=MY_URL -s -Wignore::redislab.testing.NoEvidenceWarning")
    texts = [text[:16] for text in failures_in(result).values()]
    assert texts == ["Your own fixture"] * (2 if is_autouse else 1)
    assert "FLUSHED" not in result.stdout.str()


def test_a_parameter_may_be_called_redis_url_unless_the_test_has_a_fault(run, deployments):
    source = """
        import pytest
        pytestmark = pytest.mark.parametrize("redis_url", ["redis://usual.invalid"])

        def test_settings(redis_url): pass
        def test_fault(redis_url, freeze): freeze()
    """
    ((name, text),) = failures_in(run(source, "--redislab-env=MY_URL")).items()
    assert (name.partition("[")[0], "Rename the parameter" in text) == ("test_fault", True)


def test_a_users_own_url_may_lead_to_any_address_of_the_lab(run, deployments):
    source = """
        import pytest

        @pytest.fixture
        def redis_url(redislab_url, request):
            return "redis://localhost:" + request.node.name[-4:]

        def test_7000(redis_url, redis_lab): pass
        def test_7001(redis_url, redis_lab): pass
        def test_7002(redis_url, redis_lab): pass
        def test_6379(redis_url, redis_lab): pass
        def test_without_faults_6379(redis_url): pass
    """
    found = failures_in(run(source))
    assert [*found] == ["test_6379"]
    assert "Your own fixture redis_url hides redislab's" in found["test_6379"]


def test_reports_have_the_counts_and_the_later_commands(run):
    source = """
        import pytest, redis

        @pytest.fixture
        def broken(full_memory):
            full_memory()
            raise RuntimeError

        def test_error(broken):
            pass

        def test_fails(lab_client, full_memory):
            with full_memory():
                lab_client.get("a")
            assert False

        def test_only_reads(lab_client, full_memory):
            with full_memory():
                lab_client.get("a")

        def test_hidden(lab_client):
            with pytest.raises(redis.ResponseError):
                lab_client.execute_command("HEXPIRE", "h", 1, "FIELDS", 1, "f")

        def test_newer(lab_client):
            lab_client.execute_command("HEXPIRE", "h", 1, "FIELDS", 1, "f")
    """
    result = run(source, f"{SINGLE} --tb=short")
    result.assert_outcomes(failed=4, errors=1)
    with_counts = [
        (report.head_line, report.when)
        for report in result.reprec.getreports("pytest_runtest_logreport")
        if "full_memory(): not met" in dict(report.sections).get("redislab", "")
    ]
    assert with_counts == [
        ("test_error", "setup"),
        ("test_fails", "call"),
        ("test_only_reads", "call"),
    ]
    advice = "redislab's servers are Redis 7.0, which has no HEXPIRE*"
    result.stdout.fnmatch_lines(["*_ test_hidden _*", advice, "*_ test_newer _*", advice])


def test_a_quiet_run_has_no_sections(run):
    result = run("def test_it(lab_client): assert lab_client.ping()", f"{SINGLE} -rA")
    result.assert_outcomes(passed=1)
    result.stdout.no_re_match_line(r"[-=]+ redislab")


@pytest.mark.parametrize("call", ["find_race({})", "asyncio.run(find_race_async({}))"])
def test_a_search_fails_unless_it_is_told_not_to(run, deployments, monkeypatch, call):
    def search(_deployment, failed=0, reasons=(), mistakes=()):
        order = Order("a1-b1", ("a", "b"), (), (), "", None, False)
        return RaceResult(1, failed, order, reasons, (), 0.0, False, search, mistakes)

    async def search_async(*arguments, **options):
        return search(*arguments, **options)

    monkeypatch.setattr("redislab.races.find_race", search)
    monkeypatch.setattr("redislab.races.find_race_async", search_async)
    cases = {
        "passes": "",
        "fails": "failed=1",
        "quiet": "failed=1, reasons=('limit',), raises=False",
        "incomplete": "reasons=('limit',)",
        "inconclusive": "mistakes=('no data',)",
    }
    fixture = "find_race_async" if "async" in call else "find_race"
    tests = [
        f"def test_{name}({fixture}):"
        f" warnings.simplefilter('ignore'); assert {call.format(words)}.orders_tried"
        for name, words in cases.items()
    ]
    source = "\n".join(["import asyncio, warnings", *tests, f"def test_unused({fixture}): pass"])
    result = run(source, "--tb=short")
    assert [*failures_in(result)] == [
        "test_fails",
        "test_incomplete",
        "test_inconclusive",
        "test_unused",
    ]
    result.stdout.fnmatch_lines(["E*AssertionError*", "E*.IncompleteSearch*", "E*.Inconclusive*"])
    result.stdout.no_fnmatch_line("*race_fixtures.py*")
    result = run(source, "-k incomplete -Wignore::redislab.testing.IncompleteSearchWarning")
    result.assert_outcomes(passed=1)
