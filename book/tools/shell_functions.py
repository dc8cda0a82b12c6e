"""Join `book/redis-functions/*.sh` into the one file that operators download, or check that file.

    python -m book.tools.shell_functions [--check]

The joined file is committed, so that links to it also work in the repository.
"""

import argparse
import hashlib
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from redislab import __version__

SOURCES = Path(__file__).parents[1] / "redis-functions"
DOWNLOAD = SOURCES.with_suffix(".sh")
LINES_MAX = 400

_HEADER = """\
# shellcheck shell=bash
# redislab's Bash functions, which check a deployment and back it up. They only read.
# Install this file as /etc/redis-functions.sh, and load it with `source`, which changes nothing.
# It is generated from book/redis-functions/ by `python -m book.tools.shell_functions`.

export REDIS_FUNCTIONS_VERSION={version}

"""


def source_code() -> str:
    """Return the source of all functions."""
    return "\n".join(path.read_text(encoding="utf-8") for path in sorted(SOURCES.glob("*.sh")))


def joined() -> str:
    """Return the download. Its version is the book's, with a hash of the functions."""
    code = source_code()
    digest = hashlib.sha256(code.encode()).hexdigest()[:8]
    return _HEADER.format(version=f"{__version__}+{digest}") + code


def problems() -> Iterator[str]:
    """Yield what is wrong with the sources or the download; shellcheck runs if it is installed."""
    for path in sorted(SOURCES.glob("*.sh")):
        if (lines := path.read_text(encoding="utf-8").count("\n")) > LINES_MAX:
            yield f"{path} has {lines} lines, and may have {LINES_MAX}. Split it by topic."
    code = joined()
    if DOWNLOAD.read_text(encoding="utf-8") != code:
        yield f"{DOWNLOAD} is out of date. Run: python -m book.tools.shell_functions"
    if program := shutil.which("shellcheck"):
        done = subprocess.run(
            [program, "-"], input=code, capture_output=True, encoding="utf-8", check=False
        )
        if done.returncode:
            yield f"shellcheck, with line numbers of the download:\n{done.stdout}{done.stderr}"


def main() -> None:
    """Write the download, or with `--check` exit with the problems."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--check", action="store_true", help="change nothing, and list problems")
    if parser.parse_args().check:
        sys.exit("\n".join(problems()) or None)
    DOWNLOAD.write_text(joined(), encoding="utf-8", newline="\n")


if __name__ == "__main__":
    main()
