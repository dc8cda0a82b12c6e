"""The log lines on the page of errors are the real programs', and each leads to more help."""

import ast
import contextlib
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import redis

from tests.book.content.error_page import (
    LOG_LINES,
    LOG_SECTIONS,
    SECTIONS,
    SETUP_LINES,
    STALE_REPLICA,
    pasted_log_lines,
    pattern_of,
    wrong_first_results,
)
from tests.conventions.source_files import ROOT
from tests.procedures.troubleshooting import new_host
from tests.versions.advice import on_every_server
from tests.waiting import until

# What our Sentinel logs without giving up or postponing a failover. Any other line needs an entry.
ROUTINE_EVENTS = """
    +config-update-from +convert-to-slave +elected-leader +failover-end
    +failover-state-reconf-slaves +failover-state-select-slave +failover-state-send-slaveof-noone
    +failover-state-wait-promotion +fix-slave-config +monitor -monitor +new-epoch +odown -odown
    +promoted-slave +reboot +reset-master +role-change -role-change +script-child -script-child
    -script-error -script-timeout +sdown -sdown +selected-slave +sentinel +sentinel-address-switch
    +sentinel-address-update +sentinel-invalid-addr +set +slave +slave-reconf-done
    +slave-reconf-inprog +slave-reconf-sent +switch-master +try-failover +vote-for-leader
    -cmd-link-reconnection -pubsub-link-reconnection
"""
ROUTINE_TEXTS = {
    "Executing user requested FAILOVER of '<>'",
    "Failure simulation: this Sentinel will crash after <>",
    "Not voting for <> in epoch <>: that makes no sense",
    "Sentinel CRASH because of SENTINEL simulate-failure",
    "Sentinel ID is <>",
    "Sentinel new configuration saved on disk",
    "There are no programs here: <> is not run.",
    "<> voted for <> <>",
}


def logged_by_our_sentinel():
    """Return the names of the events in its source, and its other lines, with <> for a value."""
    events, texts = set(), set()
    for path in (ROOT / "redislab/sentinel").rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            match node:
                case ast.Constant(str(text)) if re.fullmatch(r"[+-][a-z][a-z-]+", text):
                    events.add(text)
                case ast.Call(ast.Attribute(attr="warning" | "notice"), [ast.Constant(text)]):
                    texts.add(text)
                case ast.Call(ast.Attribute(attr="warning" | "notice"), [ast.JoinedStr(parts)]):
                    texts.add(
                        "".join(p.value if isinstance(p, ast.Constant) else "<>" for p in parts)
                    )
    return events, texts


def test_every_line_with_which_our_sentinel_gives_up_or_waits_has_a_section():
    events, texts = logged_by_our_sentinel()
    assert events - {line.split()[0] for line in LOG_LINES} == set(ROUTINE_EVENTS.split())
    patterns = [pattern_of(line) for line in LOG_LINES | SETUP_LINES]
    explained = {text for text in texts if any(re.search(each, text) for each in patterns)}
    assert texts - explained == ROUTINE_TEXTS


def test_every_log_section_links_to_more_help():
    assert LOG_SECTIONS
    assert not set(LOG_SECTIONS) & set(SECTIONS)
    for title, (_, text) in LOG_SECTIONS.items():
        assert re.search(r"\]\((runbooks-\w+\.md|what-can-go-wrong\.md#\w)", text), title


@pytest.mark.node
def test_every_pasted_line_finds_its_section():
    """This needs no website. `tests/website/test_search.py` repeats it on the search page."""
    expected = pasted_log_lines(LOG_LINES) | {
        "-failover-abort-not-elected": "No Sentinel is elected",
        "-failover-abort-no-good-slave": "No replica can be promoted",
        "-failover-abort-slave-timeout": "The promotion times out",
        "+failover-end-for-timeout": "A replica doesn't follow the new master",
        "-slave-reconf-sent-timeout": "A replica doesn't follow the new master",
        "Next failover delay": "The next failover is delayed",
        "812:X 03 Jan 2027 01:31:19.042 # Next failover delay: I will not start a failover before "
        "Sun Jan  3 01:37:19 2027": "The next failover is delayed",
        "overcoming of output buffer limits": "Output buffer limits",
        "1:S 03 Jan 2027 01:31:19.042 # Error condition on socket for SYNC: Connection refused": (
            "A replica can't connect"
        ),
    }
    assert wrong_first_results(expected) == {}


def provoke_failed_starts(host):
    for name, content, *settings in [
        ("nodes.conf", "damaged\n", "cluster-enabled yes", "tls-cluster yes"),
        ("dump.rdb", "REDIS0099"),
        ("appendonly.aof", "damaged\n", "appendonly yes"),
        ("host.crt", "damaged\n", "tls-cert-file host.crt"),
        ("host.key", "damaged\n", "tls-key-file host.key"),
    ]:
        node = host.server()
        node.stop()
        node.configure(*settings)
        (node.data / name).write_text(content)
        assert subprocess.run(["redis-server", str(node.config)], check=False).returncode


def provoke_failed_logins(host):
    master = host.server()
    subprocess.run(["redis-cli", "-p", str(master.port), "PING"], check=False)  # without TLS
    host.replica(master, "masterauth wrong")
    host.replica(master, 'masterauth ""')
    host.replica(master, f"tls-ca-cert-file {host.folder}/etc/redis/stranger.crt")
    expired = host.server(host.expired_certificate())
    until(lambda: "PONG" not in host.run(f"cli {expired} PING", status=None))


def provoke_failed_failovers(host):
    master = host.server()
    alone, outvoted = host.sentinel(master), host.sentinel(master)
    until(lambda: "+sentinel " in outvoted.log.read_text(), outvoted.last_lines)
    alone.stop()
    master.stop()
    alone = host.sentinel(master)
    for sentinel in (alone, outvoted):
        sentinel.call("SENTINEL SET mymaster down-after-milliseconds 100 failover-timeout 500")
    alone.wait_for_log("No replica can be promoted")
    alone.call("SENTINEL DEBUG tilt-trigger 1")
    alone.wait_for_log("Sentinel is in TILT mode")
    alone.call("SENTINEL DEBUG tilt-trigger 600000")


def provoke_stuck_replicas(host, setting):
    """Fail to promote a replica without CONFIG, follow the advice, and give up on the others."""
    master = host.server()
    replicas = [host.replica(master, "rename-command CONFIG hidden")]
    replicas += [
        host.replica(master, 'rename-command CONFIG ""', "replica-priority 0") for _ in range(2)
    ]
    for replica in replicas:
        replica.wait_for_field("master_link_status", "up")
    sentinel = host.sentinel(master)

    def fail_over_until(event):
        def is_logged():
            if event in sentinel.log.read_text():
                return True
            with contextlib.suppress(redis.ResponseError):  # in progress, or no INFO yet
                sentinel.call("SENTINEL FAILOVER mymaster")
            return False

        until(is_logged, sentinel.last_lines)

    sentinel.call("SENTINEL DEBUG slave-reconf-timeout 1")
    sentinel.call("SENTINEL SET mymaster failover-timeout 500")
    fail_over_until("-failover-abort-slave-timeout")
    assert replicas[0].field("role") == "slave"
    until(lambda: "in_progress" not in str(sentinel.call("SENTINEL MASTER mymaster")))
    sentinel.call("SENTINEL SET mymaster rename-command CONFIG hidden failover-timeout 600000")
    fail_over_until("+slave-reconf-sent ")
    assert replicas[0].field("role") == "master"
    sentinel.call(f"SENTINEL SET mymaster {setting}")


@on_every_server()
def test_every_log_line_is_logged_or_is_a_format_string_of_the_real_program(advice_server):
    """`tests/procedures/test_troubleshooting.py` causes most of the lines that cost more."""
    program = Path(shutil.which("redis-server")).read_bytes().decode("latin-1")
    formats = "\n".join(re.findall(r"[ -~]{20,}", program))
    must_be_logged = [line for line in LOG_LINES if not re.search(pattern_of(line), formats)]
    must_be_logged.remove(*LOG_SECTIONS[STALE_REPLICA][0])  # test_error_page_causes.py logs it
    cheap = ("A damaged AOF", "A damaged nodes.conf", "An unknown RDB version")
    must_be_logged += [line for title in cheap for line in LOG_SECTIONS[title][0]]
    must_be_logged += LOG_SECTIONS["A certificate is rejected"][0]
    with new_host() as host:

        def missing():
            logs = "".join(path.read_text() for path in host.folder.rglob("*.log"))
            return [line for line in must_be_logged if not re.search(pattern_of(line), logs)]

        assert missing() == must_be_logged, "a pattern matches an empty log"
        provoke_failed_starts(host)
        provoke_failed_logins(host)
        provoke_failed_failovers(host)
        # Sentinel notices one replica's timeout only while it has room for another sync.
        provoke_stuck_replicas(host, "parallel-syncs 3")
        provoke_stuck_replicas(host, "failover-timeout 1")
        until(lambda: not missing(), lambda: "\n".join(missing()))
