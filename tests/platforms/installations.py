"""Find the installations in "How to Run This Book", and type their commands into a shell."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from tests.conventions.source_files import ROOT

PAGE = ROOT / "book" / "how-to-run.md"
# What a section must have to count as an installation. Binder's commands are in its folder.
INSTALLS = re.compile(r"make (book|lab)|book\.tools\.install|env create|pip install")
BINDER_FOLDER = "`.binder`"
PLACEHOLDER = "example.org"


def installations(page):
    """Return the commands of each section that installs the book, by its heading."""
    found = {}
    for section in re.split(r"(?m)^#{2,} ", page)[1:]:
        blocks = "".join(re.findall(r"(?ms)^```.*?^```", section))
        commands = re.findall(r"(?m)^(?:\$ |(?=%))(.+)", blocks)
        installs = INSTALLS.search("\n".join(commands)) or BINDER_FOLDER in section
        if installs and PLACEHOLDER not in blocks:
            found[section.partition("\n")[0]] = commands
    return found


class Shell:
    """A reader's shell in a copy of the project. It keeps its variables between commands."""

    def __init__(self, folder):
        self.folder = folder
        self.project = folder / "redislab"
        listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "-z"]
        for name in subprocess.check_output(listing, cwd=ROOT, text=True).split("\0"):
            if (ROOT / name).is_file():
                (self.project / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(ROOT / name, self.project / name, follow_symlinks=False)
        (folder / "home").mkdir()
        # Nothing may come from the tests' own environment, or from the `make` that started them.
        ours = ("PYTEST", "PYTHON", "VIRTUAL_ENV", "MAKE", "REDISLAB", "JUPYTER", "IPYTHON")
        self.environment = {x: y for x, y in os.environ.items() if not x.startswith(ours)}
        path = [x for x in os.get_exec_path() if not Path(x).is_relative_to(sys.prefix)]
        self.environment |= {"HOME": str(folder / "home"), "PATH": os.pathsep.join(path)}

    def run(self, command):
        """Run a command to its end, which must be a success."""
        variables = self.folder / "variables"
        done = subprocess.run(
            ["bash", "-c", f'{command} && env -0 > "$0"', variables],
            cwd=self.project,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, f"{command}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
        self.environment.clear()
        self.environment |= dict(x.split("=", 1) for x in variables.read_text().split("\0") if x)
