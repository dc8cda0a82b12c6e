"""The Spring Boot example passes with each command of its README, also on older versions.

`LettuceClaimsTest.java`, below `spring/`, joins its tests, and checks the book's other statements.

The integration tier runs it with Sentinel and Cluster. The exhaustive tier adds the other
profiles, real Redis, and Spring Boot 2.7 and 3.5.
"""

import os
import re
import shlex
import shutil
import sysconfig
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from benchmarks.clients import trial
from benchmarks.clients.outcome import problems
from benchmarks.clients.programs import JVM_OPTIONS, run_tool
from benchmarks.clients.schedules import DEPLOYMENTS, Schedule, published_schedules
from tests.conventions.source_files import ROOT
from tests.conventions.test_quotes import BLOCK
from tests.examples.packages import SPRING_LIBRARIES
from tests.examples.running import run

EXAMPLE = ROOT / "examples" / "spring-boot"
README = (EXAMPLE / "README.md").read_text(encoding="utf-8")
GUIDE = (ROOT / "book" / "appendix-spring-boot.md").read_text(encoding="utf-8")
COMMANDS = {
    topology: shlex.split(command)
    for command, topology in re.findall(r"(?m)^\$ (redislab up (\w+) .*mvn test)", README)
}
EXTRA = Path(__file__).with_name("spring") / "com/example/shop"
PACKAGE = "java/com/example/shop"
RUN_SECONDS_MAX = 600

# The guide's table of older versions, as (pattern, replacement) for every file.
TO_BOOT_3 = [
    ("starter-webmvc", "starter-web"),
    (r"boot\.data\.redis\.autoconfigure", "boot.autoconfigure.data.redis"),
    (r"(?s)\n  @Bean\n  RedisCacheManagerBuilderCustomizer.*?\n  }\n", ""),
    (r"import .*RedisCacheManagerBuilderCustomizer;\n", ""),
    (r".*MaintNotificationsConfig.*\n", ""),
]
TO_BOOT_2 = [
    *TO_BOOT_3,
    (r"<java\.version>\d+", "<java.version>21"),
    (r"spring\.data\.redis\.", "spring.redis."),
    (r"(?m)^  data:\n((?:    .*\n)+)", lambda found: re.sub(r"(?m)^  ", "", found[1])),
    (r".*uri\.setLibrary.*\n", ""),
    (
        "</dependencies>",
        (
            "<dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId>"
            "<scope>test</scope></dependency></dependencies>"
        ),
    ),
]
OLDER_VERSIONS = {"3.5.16": TO_BOOT_3, "2.7.18": TO_BOOT_2}
# The number of tests that run with each topology. The others are skipped.
TEST_COUNTS = {"sentinel": 18, "cluster": 7, "replication": 3, "ring": 4}
LOCK_TESTS = 4
REAL_CLUSTER_TESTS = 1  # tagged "real", and too slow for CI


def cases():
    for topology in COMMANDS:
        is_in_ci = topology in {"sentinel", "cluster"}
        yield pytest.param(topology, "live", None, marks=[] if is_in_ci else pytest.mark.exhaustive)
        real = [pytest.mark.redis, pytest.mark.exhaustive]
        real += [pytest.mark.nutcracker] * (topology == "ring")
        for version in (None, *OLDER_VERSIONS):
            yield pytest.param(topology, "redis", version, marks=real)


def downgrade(folder, version):
    """Apply the guide's table. Redisson doesn't depend on Spring Boot, so its tests stay behind."""
    for name in ("LockTest.java", "Locks.java"):
        (folder / "src/test" / PACKAGE / name).unlink()
    if version.startswith("2."):
        shutil.copy(EXTRA / "RedisConfig.java", folder / "src/main" / PACKAGE)
    parent = (r"<version>[\d.]+</version>(?=\s*<relativePath)", f"<version>{version}</version>")
    redisson = (r"(?s)<dependency>\s*<groupId>org.redisson.*?</dependency>", "")
    for path in filter(Path.is_file, folder.rglob("*")):
        text = path.read_text(encoding="utf-8")
        for pattern, replacement in (parent, redisson, *OLDER_VERSIONS[version]):
            text = re.sub(pattern, replacement, text)
        path.write_text(text, encoding="utf-8")


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """A copy of the example."""
    SPRING_LIBRARIES.require()
    monkeypatch.setenv("JDK_JAVA_OPTIONS", " ".join(JVM_OPTIONS))
    return shutil.copytree(EXAMPLE, tmp_path / "shop", ignore=shutil.ignore_patterns("target"))


def run_tests(folder, topology, world, *options, expected_exit_code=0):
    command = [*COMMANDS[topology], "--batch-mode", "--no-transfer-progress", *options]
    command[3:3] = [f"--world={world}"]
    exit_code, output = run(command, folder, sysconfig.get_path("scripts"), RUN_SECONDS_MAX)
    assert exit_code == expected_exit_code, output[-8000:]
    return output


def edit(path, old, new):
    text = path.read_text(encoding="utf-8")
    assert old in text
    path.write_text(text.replace(old, new), encoding="utf-8")


def passed_tests(folder):
    reports = (folder / "target" / "surefire-reports").glob("TEST-*.xml")
    tests = [test for report in reports for test in ET.parse(report).iter("testcase")]
    return [test.get("name") for test in tests if test.find("skipped") is None]


def test_the_readme_has_a_command_for_each_profile():
    sources = "".join(path.read_text("utf-8") for path in EXAMPLE.glob("src/main/**/*.java"))
    files = EXAMPLE.glob("src/main/resources/application-*.yml")
    profiles = {path.stem.removeprefix("application-") for path in files}
    profiles |= set(re.findall(r'@Profile\("(\w+)"\)', sources))
    assert set(re.findall(r"(?m)^\$ redislab up .*# (\w+)$", README)) == profiles
    assert COMMANDS.keys() == TEST_COUNTS.keys()
    assert "redislab" not in sources.lower()


def test_the_guide_names_the_versions_that_are_run():
    [current] = re.findall(r"([\d.]+)</version>\s*<relativePath", (EXAMPLE / "pom.xml").read_text())
    assert f"| | {' | '.join([current, *OLDER_VERSIONS])} |" in GUIDE


@pytest.mark.integration
@pytest.mark.timeout(RUN_SECONDS_MAX)
@pytest.mark.parametrize(("topology", "world", "version"), list(cases()))
def test_the_bugs_show_and_the_fixes_hold(topology, world, version, folder):
    shutil.copy(EXTRA / "LettuceClaimsTest.java", folder / "src/test" / PACKAGE)
    if version:
        downgrade(folder, version)
    options = ["-DexcludedGroups=real"] * (world == "live")
    output = run_tests(folder, topology, world, *options)
    left_out = LOCK_TESTS if version and topology == "sentinel" else 0
    left_out += REAL_CLUSTER_TESTS if (topology, world) == ("cluster", "live") else 0
    assert len(passed_tests(folder)) == TEST_COUNTS[topology] - left_out, passed_tests(folder)
    bugs = re.findall(rf"(?m)^\| `{topology}` \|.*\| (With the defaults.*) \|$", README)
    assert sorted(re.findall(r"(?m)^With the defaults.*", output)) == sorted(bugs)


@pytest.mark.integration
@pytest.mark.timeout(RUN_SECONDS_MAX)
def test_the_guides_java_compiles_as_pasted(folder):
    shutil.rmtree(folder / "src")
    snippets = [(path, code) for path, language, code in BLOCK.findall(GUIDE) if language == "java"]
    assert snippets
    named = re.findall(r"Copy\s`(examples/\S+\.java)`", GUIDE, re.IGNORECASE)
    copies = [(path, (ROOT / path).read_text(encoding="utf-8")) for path in named]
    for path, code in [*snippets, *copies]:
        target = folder / (ROOT / path).relative_to(EXAMPLE)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(code, encoding="utf-8")
    assert run_tool(folder, "mvn", "--batch-mode", "--quiet", "-o", "test-compile") == ""
    assert len(list(folder.glob("target/*classes/**/*.class"))) > len(snippets)


@pytest.mark.integration
@pytest.mark.redis
@pytest.mark.exhaustive
@pytest.mark.timeout(RUN_SECONDS_MAX)
def test_the_guides_test_fails_in_a_cluster_without_the_refresh(folder):
    edit(folder / "src/test" / PACKAGE / "FailoverTest.java", '"sentinel"', '"cluster"')
    run_tests(folder, "cluster", "redis", "-Dtest=FailoverTest")
    assert passed_tests(folder) == ["leavesHungMaster"]
    edit(folder / "src/main/resources/application-cluster.yml", "period: 5s", "period:")
    output = run_tests(folder, "cluster", "redis", "-Dtest=FailoverTest", expected_exit_code=1)
    assert "ConditionTimeout" in output


@pytest.mark.integration
@pytest.mark.redis
@pytest.mark.exhaustive
@pytest.mark.timeout(RUN_SECONDS_MAX)
def test_actuator_spring_session_and_redisson_do_what_the_guide_says(folder):
    for starter in ("spring-boot-starter-actuator", "spring-boot-starter-session-data-redis"):
        assert f"`{starter}`" in GUIDE
        names = f"<groupId>org.springframework.boot</groupId><artifactId>{starter}</artifactId>"
        dependency = f"<dependency>{names}</dependency>"
        edit(folder / "pom.xml", "</dependencies>", f"{dependency}</dependencies>")
    shutil.copy(EXTRA / "OtherLibrariesTest.java", folder / "src/test" / PACKAGE)
    run_tests(folder, "sentinel", "redis", "-Dtest=OtherLibrariesTest")
    assert len(passed_tests(folder)) == 4


@pytest.mark.integration
@pytest.mark.redis
@pytest.mark.exhaustive
@pytest.mark.timeout(RUN_SECONDS_MAX)
@pytest.mark.parametrize("deployment", DEPLOYMENTS)
def test_the_service_passes_every_published_schedule(deployment, folder, monkeypatch):
    goals = ("test-compile", "dependency:build-classpath", "-Dmdep.outputFile=target/jars")
    assert run_tool(folder, "mvn", "--batch-mode", "--quiet", *goals) == ""
    target = folder / "target"
    paths = [target / "classes", target / "test-classes", (target / "jars").read_text("utf-8")]
    monkeypatch.setenv("CLASSPATH", os.pathsep.join(map(str, paths)))
    command = "java com.example.shop.Counter"
    schedules = [
        x for x in map(Schedule.parse, published_schedules()) if x.deployment == deployment
    ]
    results = trial.run(schedules, [command], "--world=redis")
    found = {str(x): problems(each[command]) for x, each in zip(schedules, results, strict=True)}
    assert found == {str(each): [] for each in schedules}
