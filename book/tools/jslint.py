"""Check the project's JavaScript with ESLint and Prettier, and its JSDoc types with `tsc`.

    python -m book.tools.jslint [--format]

Every .js, .mjs and .cjs file is checked unless `lint/exempt.txt` lists it. Prettier also skips
those in `lint/unformatted.txt`. A file gets the globals of the environment that it runs in:

- `node` if it imports a `node:` module or ends in .cjs,
- `worker` if its name or a folder's contains "worker",
- `browser` otherwise.

A line `// environment: worker` (or `node`, or `browser`) overrides that. Declarations that several
files share go into .d.ts files, which follow the same rules. In the views' exempt scripts, only
missing and wrong imports are reported.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from book.tools.node import ROOT, NodeError, install, node_problem
from redislab import paths

LINT_FOLDER = ROOT / "lint"
JS_SUFFIXES = (".js", ".mjs", ".cjs", ".d.ts")
JS_ENVIRONMENTS: dict[str, dict[str, object]] = {
    "browser": {"lib": ["es2023", "dom", "dom.iterable", "dom.asynciterable"], "types": []},
    "worker": {"lib": ["es2023", "webworker", "webworker.iterable"], "types": []},
    "node": {"lib": ["esnext"], "types": ["node"], "target": "esnext"},
}
_VIEWS = "redislab/views/static/"
# tsc's codes for an unknown name, module or export.
_BROKEN_VIEW_IMPORT = re.compile(
    rf"{_VIEWS}\S+: error TS(1192|2304|2305|2307|2459|2552|2613|2614|2662|2663|2724|18004):"
)


def main(arguments: Sequence[str] | None = None) -> int:
    """Print the findings, and return the exit code."""
    parser = argparse.ArgumentParser(
        prog="python -m book.tools.jslint",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--root", type=paths.expand, default=ROOT, help="the folder to check")
    parser.add_argument("--format", action="store_true", help="run Prettier, and check nothing")
    options = parser.parse_args(arguments)
    root = options.root.resolve()
    try:
        packages = install_packages()
    except NodeError as problem:
        print(f"JavaScript cannot be checked. {problem}", file=sys.stderr)
        return 1
    files = checked_files(root)
    layout = _prettier(root, files, "--write" if options.format else "--check")
    groups: dict[str, list[str]] = {}
    for name in () if options.format else files:
        text = (root / name).read_text(encoding="utf-8")
        groups.setdefault(environment(name, text), []).append(name)
    findings = [
        finding
        for environment_name, names in groups.items()
        for finding in (
            _eslint(root, environment_name, names),
            _tsc(root, environment_name, names, packages),
        )
        if finding
    ]
    findings += [layout] if layout else []
    if findings:
        print("\n".join(findings))
    return 1 if findings else 0


def exempt_files(listing: str = "exempt.txt") -> set[str]:
    """Return the files that a list in `lint/` exempts because they predate a check."""
    lines = (LINT_FOLDER / listing).read_text(encoding="utf-8").splitlines()
    return {line for line in lines if line and not line.startswith("#")}


def checked_files(root: Path) -> list[str]:
    """Return the paths of all files to check, whether Git tracks them yet or not."""
    found: list[Path] = []
    for top, folders, names in os.walk(root):
        folders[:] = [
            name
            for name in folders
            if name not in {"_build", "node_modules", "translations"}
            and not name.startswith(".")
            and not Path(top, name, "pyvenv.cfg").exists()
        ]
        found += [Path(top, name) for name in names if name.endswith(JS_SUFFIXES)]
    return sorted({path.relative_to(root).as_posix() for path in found} - exempt_files())


def environment(name: str, text: str) -> str:
    """Return the key of `JS_ENVIRONMENTS` for the file with this path and content."""
    if declared := re.search(rf"(?m)^// environment: ({'|'.join(JS_ENVIRONMENTS)})\b", text):
        return declared[1]
    if name.endswith(".cjs") or re.search(r"""(?:from |import\(?\s*)["']node:""", text):
        return "node"
    return "worker" if "worker" in name else "browser"


def install_packages() -> Path:
    """Install the checkers and the website's packages, and return the folder of the latter."""
    if problem := node_problem():
        raise NodeError(problem)
    packages = ROOT / "_build" / "lint"
    packages.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "package-lock.json"):
        source, copy = ROOT / "book" / "alive" / name, packages / name
        # Tests call this side by side, and one may be reading the copy.
        if not copy.exists() or copy.read_bytes() != source.read_bytes():
            shutil.copyfile(source, copy)
    if problem := install(LINT_FOLDER) or install(packages):
        raise NodeError(problem)
    return packages / "node_modules"


def _prettier(root: Path, names: Sequence[str], action: str) -> str:
    newer = sorted(set(names) - exempt_files("unformatted.txt"))
    options = ["--no-config", "--no-color", "--print-width=100", "--log-level=warn", action]
    report = _run(root, "prettier/bin/prettier.cjs", *options, *newer) if newer else ""
    return report and f"{report}\nRun: make format"


def _eslint(root: Path, environment_name: str, names: Sequence[str]) -> str:
    scripts = [name for name in names if not name.endswith(".d.ts")]
    if not scripts:
        return ""
    options = ["--config", str(LINT_FOLDER / "eslint.config.mjs"), "--max-warnings", "0"]
    return _run(root, "eslint/bin/eslint.js", *options, *scripts, LINT_ENVIRONMENT=environment_name)


def _tsc(root: Path, environment_name: str, names: Sequence[str], packages: Path) -> str:
    options = {
        **dict.fromkeys(("allowJs", "checkJs", "noEmit", "strict", "skipLibCheck"), True),
        "target": "es2023",
        **JS_ENVIRONMENTS[environment_name],
        "module": "preserve",
        "moduleDetection": "force",
        "typeRoots": [str(LINT_FOLDER / "node_modules" / "@types")],
        "paths": {"*": [str(packages / "*")]},
    }
    exempt = exempt_files()
    if environment_name == "browser":
        views = [name for name in exempt if name.startswith(_VIEWS) and (root / name).exists()]
        names = [*names, *sorted(views)]
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder, "tsconfig.json")
        config = {"compilerOptions": options, "files": [str(root / name) for name in names]}
        project.write_text(json.dumps(config), encoding="utf-8")
        output = _run(root, "typescript/bin/tsc", "--project", str(project), "--pretty", "false")
    # tsc also checks whatever a file imports. A diagnostic's further lines are indented.
    diagnostics = re.split(r"\n(?=\S)", output)
    return "\n".join(
        each
        for each in diagnostics
        if each.partition("(")[0] not in exempt or _BROKEN_VIEW_IMPORT.match(each)
    )


def _run(root: Path, program: str, *arguments: str, **variables: str) -> str:
    """Run one of the checkers, and return its output if it fails."""
    command = ["node", str(LINT_FOLDER / "node_modules" / program), *arguments]
    done = subprocess.run(
        command, cwd=root, env=os.environ | variables, capture_output=True, text=True, check=False
    )
    if not done.returncode:
        return ""
    return (done.stdout + done.stderr).strip() or f"{program}: exit code {done.returncode}"


if __name__ == "__main__":
    sys.exit(main())
