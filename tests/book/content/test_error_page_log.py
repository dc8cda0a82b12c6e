"""The log lines on the page of errors are the real programs', and each leads to a runbook."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.book.content.error_page import (
    LOG_LINES,
    LOG_SECTIONS,
    SECTIONS,
    STALE_REPLICA,
    pasted_log_lines,
    pattern_of,
    wrong_first_results,
)
from tests.procedures.troubleshooting import new_host
from tests.versions.advice import on_every_server
from tests.waiting import until


def test_every_log_section_links_to_a_runbook():
    assert LOG_SECTIONS
    assert not set(LOG_SECTIONS) & set(SECTIONS)
    for title, (_, text) in LOG_SECTIONS.items():
        assert re.search(r"\]\(runbooks(-\w+\.md|\.md#\w)", text), title


@pytest.mark.node
def test_every_pasted_line_finds_its_section():
    """This needs no website. `tests/website/test_search.py` repeats it on the search page."""
    expected = pasted_log_lines(LOG_LINES) | {
        "-failover-abort-not-elected": "No Sentinel is elected",
        "-failover-abort-no-good-slave": "No replica can be promoted",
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
        until(lambda: not missing(), lambda: "\n".join(missing()))
