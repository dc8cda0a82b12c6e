"""Every runbook block that changes something shows a Redis command, and only true ones.

This reads the source, so it also covers the blocks and branches that no harness runs. For counts:

    python -m tests.procedures.test_shown_in_pages
"""

import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from book.tools.shell_code import calls, definitions
from tests.conventions.source_files import ROOT
from tests.procedures.functions import FUNCTIONS
from tests.procedures.shown_commands import CHANGING, SHOWN, shown_commands, word_patterns

PAGES = sorted(ROOT.glob("book/runbooks*.md"))
SCRIPTS = {
    path.name: path.read_text(encoding="utf-8")
    for path in ROOT.glob("notebooks/06-choosing/stack/*.sh")
}
LIBRARY = definitions(FUNCTIONS)
NOTHING_TO_SHOW = {
    "safety_copy": "it changes no server's keys, role or settings",
    "roll_back": "it refuses while a server runs, so `replace_data` has none to shut down",
}
"""Functions whose source has a changing command that their callers needn't show, and why."""
NOT_SENT = re.compile(
    r"""(?mx) (?:^|\s)\#\ .*                                         # a comment
    | \b(?:refuse|fail|problem|problem_line)\ (?:"[^"]*"|'[^']*')    # a message
    | \becho\ (?:"[^"]*"|'[^']*')(?!\ \|\ )                          # another, unless it's piped
    | "\$CLI"\ -s\ [^&|;\n]*                                         # to a copy's private server
    | \ !?~\ /[^/\n]*/                                               # a pattern that awk looks for
    """
)


def bash_blocks(page: Path) -> Iterator[tuple[int, str]]:
    """Yield the line number and the text of each block."""
    text = page.read_text(encoding="utf-8")
    for found in re.finditer(r"(?ms)^ *```bash\n(.*?)^ *```", text):
        yield text.count("\n", 0, found.start()) + 1, found[1]


def with_callees(code: str, functions: dict[str, str]) -> str:
    """Return the code, followed by every function that it can reach."""
    texts = [code]
    for text in texts:
        called = dict.fromkeys(functions[call[0]] for call in calls(text, functions))
        texts += [each for each in called if each not in texts]
    return "\n".join(texts)


@cache
def source_of(block: str, left_out: tuple[str, ...] = ()) -> str:
    """Return the code that a block can run, in the library and in the stack's scripts."""
    functions = {name: code for name, code in LIBRARY.items() if name not in left_out}
    texts = [NOT_SENT.sub("", with_callees(block, functions))]
    for name, action in re.findall(r"([\w-]+\.sh) +([\w-]*)", texts[0]):
        script = SCRIPTS.get(name, "")
        arms = re.findall(rf"(?ms)^  '\d {action}'\)(.*?);;", script)
        code = with_callees("\n".join(arms), definitions(script)) if arms else script
        texts.append(NOT_SENT.sub("", code))
    return "\n".join(texts)


def changes_of(block: str) -> list[str]:
    return sorted(set(CHANGING.findall(source_of(block, tuple(NOTHING_TO_SHOW)))))


def kind_of(block: str) -> str:
    if any(CHANGING.search(" ".join(words)) for words in shown_commands(block)):
        return "shows"
    if CHANGING.search(NOT_SENT.sub("", block)):
        return "spells out"
    return "hides" if changes_of(block) else "sends no change"


def problems_of(block: str, page_text: str = "") -> Iterator[str]:
    """Yield what a block hides or invents. An argument may also come from its page's variables."""
    source = source_of(block)
    if kind_of(block) == "hides":
        yield f"shows none of {changes_of(block)}"
    everything = source + SHOWN.sub("", page_text)
    for words in shown_commands(block):
        line = " ".join(words)
        name = re.match(r"--cluster \S+|\S+(?: [A-Z-]+\b)?", line)
        assert name
        patterns = [(re.escape(name[0]), source)] + [
            (pattern, source if word.isupper() else everything)
            for word, pattern in zip(words, word_patterns(words), strict=True)
            if pattern == re.escape(word) and re.fullmatch(r"[\w-]+", word)
        ]
        for pattern, text in patterns:
            if not re.search(rf"(?<![\w-]){pattern}(?![\w-])|:-{pattern}}}", text):
                missing = pattern.replace("\\", "")
                yield f"shows `{line}`, but its functions have no `{missing}`"
                break


def page_problems(page: Path) -> list[str]:
    text = page.read_text(encoding="utf-8")
    return [
        f"{page.name}:{line}: {problem}"
        for line, block in bash_blocks(page)
        for problem in problems_of(block, text)
    ]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_blocks_show_what_their_functions_send(page: Path) -> None:
    assert page_problems(page) == []


@pytest.mark.parametrize(
    ("block", "problem"),
    [
        ('wait_until hand_over "$A" "$B"', "shows none"),
        ("# master> INFO\nhand_over a b", "shows none"),
        ("stack-admin.sh switchover a", "shows none"),
        ("# master> CLUSTER FAILOVER\nhand_over a b", "no `CLUSTER FAILOVER`"),
        ("# master> FAILOVER TO 10.0.0.2 6379 TIMEOUT 1234\nhand_over a b", "no `1234`"),
        ("# server> ACL SETUSER <user>\nstack-admin.sh switchover a", "no `ACL SETUSER`"),
        ("# master> FAILOVER TO 10.0.0.2 6379 TIMEOUT 3000\nhand_over a b", ""),
        ("safety_copy a && hand_over a b", "shows none"),
        ("safety_copy a", ""),
        ("servers CONFIG SET maxmemory 1gb", ""),
        ("stack-admin.sh status && echo 'now run hand_over'", ""),
    ],
)
def test_hidden_and_invented_commands_are_found(block: str, problem: str) -> None:
    found = "".join(problems_of(block))
    assert problem in found if problem else not found


def main() -> None:
    """Print the problems, and how many blocks of each kind the pages have."""
    lines = [problem for page in PAGES for problem in page_problems(page)]
    for name, pages in [*((page.name, [page]) for page in PAGES), ("all", PAGES)]:
        blocks = [block for page in pages for _, block in bash_blocks(page)]
        kinds = dict(sorted(Counter(map(kind_of, blocks)).items()))
        commands = sum(len(shown_commands(block)) for block in blocks)
        lines.append(f"{name}: {len(blocks)} blocks {kinds}, {commands} shown commands")
    print("\n".join(lines))  # noqa: T201


if __name__ == "__main__":
    main()
