"""The JavaScript checks of `make lint`, run with the real ESLint and tsc."""

import json
import re
import subprocess
import sys

import pytest

from book.tools.jslint import checked_files, environment, exempt_files
from tests.conventions.source_files import ROOT, project_files, relative_name

TYPED_SOURCE = "/** @param {number} n */\nexport const twice = (n) => 2 * n;\n"
VALID_FILES = {
    "typed.js": TYPED_SOURCE,
    "page.js": 'document.title = "x";\n',
    "lab-worker.mjs": 'importScripts("x.js");\n',
    "cache.js": '// environment: worker\nimportScripts("x.js");\n',
    "tool.mjs": 'import { readFileSync } from "node:fs";\nreadFileSync(process.argv[2]);\n',
    "tool.cjs": 'require("node:fs").readFileSync(__filename);\n',
    "uses-package.mjs": 'import { EditorState } from "@codemirror/state";\nEditorState.create();\n',
    "uses-exempt.mjs": 'import { old } from "./book/alive/page.mjs";\nold(1);\n',
    "book/alive/page.mjs": "export function old(x) { var unused; return x == missing; }\n",
}
INVALID_FILES = {
    "no-types.js": ("export const twice = (n) => 2 * n;\n", "TS7006"),
    "wrong-type.js": (TYPED_SOURCE + 'twice("2");\n', "TS2345"),
    "loose.js": ('export const same = document.title == "x";\n', "eqeqeq"),
    "dom-worker.js": ('document.title = "x";\n', "no-undef"),
    "page-with-process.js": ("process.exit(1);\n", "no-undef"),
    "wrong-call.mjs": ('import { Text } from "@codemirror/state";\nText.of(1);\n', "TS2345"),
    # These two are exempt from everything else.
    "redislab/views/static/kind-wire.js": ('html("p");\n', "TS2304"),
    "redislab/views/static/kind-ring.js": ('import { x } from "../../../loose.js";\n', "TS2305"),
}


def run_jslint(folder, sources):
    for path, text in sources.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text, encoding="utf-8")
    command = [sys.executable, "-m", "book.tools.jslint", "--root", folder]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.integration
@pytest.mark.node
def test_correct_files_pass_in_every_environment(tmp_path):
    done = run_jslint(tmp_path, VALID_FILES)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.integration
@pytest.mark.node
def test_every_kind_of_mistake_is_reported_with_its_file(tmp_path):
    untidy = {"untidy.js": f"export const numbers = {[1000] * 14};\n"}  # 108 columns
    done = run_jslint(tmp_path, {path: text for path, (text, _) in INVALID_FILES.items()} | untidy)
    assert done.returncode == 1
    assert "[warn] untidy.js" in done.stdout
    for path, (_, code) in INVALID_FILES.items():
        # tsc reports on the line with the file's name, ESLint on the next.
        assert re.search(rf"{re.escape(path)}(\(.*|\n.*){code}", done.stdout), (path, done.stdout)


def test_every_script_is_either_checked_or_exempt():
    scripts = {relative_name(path) for path in project_files(".js", ".mjs", ".cjs")}
    assert scripts - exempt_files() <= set(checked_files(ROOT))
    assert len(exempt_files()) <= 39, "new files are never exempt"
    assert len(exempt_files("unformatted.txt")) <= 198, "new files are always formatted"


def test_environment_comment_overrides_the_one_implied_by_the_file_name():
    assert environment("start-worker.js", "// environment: browser\n") == "browser"


def test_no_lock_file_names_a_registry():
    locks = [path for path in project_files(".json") if path.name == "package-lock.json"]
    assert len(locks) >= 3
    for lock in locks:
        packages = json.loads(lock.read_text(encoding="utf-8"))["packages"]
        assert [key for key, package in packages.items() if "resolved" in package] == [], lock
