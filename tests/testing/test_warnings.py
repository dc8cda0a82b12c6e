"""The cause that a warning names, and the notes in a test's report and in the summary."""

import re

import pytest

from redislab.races.result import Order, RaceResult

SINGLE = "--redislab-topology=single"


def warnings_in(result):
    """Return the line number and the text of each test's warning."""
    found = re.findall(r"::(\w+)\n.*:(\d+): \w+Warning: (.*)", result.stdout.str())
    return {test: f"{line}: {text}" for test, line, text in found}


def test_a_warning_names_the_likely_cause(run, deployments):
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

        def test_a_kill(redis_url, lab_client, crash):
            lab_client.ping()
            lab_client.close()
            crash()

        def test_a_kill_that_only_the_client_can_see(redis_addresses, lab_client, crash):
            lab_client.ping()
            lab_client.close()
            crash()
    """
    found = warnings_in(run(source, f"{SINGLE} -W always"))
    assert [*found] == ["test_unused_url", "test_no_url", "test_too_early", "test_a_kill"]
    assert re.match(r"1: No client used the lab at all.* Check that", found["test_unused_url"])
    assert re.match(r"4: No client used the lab at all.* never asked for", found["test_no_url"])
    assert re.match(r"7: No client used the lab after.* Check that", found["test_too_early"])


def test_a_warning_blames_a_variable_only_after_a_fault(run, deployments):
    source = """
        import pytest

        @pytest.fixture
        def elsewhere(monkeypatch):
            monkeypatch.setenv("MY_URL", "redis://usual:6379")

        def test_no_fault(elsewhere):
            pass

        def test_overwritten(elsewhere, freeze):
            freeze()

        def test_not_read(freeze):
            freeze()

        def test_a_kill_that_only_the_client_can_see(lab_client, crash):
            lab_client.ping()
            lab_client.close()
            crash()
    """
    found = warnings_in(run(source, "--redislab-env=MY_URL --redislab-env=NODES=nodes -W always"))
    assert [*found] == ["test_overwritten", "test_not_read"]
    assert "MY_URL no longer leads to the lab" in found["test_overwritten"]
    assert "may have used usual:6379" in found["test_overwritten"]
    assert "It may read another variable than MY_URL or NODES" in found["test_not_read"]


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
    found = warnings_in(run(source, "-W always"))
    assert [*found] == ["test_6379"]
    assert "Your own fixture redis_url hides redislab's" in found["test_6379"]


def test_reports_have_the_counts_and_the_summary_has_what_passing_tests_hide(run):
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

        @pytest.mark.parametrize("repeat", range(2))
        def test_newer(lab_client, repeat):
            with pytest.raises(redis.ResponseError):
                lab_client.execute_command("HEXPIRE", "h", 1, "FIELDS", 1, "f")
    """
    result = run(source, SINGLE)
    result.assert_outcomes(passed=3, failed=1, errors=1)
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
    summary = result.stdout.str().partition("passed, but no client met these faults")[2]
    assert re.findall(r"::(\S+): full_memory\(\): not met", summary) == ["test_only_reads"]
    assert re.findall(r"::(\S+): .* has no HEXPIRE", summary) == ["test_newer[0]"]
    result.stdout.fnmatch_lines(["*= redislab: newer commands =*"])


def test_a_quiet_run_has_no_sections(run):
    result = run("def test_it(lab_client): assert lab_client.ping()", f"{SINGLE} -rA")
    result.assert_outcomes(passed=1)
    result.stdout.no_re_match_line(r"[-=]+ redislab")


@pytest.mark.parametrize("call", ["find_race({})", "asyncio.run(find_race_async({}))"])
def test_a_search_fails_or_warns_unless_it_is_told_not_to(run, deployments, monkeypatch, call):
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
    tests = [
        f"def test_{name}(find_race, find_race_async): assert {call.format(words)}.orders_tried"
        for name, words in cases.items()
    ]
    result = run("\n".join(["import asyncio", *tests]), "-W always --tb=short")
    result.assert_outcomes(passed=4, failed=1, warnings=2)
    result.stdout.fnmatch_lines(["FAILED *::test_fails - AssertionError*"])
    result.stdout.no_fnmatch_line("*race_fixtures.py*")
    found = re.findall(r"::test_(\w+)\n.*: (\w+)SearchWarning", result.stdout.str())
    assert found == [("incomplete", "Incomplete"), ("inconclusive", "Inconclusive")]
