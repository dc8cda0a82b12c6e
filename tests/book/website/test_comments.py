"""The scripts mean the same on the website as in the repository."""

import json
import subprocess

import pytest

from book.tools.jslint import install_packages
from book.tools.node import ROOT
from book.tools.website.comments import without_comments

SCRIPTS = [*ROOT.glob("redislab/views/static/*.js"), *ROOT.glob("book/static/*.js")]
# Print each token with its line, which decides where a semicolon is implied.
TOKENS_SCRIPT = """
const { tokenize } = require("espree");
const tokens = (text) => tokenize(text, { ecmaVersion: "latest", sourceType: "module", loc: true })
  .map(({ value, loc }) => [value, loc.start.line]);
console.log(JSON.stringify(JSON.parse(require("fs").readFileSync(0, "utf8")).map(tokens)));
"""


def test_comments_go_but_lines_and_strings_stay():
    text = '// a\n/**\n * b\n */\n  f((/** @type {C} */ c) => "https://d/*e*/"); // f\n'
    assert without_comments(text) == '\n\n\n\n  f(( c) => "https://d/*e*/"); // f\n'


@pytest.mark.node
def test_every_script_keeps_its_tokens_on_their_lines():
    install_packages()
    scripts = {str(each): each.read_text("utf-8") for each in SCRIPTS}
    given = json.dumps([x for text in scripts.values() for x in (text, without_comments(text))])
    command = ["node", "--eval", TOKENS_SCRIPT]
    tokens = json.loads(subprocess.check_output(command, input=given.encode(), cwd=ROOT / "lint"))
    pairs = dict(zip(scripts, zip(tokens[::2], tokens[1::2], strict=True), strict=True))
    assert pairs
    assert [name for name, (before, after) in pairs.items() if before != after] == []
