"""README's examples and the guide's faults work on a machine that has none of our comforts.

The user is not root, and has installed only what README says. Their paths have a space and Chinese.
As on macOS, they have 256 open files, only 127.0.0.1, and no netlink. The cases are in `stranger/`.

This installs the wheel, and needs root on Linux, with `unshare`, `setpriv` and `ip`.
"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.conventions.source_files import ROOT
from tests.prerequisites import skip_or_fail
from tests.waiting import SCALE_ENV_VAR, TIMEOUT_SCALE

pytestmark = pytest.mark.integration

NOBODY = 65534
SYSTEM_PATH = "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"
SETUP = (
    "ip link set lo up && ip address del 127.0.0.1/8 dev lo && ip address add 127.0.0.1/32 dev lo"
    ' && ulimit -S -n 256 && exec "$@"'
)
AS_STRANGER = [
    *("unshare", "--net", "sh", "-c", SETUP, "sh"),
    *("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"),
]


def run(command: list[str | Path], folder: Path, **variables: str) -> tuple[int, str]:
    """Return a command's exit code and output. Its children end with it."""
    with (
        tempfile.TemporaryFile("w+", errors="replace") as output,
        subprocess.Popen(
            command,
            cwd=folder,
            env=variables or None,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            process_group=0,
        ) as process,
    ):
        try:
            process.wait()
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
        output.seek(0)
        return process.returncode, output.read()


@pytest.fixture
def home() -> Iterator[Path]:
    """The stranger's folder. They could not enter pytest's `tmp_path`."""
    if sys.platform != "linux" or os.geteuid() != 0:
        skip_or_fail("only root on Linux can make the stranger's machine", "namespaces")
    with tempfile.TemporaryDirectory(prefix="Jane Doe 张三 ", dir="/tmp") as folder:
        yield Path(folder)


@pytest.fixture
def python(home: Path) -> str:
    """A Python that the stranger can run, which ours isn't if it is under /root."""
    code, output = run(["env", *AS_STRANGER, "true"], home, PATH=SYSTEM_PATH)
    if code:
        skip_or_fail(f"can't make the stranger's machine: {output.strip()}")
    check = "import venv"
    for candidate in (os.path.realpath(sys.executable), f"python{sysconfig.get_python_version()}"):
        if not run([*AS_STRANGER, "env", candidate, "-c", check], home, PATH=SYSTEM_PATH)[0]:
            return candidate
    return skip_or_fail("only root can run this version of Python here")


def install(python: str, venv: Path) -> None:
    """Run README's `pip install`, which builds the wheel, for a new virtual environment."""
    [line] = re.findall(r"`pip (install [^`]+)`", (ROOT / "README.md").read_text(encoding="utf-8"))
    subprocess.run([python, "-m", "venv", "--without-pip", venv], check=True)
    pip = [sys.executable, "-m", "pip", "--python", venv / "bin/python", *shlex.split(line)]
    code, output = run([*pip, "--constraint=constraints.txt", "--no-compile"], ROOT)
    assert code == 0, output
    [packages] = venv.glob("lib/*/site-packages")
    (packages / "no_netlink.pth").write_text("import socket; vars(socket).pop('AF_NETLINK', 0)\n")


@pytest.mark.timeout(300 * TIMEOUT_SCALE)
def test_the_readme_and_the_guide_work_for_a_stranger(home: Path, python: str) -> None:
    install(python, home / "venv")
    project = shutil.copytree(Path(__file__).with_name("stranger"), home / "project")
    guides = ("book/use-the-package.md", "book/test-your-application.md")
    for source in ("README.md", *guides, "tests/waiting.py"):
        shutil.copy(ROOT / source, project)
    (home / "tmp").mkdir()
    subprocess.run(["chown", "-hR", f"{NOBODY}:{NOBODY}", home], check=True)
    variables = {
        "PATH": f"{home}/venv/bin:{SYSTEM_PATH}",
        "HOME": str(home),
        "TMPDIR": str(home / "tmp"),
        "LANG": "C.UTF-8",
        SCALE_ENV_VAR: str(TIMEOUT_SCALE),
    }
    runs = [["readme.py", "guide.py"]]
    if shutil.which("redis-server", path=SYSTEM_PATH):
        runs.append(["guide.py", "--redislab-world=redis"])
    for arguments in runs:
        command = [*AS_STRANGER, "pytest", "-p", "redislab.testing", "-ra", "--tb=short"]
        code, output = run([*command, *arguments], project, **variables)
        print(output)  # noqa: T201 - pytest shows it after a failure
        assert code == 0, f"pytest {shlex.join(arguments)} failed"
