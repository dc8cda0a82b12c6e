"""The pages share one file of functions, and a wait that gives up stops its block."""

import json
import re
import subprocess
from collections.abc import Iterator
from functools import cache

import pytest

from book.tools.shell_code import calls, definitions
from tests.conventions.source_files import ROOT
from tests.procedures.functions import FUNCTIONS

PAGES = {
    name: (ROOT / "book" / name).read_text(encoding="utf-8")
    for name in ("routine-tasks.md", "runbooks-troubleshooting.md")
}
DEFINITION = re.compile(r"(?m)^(\w+)\(\) ")
LIBRARY = definitions(FUNCTIONS)

pytestmark = pytest.mark.needs("bash")


def bash(script, *options):
    command = ["bash", "--norc", *options]
    environment = {"PATH": "/usr/bin:/bin", "HISTFILE": ""}
    return subprocess.run(
        command,
        input=script,
        env=environment,
        capture_output=True,
        text=True,
        check=False,
        start_new_session=True,  # or an interactive shell would take the terminal
    )


def blocks(page):
    return re.findall(r"(?ms)^```bash\n(.*?)^```", PAGES[page])


def bodies():
    """Return each function's source by name."""
    _, *parts = DEFINITION.split(FUNCTIONS)
    return dict(zip(parts[::2], parts[1::2], strict=True))


def code_of(text):
    """Remove comments and quoted text."""
    return re.sub(r"""(?m)'[^']*'|"(?:\\.|[^"\\])*"|(?:^|\s)#.*""", "", text)


@cache
def waiting_call():
    """Return a pattern for a call of `wait_until`, or of any function that leads to one."""
    pattern, wider = "", "wait_until"
    while wider != pattern:
        pattern = wider
        waiting = re.compile(rf"\b({pattern})\b")
        callers = [name for name, body in bodies().items() if waiting.search(code_of(body))]
        wider = "|".join(sorted({"wait_until", *callers}))
    return waiting


def commands(block):
    """Split a block as an interactive shell does: a command ends with its first complete line."""
    found, lines = [], ""
    for line in block.splitlines(keepends=True):
        lines += line
        if not line.endswith("\\\n") and not bash(lines, "-n").stderr:
            found.append(lines)
            lines = ""
    assert not lines, lines
    return [each for each in found if code_of(each).strip()]


def waits_in_a_subshell(code, waiting):
    for call in waiting.finditer(code):
        before, after = code[: call.start()], re.split(r"&&|\|\||[;\n]", code[call.end() :])[0]
        if before.count("(") > before.count(")") or "|" in after or re.search(r"[^|]\| *$", before):
            return True
    return False


@pytest.mark.parametrize("page", sorted(PAGES))
def test_every_page_loads_the_file_and_has_no_function_or_endless_wait_of_its_own(page):
    code = "".join(blocks(page))
    assert "source /etc/redis-functions.sh" in code
    assert DEFINITION.findall(code) == []
    assert not re.search(r"\b(until|wait_for)\b", code_of(code))


@pytest.mark.parametrize("page", sorted(PAGES))
def test_every_block_ends_with_the_command_that_waits(page):
    waiting = waiting_call()
    for block in filter(waiting.search, blocks(page)):
        *earlier, last = map(code_of, commands(block))
        assert not waiting.search("".join(earlier)), block
        assert not waits_in_a_subshell(last, waiting), block


def test_no_function_is_defined_twice_or_waits_in_another_way():
    assert len(bodies()) == len(DEFINITION.findall(FUNCTIONS))
    for name, body in bodies().items():
        assert name == "wait_until" or not re.search(r"\buntil\b", code_of(body)), name
        assert not waits_in_a_subshell(code_of(body), waiting_call()), name


GIVES_UP = """
is_ready() { echo "$1 is loading"; false; }
WAIT_LIMIT=0
for node in a b; do wait_until is_ready $node; echo went on; done &&
  echo went on
echo at the prompt
"""


@pytest.mark.parametrize(("options", "output"), [([], ""), (["-i"], "at the prompt\n")])
def test_giving_up_ends_a_script_and_returns_a_shell_to_its_prompt(options, output, tmp_path):
    (tmp_path / "functions").write_text(FUNCTIONS, encoding="utf-8")
    done = bash(f"source {tmp_path}/functions{GIVES_UP}", *options)
    assert done.stdout == output
    assert "a is loading" in done.stderr
    assert 'gave up after 0 s on "is_ready a". To wait longer, set WAIT_LIMIT=' in done.stderr
    assert bool(done.returncode) == (not options)


def test_a_wait_says_once_what_it_is_waiting_for(tmp_path):
    script = f"cd {tmp_path}; sleep() {{ echo >> slept; }}; touch slept\n"
    script += 'has_slept() { [ "$(wc -l < slept)" = "$1" ]; }; wait_until has_slept 3 && echo done'
    done = bash(FUNCTIONS + script, "-eu")
    assert (done.stderr, done.stdout) == ("Waiting up to 180 s until: has_slept 3\n", "done\n")


def code_for_readers() -> Iterator[str]:
    """Yield the Bash blocks of all pages and lessons, and the inline code of operators' pages."""
    block = re.compile(r"(?ms)^ *```bash\n(.*?)^ *```")
    for path in sorted(ROOT.glob("book/*.md")):
        text = path.read_text(encoding="utf-8")
        yield from block.findall(text)
        if path.name.startswith(("routine", "runbooks", "deploy", "what-can")):
            yield from re.findall(r"(?<!`)`([^`\n]+)`", block.sub("", text))
    for path in ROOT.glob("notebooks/*/*.ipynb"):
        for cell in json.loads(path.read_text(encoding="utf-8"))["cells"]:
            yield from block.findall("".join(cell["source"]))


def called_by(code: str) -> set[str]:
    """Return the library's functions that the code calls, unless it defines them itself."""
    return {call[0] for call in calls(code, LIBRARY)} - set(definitions(code))


def test_a_page_reaches_every_function() -> None:
    reached = list(set().union(*map(called_by, code_for_readers())))
    for name in reached:
        reached += called_by(LIBRARY[name]).difference(reached)
    assert len(reached) > 40
    assert sorted(set(LIBRARY).difference(reached)) == []


def test_every_function_that_is_called_is_defined() -> None:
    # Programs have no underscore in their names, so a command that has one is a function.
    found = set()
    for code in [*LIBRARY.values(), *(x for page in PAGES for x in blocks(page))]:
        names = set(re.findall(r"\b[a-z]+(?:_[a-z]+)+\b", code))
        found |= {call[0] for call in calls(code, names) if starts_a_command(call)}
    assert len(found) > 40
    assert found - set(LIBRARY) == set()


def starts_a_command(call) -> bool:
    before = call.string[: call.start()].rpartition("\n")[2]
    return bool(
        re.search(r"(?:^|[;&|!]|\{ |(?<!\()\((?!\()|\b(?:then|else|do|wait_until))\s*$", before)
    )


def test_every_problem_names_a_heading_and_its_address():
    assert FUNCTIONS.count('"PROBLEM: ') == 1  # in problem_line
    code = re.sub(r"(?m)^ *#.*", "", FUNCTIONS).replace("\\\n", "")
    title = r' +"([A-Z][\w ]+|\$\w+)"(?= *(?:[;)}]|>&2|$))'
    reports = re.findall(rf"(?m)\b(?:problem_line|unwritable) \".*\"{title}", code)
    assert len(reports) == len(re.findall(r'\b(?:problem_line|unwritable) "', code))
    others = re.findall(r'(?:\(section |title=)"([A-Z][\w ]+)"', code)
    titles = {each for each in (*reports, *others) if each not in {"$3", "$title"}}
    assert len(titles) > 15
    for each in titles:
        line = bash(f"{FUNCTIONS}problem_line it '{each}'").stdout
        found = re.fullmatch(rf'PROBLEM: it\. See "{each}" \((.+)\.html#(.+)\)\.\n', line)
        assert found, line
        text = (ROOT / f"{found[1]}.md").read_text(encoding="utf-8")
        assert re.search(rf"(?mi)^#+ {each}$", text), line
        assert found[2] == each.lower().replace(" ", "-")


@pytest.mark.parametrize(
    "call", ["check_cluster", "slots_are_stable", "nodes_agree", "back_up_cluster backup"]
)
def test_a_dead_seed_node_is_the_only_problem_reported(call):
    done = bash(f"{FUNCTIONS}cli() {{ false; }}; SEED_NODE=dead:7001; {call}")
    assert done.returncode
    assert re.fullmatch(r"PROBLEM: dead:7001 .* set SEED_NODE .*\n", done.stdout + done.stderr)
