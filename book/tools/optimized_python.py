"""Print the path of a faster build of this Python version, or exit with 1 if there is none.

By default, pyenv and similar tools compile Python without profile-guided optimization. Linux
distributions use it, and their builds run the labs in about three quarters of the time. The
Makefile runs this file as a script, before anything is installed.
"""

import os
import subprocess
import sys
import sysconfig
from pathlib import Path

SYSTEM_FOLDER = Path("/usr/bin")


def optimized_python(folder: Path, search_path: list[str], configure_options: str) -> Path | None:
    """Return the folder's Python of this version, if it is a usable replacement for this one.

    Args:
        folder: Where the distribution installs its programs.
        search_path: The folders on the PATH. A Python that is not on it is never chosen.
        configure_options: The options that this Python was compiled with.
    """
    if "--enable-optimizations" in configure_options or str(folder) not in search_path:
        return None
    python = folder / f"python{sys.version_info.major}.{sys.version_info.minor}"
    try:
        # Debian packages these two modules separately.
        subprocess.run([python, "-c", "import venv, ensurepip"], capture_output=True, check=True)
    except OSError, subprocess.CalledProcessError:
        return None
    return python


def main() -> int:
    """Print the replacement, if any, and return the exit code."""
    options = sysconfig.get_config_var("CONFIG_ARGS") or ""
    python = optimized_python(SYSTEM_FOLDER, os.get_exec_path(), options)
    if python is None:
        return 1
    print(python)
    return 0


if __name__ == "__main__":
    sys.exit(main())
