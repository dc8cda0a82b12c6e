"""The book's server finds a free port, stops cleanly, and reports a missing website."""

import signal
import socket
import subprocess
import sys
import urllib.error
import urllib.request

import pytest

from tests.book.conftest import ROOT


@pytest.fixture
def served(tmp_path):
    """Start the book's server on a port that is taken; return its process and its first lines."""
    (tmp_path / "index.html").write_text("<h1>hello</h1>", encoding="utf-8")
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        command = [sys.executable, "-m", "book.tools.serve", "--folder", str(tmp_path)]
        command += ["--port", str(taken.getsockname()[1])]
        process = subprocess.Popen(
            command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )
        lines = []
        while not any("Ctrl-C" in line for line in lines):
            line = process.stdout.readline()
            assert line, process.stderr.read()
            lines.append(line)
        yield process, lines
        process.kill()
        process.communicate()


def test_server_falls_back_to_a_free_port_and_stops_on_ctrl_c(served):
    process, lines = served
    assert "is taken; using a free one." in lines[0]
    address = next(line for line in lines if "http://" in line).split()[-1]
    with urllib.request.urlopen(address, timeout=10) as response:
        assert b"hello" in response.read()
    with pytest.raises(urllib.error.HTTPError, match="404") as missing:
        urllib.request.urlopen(f"{address}no-such-page.html", timeout=10)
    missing.value.close()
    process.send_signal(signal.SIGINT)
    out, err = process.communicate(timeout=10)
    assert (process.returncode, out.strip(), err.strip()) == (
        0,
        "Stopped.",
        "/no-such-page.html: 404",
    )


def test_server_reports_a_missing_website(tmp_path):
    command = [sys.executable, "-m", "book.tools.serve", "--folder", str(tmp_path / "nothing")]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert done.stderr.strip().endswith("Build it: make site")
