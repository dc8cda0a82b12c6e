"""The Spring Boot example passes with each command of its README, also on older versions.

`spring/LettuceClaimsTest.java` joins its tests, and checks the book's other statements.
"""

import re
import shlex
import shutil
import sysconfig
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from benchmarks.clients.programs import JVM_OPTIONS
from tests.conventions.source_files import ROOT
from tests.examples.packages import SPRING_LIBRARIES
from tests.examples.running import run

EXAMPLE = ROOT / "examples" / "spring-boot"
README = (EXAMPLE / "README.md").read_text(encoding="utf-8")
COMMANDS = {
    topology: shlex.split(command)
    for command, topology in re.findall(r"(?m)^\$ (redislab up (\w+) .*mvn test)", README)
}
EXTRA = Path(__file__).with_name("spring")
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
TEST_COUNTS = {"sentinel": 16, "cluster": 5, "replication": 3, "ring": 3}
LOCK_TESTS = 4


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
    (folder / "src/test" / PACKAGE / "LockTest.java").unlink()
    if version.startswith("2."):
        shutil.copy(EXTRA / "RedisConfig.java", folder / "src/main" / PACKAGE)
    parent = (r"<version>[\d.]+</version>(?=\s*<relativePath)", f"<version>{version}</version>")
    redisson = (r"(?s)<dependency>\s*<groupId>org.redisson.*?</dependency>", "")
    for path in filter(Path.is_file, folder.rglob("*")):
        text = path.read_text(encoding="utf-8")
        for pattern, replacement in (parent, redisson, *OLDER_VERSIONS[version]):
            text = re.sub(pattern, replacement, text)
        path.write_text(text, encoding="utf-8")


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
    guide = (ROOT / "book" / "appendix-spring-boot.md").read_text(encoding="utf-8")
    [current] = re.findall(r"([\d.]+)</version>\s*<relativePath", (EXAMPLE / "pom.xml").read_text())
    assert f"| | {' | '.join([current, *OLDER_VERSIONS])} |" in guide


@pytest.mark.integration
@pytest.mark.timeout(RUN_SECONDS_MAX)
@pytest.mark.parametrize(("topology", "world", "version"), list(cases()))
def test_the_bugs_show_and_the_fixes_hold(topology, world, version, tmp_path, monkeypatch):
    SPRING_LIBRARIES.require()
    monkeypatch.setenv("JDK_JAVA_OPTIONS", " ".join(JVM_OPTIONS))
    folder = shutil.copytree(EXAMPLE, tmp_path / "shop", ignore=shutil.ignore_patterns("target"))
    shutil.copy(EXTRA / "LettuceClaimsTest.java", folder / "src/test" / PACKAGE)
    if version:
        downgrade(folder, version)
    command = [*COMMANDS[topology], "--batch-mode", "--no-transfer-progress"]
    command[3:3] = ["--strict", f"--world={world}"]
    exit_code, output = run(command, folder, sysconfig.get_path("scripts"), RUN_SECONDS_MAX)
    assert exit_code == 0, output[-8000:]
    left_out = LOCK_TESTS if version and topology == "sentinel" else 0
    assert len(passed_tests(folder)) == TEST_COUNTS[topology] - left_out, passed_tests(folder)
    bugs = re.findall(rf"(?m)^\| `{topology}` \|.*\| (With the defaults.*) \|$", README)
    assert sorted(re.findall(r"(?m)^With the defaults.*", output)) == sorted(bugs)
