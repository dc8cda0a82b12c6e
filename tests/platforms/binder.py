"""Ask Binder's builder for the project's Dockerfile, and replay its steps without Docker."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from string import Template

from tests.installs import pip_packages
from tests.prerequisites import needs

REPO2DOCKER = pip_packages("repo2docker", "jupyter-repo2docker==2026.12.0")


def dockerfile(project):
    """Return the steps that `jupyter-repo2docker --no-build` prints, as (instruction, rest)."""
    command = [sys.executable, "-m", "repo2docker", "--no-build"]
    done = subprocess.run(
        [*command, "--user-id=1000", "--user-name=jovyan", project],
        env={**os.environ, "PYTHONPATH": str(REPO2DOCKER.require())},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return re.findall(r"(?m)^([A-Z]+) (.*)", done.stdout.replace("\\\n", " "))


def replay(shell, folder):
    """Do the Dockerfile's steps in a shell, with `folder` for /srv and the project as the home.

    Root's steps prepare Ubuntu, so they are left out. The one that installs the Jupyter server is
    done with micromamba, which also stands in for mamba.
    """
    variables = shell.environment
    variables |= {"NB_USER": "jovyan", "REPO_DIR": str(shell.project)}
    moved = {"APP_BASE": str(folder), "HOME": str(shell.project)}
    is_root = True
    for instruction, rest in dockerfile(shell.project):
        if instruction == "ENV":
            for name, _, value in (each.partition("=") for each in shlex.split(rest)):
                variables[name] = moved.get(name) or Template(value).substitute(variables)
        elif instruction == "USER":
            is_root = rest == "root"
        elif instruction == "COPY" and rest.endswith("environment.lock"):
            _install_server(shell, folder, python="3." + re.search(r"py-2d3-2e(\d+)", rest)[1])
        elif instruction == "RUN" and not is_root:
            shell.run(rest)


def _install_server(shell, folder, python):
    (folder / "conda" / "bin").mkdir(parents=True)
    shutil.copy(needs("micromamba"), shell.environment["MAMBA_EXE"])
    files = REPO2DOCKER.require() / "repo2docker" / "buildpacks" / "conda"
    lock = files / f"environment.py-{python}-{shell.environment['CONDA_PLATFORM']}.lock"
    # A mirror may lack the lock file's builds, so take the server's main packages, in their series.
    series = re.findall(r"/(python|jupyterlab|ipywidgets)-(\d+\.\d+)", lock.read_text())
    packages = " ".join(["--channel conda-forge pip", *map("=".join, series)])
    shell.run(f'"$MAMBA_EXE" create --yes --prefix "$NB_PYTHON_PREFIX" {packages}')
    shell.run(': > "$NB_PYTHON_PREFIX/conda-meta/history"')
