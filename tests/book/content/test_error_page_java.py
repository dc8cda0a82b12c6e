"""The errors page quotes Lettuce, Jedis and Redisson, and their stack traces find its entries."""

import contextlib
import re
import shutil
import socket
import subprocess
import zipfile

import pytest

from benchmarks.clients import programs
from redislab.worlds.real.ports import free_port
from tests.book.content.error_page import (
    MESSAGES,
    NO_SERVICE,
    PLACEHOLDER,
    SECTIONS,
    SETUP_SECTIONS,
    pattern_of,
    run_search,
    wrong_first_results,
)
from tests.book.content.test_error_page import send
from tests.book.content.test_error_page_causes import cluster_node, sentinel
from tests.conventions.source_files import ROOT
from tests.examples.packages import SPRING_LIBRARIES
from tests.examples.test_clients import require
from tests.servers import HOST, real_server

pytestmark = pytest.mark.integration

JARS = programs.BUILT / "java/target/dependency"
GIVES_UP, GAPS = "The client gives up on the cluster", "The slot map has gaps"
NO_MASTER, NO_SETTING = "No master found", "A client setting is missing"
# The arguments of ClientMistakes.java, and the sections that their stack traces find first.
MISTAKES = {
    "lettuce-sentinel {sentinel} misspelled": [NO_MASTER],
    "jedis-sentinel {sentinel} misspelled": [NO_MASTER],
    "redisson-sentinel {sentinel} misspelled": [NO_MASTER],
    "lettuce-sentinel {closed} m": [NO_MASTER],
    "jedis-sentinel {closed} m": [NO_MASTER],
    "redisson-sentinel {closed} m": [NO_MASTER],
    "lettuce-sentinel {sentinel}": [NO_SETTING],
    "lettuce-replicas {sentinel}": [NO_SETTING],
    "jedis-sentinel {sentinel}": [NO_SETTING],
    "redisson-sentinel {sentinel}": [NO_SETTING],
    "redisson-no-scheme {half}": [NO_SETTING],
    "lettuce-sentinel {plain} m": ["Not started as a Sentinel"],
    "redisson-sentinel {plain} m": ["Not started as a Sentinel"],
    "redisson-sentinel {sentinel} m": ["Too few Sentinels"],
    "lettuce-replicas {sentinel} m": ["No replica to read from"],
    "lettuce-cluster {plain}": ["The wrong kind of client"],
    "jedis-cluster {plain}": ["The wrong kind of client"],
    "redisson-cluster {plain}": ["The wrong kind of client"],
    "lettuce-cluster {closed}": [GIVES_UP],
    "jedis-cluster {closed}": [GIVES_UP],
    "redisson-cluster {closed}": [GIVES_UP],
    "lettuce-cluster {half}": [GAPS],
    "jedis-cluster {half}": [GIVES_UP, GAPS],
    "jedis-cluster {empty}": [GIVES_UP, GAPS],
    "redisson-cluster {half}": [GAPS],
    "lettuce-unknown-node {half}": ["Lettuce doesn't know a node"],
    "redisson-full-pool {plain}": ["The pool is exhausted"],
}
# The beginnings of the messages that those mistakes don't cause.
ONLY_IN_JARS = (
    "At least one ",
    "Cannot determine a partition to read",
    "Cannot determine topology",
    "Cannot obtain master",
    "Master is currently unknown",
    "Node for slot",
    "URI must contain",
    "Unable to connect to Redis sentinel",
)


@pytest.mark.redis
@pytest.mark.node
def test_the_stack_trace_of_a_first_mistake_finds_its_section(tmp_path):
    require(["Lettuce"])
    with contextlib.ExitStack() as stack:
        plain = stack.enter_context(real_server())
        half, wire, _ = cluster_node(
            stack, "--cluster-announce-ip", HOST, "--cluster-require-full-coverage", "no"
        )
        assert not send(wire, "CLUSTER ADDSLOTSRANGE 0 9999")
        ports = {
            "plain": plain.port,
            "sentinel": sentinel(stack, plain, tmp_path)[0].port,
            "half": half.port,
            "empty": cluster_node(stack)[0].port,
            "closed": free_port(),
        }
        program = ROOT / "tests/examples/mistakes/ClientMistakes.java"
        java = ["java", *programs.JVM_OPTIONS, "-cp", JARS / "*", program]
        output = subprocess.check_output(
            [*java, *(mistake.format(**ports) for mistake in MISTAKES)], text=True
        )
    traces = [" ".join(each.split()) for each in output.split("\f")[:-1]]  # as a field takes them
    found = run_search("redislabFindErrors(sections, query).map((each) => each.title)", traces)
    assert {
        mistake: found[trace][: len(titles)]
        for (mistake, titles), trace in zip(MISTAKES.items(), traces, strict=True)
    } == MISTAKES

    only_java = [GAPS, NO_SETTING, "Too few Sentinels", "No replica to read from"]
    messages = [each for title in only_java for each in SECTIONS[title][0]]
    unseen = [each for each in messages if not re.search(pattern_of(each), output)]
    assert [each for each in unseen if not each.startswith(ONLY_IN_JARS)] == []


@pytest.mark.node
@pytest.mark.timeout(600)
def test_the_slips_of_a_spring_boot_ending_find_their_section(tmp_path, monkeypatch):
    SPRING_LIBRARIES.require()
    monkeypatch.setenv("JDK_JAVA_OPTIONS", " ".join(programs.JVM_OPTIONS))
    example, built = ROOT / "examples/spring-boot", shutil.ignore_patterns("target")
    service = shutil.copytree(example, tmp_path / "spring-boot", ignore=built)
    mvn = ["mvn", "--batch-mode", "spring-boot:run"]
    with socket.create_server((HOST, 0)) as taken:
        options = f"--server.address={HOST} --server.port={taken.getsockname()[1]}"
        options += f" --spring.data.redis.port={free_port()}"
        slips = [
            (tmp_path, [*mvn, "--offline"]),
            (service, [*mvn, f"-Dspring-boot.run.arguments={options}"]),
            (tmp_path, ["curl", "-sS", "-X", "POST", f"localhost:{free_port()}/apple/views"]),
        ]
        for line, (folder, command) in zip(SETUP_SECTIONS[NO_SERVICE][0], slips, strict=True):
            done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
            pasted = " ".join((done.stdout + done.stderr).split())
            assert re.search(pattern_of(line), pasted), pasted
            assert wrong_first_results({pasted: NO_SERVICE}) == {}


def test_the_other_messages_are_in_the_libraries():
    require(["Lettuce"])
    classes = []
    for name in ("lettuce-core", "jedis", "redisson"):
        (path,) = JARS.glob(f"{name}-*.jar")
        with zipfile.ZipFile(path) as jar:
            classes += map(jar.read, jar.namelist())
    for start in ONLY_IN_JARS:
        messages = [each for each in MESSAGES if each.startswith(start)]
        assert messages, start
        for message in messages:
            parts = [part.encode() for part in PLACEHOLDER.split(message)[::2]]
            assert any(all(part in each for part in parts) for each in classes), message
