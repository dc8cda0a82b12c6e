"""Run an example's command as a reader would."""

import os
import signal
import subprocess
from contextlib import suppress

from tests.waiting import TIMEOUT_SCALE

RUN_SECONDS_MAX = 90


def run(command, folder, programs, seconds=RUN_SECONDS_MAX):
    """Return a command's exit code and output, and leave none of its processes behind."""
    variables = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("PYTEST_", "PYTHONPATH", "CELERY_", "DJANGO_"))
    }
    variables["PATH"] = os.pathsep.join([str(programs), *os.get_exec_path()])
    log = folder / "output.txt"
    with log.open("wb") as file:
        process = subprocess.Popen(
            command, cwd=folder, env=variables, stdout=file, stderr=file, start_new_session=True
        )
    try:
        with suppress(subprocess.TimeoutExpired):
            process.wait(seconds * TIMEOUT_SCALE)
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
    return process.wait(), log.read_text(encoding="utf-8")
