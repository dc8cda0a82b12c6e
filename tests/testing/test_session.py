"""Which lab a test gets, with which arguments, and when the run's deployment is reset."""

import os

import pytest

from redislab.testing.options import lab_arguments
from redislab.testing.session import deployment_of

SINGLE = "--redislab-topology=single"


def test_the_deployment_is_reset_only_if_a_test_may_have_changed_it(run, deployments):
    result = run("""
        import pytest

        @pytest.fixture
        def shared(_redislab_deployment):
            return _redislab_deployment

        def test_first(shared):
            assert len(shared.calls) == 1

        def test_after_an_idle_test(shared):
            assert len(shared.calls) == 1
            shared.lab.client().ping()

        def test_after_traffic(shared):
            assert len(shared.calls) == 2

        def test_after_a_reset_and_an_idle_test(shared, redis_lab):
            assert len(shared.calls) == 2
            assert redis_lab is shared.lab

        def test_after_the_lab_was_handed_out(shared):
            assert len(shared.calls) == 3
            shared.is_calm = False

        def test_after_a_stall(shared):
            assert len(shared.calls) == 4
            shared.lab.close()

        def test_after_it_was_closed(shared):
            assert len(shared.calls) == 5

        @pytest.mark.redislab(replicas=2)
        def test_with_other_arguments(shared):
            assert shared.calls[5:] == [{"topology": "sentinel", "seed": 0, "replicas": 2}]

        @pytest.mark.redislab(replicas=2)
        def test_with_the_same_arguments(shared):
            assert len(shared.calls) == 6
    """)
    result.assert_outcomes(passed=9)
    [deployment] = deployments
    assert deployment.lab.closed


def test_a_reset_that_failed_is_repeated(run, deployments):
    result = run("""
        import pytest

        @pytest.fixture(scope="module")
        def shared(_redislab_deployment):
            return _redislab_deployment

        def test_first(shared):
            shared.reset = lambda **arguments: shared.calls.append(arguments) or 1 / 0

        @pytest.mark.redislab(replicas=2)
        def test_fails_halfway(shared):
            pass

        def test_does_not_get_the_broken_lab(shared):
            pass
    """)
    result.assert_outcomes(passed=1, errors=2)
    assert len(deployments[0].calls) == 3


def test_options_reach_the_labs_that_take_them(run, deployments, project):
    source = """
        import pytest

        @pytest.mark.redislab(topology="single", config={"hz": 5}, program="bin/other")
        def test_it(redis_url):
            pass
    """
    options = "server=./mine sentinels=3 tls config=hz=20 config=maxclients=9 seed=4"
    result = run(source, " ".join(f"--redislab-{each}" for each in options.split()))
    result.assert_outcomes(passed=1)
    start, reset = deployments[0].calls
    assert start == {
        "world": "redis",
        "tls": True,
        "topology": "sentinel",
        "sentinels": 3,
        "seed": 4,
        "config": {"hz": "20", "maxclients": "9"},
        "program": str(project.path / "mine"),
    }
    assert reset == {
        "topology": "single",
        "seed": 4,
        "config": {"hz": 5, "maxclients": "9"},
        "program": str(project.path / "bin/other"),
    }


@pytest.mark.parametrize(
    ("options", "variable", "program"),
    [
        ("", "", "bin/mine"),
        ("--redislab-server bin/mine", "", "tests/bin/mine"),
        ("", "--redislab-server=bin/mine", "tests/bin/mine"),
        ("--redislab-server=./mine", "", "tests/mine"),
    ],
)
def test_a_path_starts_at_the_ini_file_or_where_it_was_typed(
    project, deployments, monkeypatch, options, variable, program
):
    project.makeini("[pytest]\naddopts = -p redislab.testing --redislab-server=bin/mine")
    project.makeconftest("import os; os.chdir('/')")
    monkeypatch.chdir(project.mkdir("tests"))
    monkeypatch.setenv("PYTEST_ADDOPTS", variable)
    config = project.parseconfigure(*options.split())
    deployment_of(config)
    assert deployments[0].calls[0]["program"] == str(project.path / program)


def test_a_markers_path_starts_at_the_ini_file_wherever_pytest_starts(project, monkeypatch):
    project.makeini("[pytest]\naddopts = -p redislab.testing --redislab-world=redis")
    project.makefile("", **{"bin/mine": "", "tests/bin/mine": ""})
    monkeypatch.chdir(project.path / "tests")
    project.makepyfile(**{"tests/test_it": "def test_it(): pass"})
    (item,), _ = project.inline_genitems()
    item.add_marker(pytest.mark.redislab(program="bin/mine"))
    assert lab_arguments(item) == {"program": str(project.path / "bin/mine")}


def test_variables_are_set_before_a_conftest_loads_and_only_for_the_run(run, project, deployments):
    project.makeconftest("""
        import os

        assert (os.environ["MY_URL"], os.environ["MY_PORT"]) == ("redis://127.0.0.1:7000", "7000")
    """)
    source = """
        import pytest

        def test_any_test_gets_the_deployment(redis_lab, _redislab_deployment):
            assert redis_lab is _redislab_deployment.lab

        @pytest.mark.redislab(password="x")
        def test_a_password_would_change_the_variable():
            pass
    """
    result = run(source, "--redislab-env=MY_URL --redislab-env=MY_PORT=PORT")
    result.assert_outcomes(passed=1, errors=1)
    assert deployments[0].calls[0]["world"] == "live"
    assert "MY_URL" not in os.environ


def test_a_deployment_that_cannot_start_is_a_usage_error(run, deployments):
    result = run("", "--redislab-env=MY_URL --redislab-replicas=-1")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["ERROR: too few replicas"])


def test_a_test_may_set_a_password_only_without_the_url(run, deployments):
    result = run("""
        import pytest

        pytestmark = pytest.mark.redislab(password="x")

        def test_url(redislab_url):
            pass

        def test_addresses(redis_addresses):
            assert redis_addresses.port == 7000
    """)
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines(["ERROR *::test_url - TypeError: the URL stays the same*"])
    assert deployments[0].calls[-1]["password"] == "x"


def test_faults_end_before_fixtures_clean_up_and_simulations_take_turns_with_the_url(
    run, deployments
):
    source = """
        import pytest

        @pytest.fixture
        def clean_up(redis_faults):
            yield
            assert not redis_faults.active

        def test_simulated(redis_lab):
            assert len(redis_lab.nodes) == 1

        def test_with_the_url(redis_url, clean_up, freeze, lab_client):
            assert not freeze().was_met

        @pytest.mark.redislab(topology="sentinel")
        def test_a_simulated_sentinel_waits_one_second(redis_lab):
            settings = redis_lab.client("sentinel-1").sentinel_master("mymaster")
            assert settings["down-after-milliseconds"] == 1000
    """
    run(source, SINGLE).assert_outcomes(passed=3)


def test_only_faults_at_the_url_need_the_deployment(run, deployments):
    source = """
        def test_simulated(freeze, request):
            assert "_redislab_deployment" not in request.fixturenames

        def test_at_the_url(lose_reply, redis_lab, request):
            assert "_redislab_deployment" in request.fixturenames
    """
    run(source, f"{SINGLE} -Wignore::redislab.testing.NoEvidenceWarning").assert_outcomes(passed=2)


@pytest.mark.end_to_end
def test_a_replica_ends_an_outage_only_if_the_marker_sets_the_timeout(run):
    result = run("""
        import time

        import pytest, redis

        def test_a_slow_application(lab_client, crash):
            with crash(), pytest.raises(redis.ConnectionError):
                time.sleep(8)
                lab_client.get("k")

        @pytest.mark.redislab(down_after_ms=1000)
        def test_with_the_timer(lab_client, crash):
            lab_client.set("k", 1)
            with crash():
                time.sleep(8)
                assert lab_client.set("k", 2)
    """)
    result.assert_outcomes(passed=2)
