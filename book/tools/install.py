"""Install the project and some of its extras into this virtual environment, without compiling.

    python -m book.tools.install [EXTRA ...]    # by default: book fast scripts

This runs before anything is installed, and maybe on a Python that is too old, so it uses only the
standard library, and no recent syntax.
"""

import argparse
import platform
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DEFAULT_EXTRAS = ("book", "fast", "scripts")


def main() -> int:
    """Install the extras that the command line names, and return the exit code."""
    parser = argparse.ArgumentParser(
        prog="python -m book.tools.install", description="Install redislab from wheels only."
    )
    parser.add_argument(
        "extras", nargs="*", default=DEFAULT_EXTRAS, metavar="EXTRA", help="default: %(default)s"
    )
    extras = parser.parse_args().extras
    required = (ROOT / ".python-version").read_text(encoding="utf-8").strip()
    if sys.prefix == sys.base_prefix:
        sys.exit("Run this with the Python of a virtual environment, such as .venv/bin/python.")
    if sys.version_info[:2] < tuple(map(int, required.split("."))):
        sys.exit(
            f"redislab needs Python {required} or newer, but {sys.prefix} has"
            f" {platform.python_version()}. Delete that folder, and try again."
        )
    pip = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet", "install"]
    options = ["--constraint", "constraints.txt", "--only-binary", ":all:"]
    return subprocess.call([*pip, *options, "--editable", f".[{','.join(extras)}]"], cwd=ROOT)


if __name__ == "__main__":
    sys.exit(main())
