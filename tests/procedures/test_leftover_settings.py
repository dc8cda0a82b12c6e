"""The checks report every setting that a runbook changes temporarily, and no chosen value."""

import re
import shlex

import pytest

from tests.conventions.source_files import ROOT
from tests.procedures.functions import FUNCTIONS
from tests.procedures.troubleshooting import new_host
from tests.servers import HOST
from tests.versions.advice import on_every_server
from tests.waiting import until

LASTING = {
    "a password or certificate": "masterauth auth-pass sentinel-pass tls-cert-file",
    "the purpose of its runbook": "appendonly quorum failover-timeout min-replicas-max-lag",
    "the cure for a slow server": "lazyfree-lazy-user-del lazyfree-lazy-expire save appendfsync",
    "the cure for a failing sync or fork": "client-output-buffer-limit repl-timeout maxmemory",
}
RAISED = "600000"
"""Stands for a value that a page leaves to the reader."""

GUIDE = (ROOT / "book/deploy-on-three-hosts.md").read_text(encoding="utf-8")
_COMMAND = re.compile(
    r"(?:CONFIG SET|SENTINEL SET \S+|save_setting \S+)"
    r"""((?: [a-z][a-z-]+ (?:'[^'\n]*'|"\$[^"\n]*"|[\w$/.<>-]+))+)"""
)


def changes_in(text):
    """Return each setting that a page or script changes, with its value."""
    found = {(name, RAISED) for name in re.findall(r"`([a-z-]+)` with `\w+ CONFIG SET`", text)}
    # A function that passes its arguments on as values counts once for each call.
    for function, line in re.findall(r"(\w+)\(\) \{\n(.*CONFIG SET .* \$1 .*)", text):
        for values in re.findall(rf"{function} (\d+) (\d+)", text):
            text += "\n" + line.replace("$1", values[0]).replace("$2", values[1])
    for arguments in _COMMAND.findall(re.sub(r"(?m)^ *# (?![\w-]+> ).*", "", text)):
        words = shlex.split(arguments)
        found |= set(zip(words[::2], words[1::2], strict=True))
    return found


SOURCES = [*ROOT.glob("book/runbooks*.md"), ROOT / "notebooks/06-choosing/stack/stack-admin.sh"]
TEXT = "\n".join([FUNCTIONS, *(each.read_text("utf-8") for each in SOURCES)])
CHANGES = changes_in(TEXT)
LASTING_NAMES = set(" ".join(LASTING.values()).split())
TEMPORARY = sorted(
    (name, value) for name, value in CHANGES if name not in LASTING_NAMES and value[0] not in "$<"
)


def test_every_changed_setting_is_lasting_or_has_a_value_to_try():
    assert {name for name, _ in CHANGES} == LASTING_NAMES | {name for name, _ in TEMPORARY}


def from_guide(name):
    """Return the guide's line for a setting."""
    return re.search(rf"(?m)^(sentinel )?{name} .*", GUIDE)[0]


@pytest.fixture
def host(advice_server):
    with new_host() as host:
        yield host


def leftovers(output):
    return re.findall(r'(?m)^PROBLEM: (.*); if that is left over, run: (.*)\. See "', output)


def assert_reported(host, node, change, check, **variables):
    """Assert that the check and triage report a change once, and that their command undoes it."""
    name, value = change
    found = [leftovers(host.run(each, status=1, **variables)) for each in (check, "triage")]
    assert found[0] == found[1], change
    assert len(found[0]) == 1, (change, found)
    ((problem, command),) = found[0]
    assert f"{node} has " in problem
    assert problem.endswith(f"{name.removeprefix('replica-')} {value}")
    host.run(command)


def assert_each_reported(host, node, changes, check, **variables):
    for name, value in changes:
        usual = node.client.config_get(name)
        assert usual, f"{name} is no server's setting"
        if value not in usual.values():  # otherwise this is the step that puts it back
            node.client.config_set(name, value)
            assert_reported(host, node, (name, value), check, **variables)
            assert node.client.config_get(name) == usual


@pytest.mark.integration
@on_every_server()
def test_check_sentinel_and_triage_report_each_temporary_setting(host):
    guard = from_guide("min-replicas-to-write")
    master = host.server(guard)
    replica = host.replica(master, guard)
    sentinel = host.sentinel(master)
    nodes = {"SERVERS": f"{master} {replica}", "SENTINELS": sentinel}
    host.run("wait_until check_sentinel", **nodes)

    others = [each for each in TEMPORARY if not each[0].startswith("cluster-")]
    assert_each_reported(host, master, others, "check_sentinel", **nodes)
    host.run("wait_until check_sentinel", **nodes)


@pytest.mark.integration
@on_every_server()
def test_check_cluster_and_triage_report_each_temporary_setting(host):
    settings = ("cluster-enabled yes", "tls-cluster yes", "cluster-node-timeout 60000")
    master, replica = host.server(*settings), host.server(*settings)
    master.call("CLUSTER ADDSLOTSRANGE 0 16383")
    master.call(f"CLUSTER MEET {HOST} {replica.port}")
    until(lambda: "OK" in host.run(f"cli {replica} CLUSTER REPLICATE $(id_of {master})"))
    host.run("wait_until check_cluster", SEED_NODE=master)

    changes = [each for each in TEMPORARY if each[0].startswith(("cluster-", "auto-aof-"))]
    assert_each_reported(host, master, changes, "check_cluster", SEED_NODE=master)
    host.run("wait_until check_cluster", SEED_NODE=master)


@pytest.mark.integration
@on_every_server()
def test_a_chosen_value_is_told_from_a_leftover_on_any_host(host):
    master = host.server("min-replicas-to-write 1")
    first = host.replica(master, "cluster-replica-no-failover yes")
    second = host.replica(master, "auto-aof-rewrite-percentage 0")

    def reported(**variables):
        output = host.run(f"set -eu; leftover_settings {master} {first} {second}", **variables)
        return [problem for problem, _ in leftovers(output)]

    assert reported() == reported(ME="elsewhere") == []

    for node in (master, first, second):
        node.call("CONFIG SET cluster-node-timeout 60000")
    assert len([each for each in reported() if "cluster-node-timeout" in each]) == 3
    for node in (master, first, second):
        node.call("CONFIG REWRITE")
    assert reported() == []
    chosen = {"KEEP_SETTINGS": "auto-aof-rewrite-percentage", "NEVER_PROMOTE": first}
    assert reported(ME="elsewhere", **chosen) == []

    # As after "Lost quorum", where a Sentinel may have saved the value.
    for node, value in ((master, 0), (first, 1), (second, 1)):
        host.run(f"save_setting {node} min-replicas-to-write {value}")
    expected = [f"{master} has min-replicas-to-write 0"]
    assert reported() == reported(ME="elsewhere", **chosen) == expected
    assert reported(KEEP_SETTINGS="min-replicas-to-write") == []
