"""Split a cell's text at nbgrader's markers into all of it, and what students may see."""

import re

from redislab.sheets.handout.source_check import ANY_MARKER
from redislab.sheets.own_sheet import CODE_STUB, TEXT_STUB, Role

_SOLUTION, _HIDDEN_TESTS = "SOLUTION", "HIDDEN TESTS"
_REGION_OF = {Role.ANSWER: _SOLUTION, Role.WORDS: _SOLUTION, Role.TEST: _HIDDEN_TESTS}
_CELL_TYPE_FOR = {
    _SOLUTION: '"Autograded answer" or "Manually graded answer"',
    _HIDDEN_TESTS: '"Autograder tests"',
}
_MARKER = re.compile(rf"(\s*)[#=<!> -]*(BEGIN|END) ({_SOLUTION}|{_HIDDEN_TESTS})[#=<!>\s-]*")
# A marker with a typo would hide nothing.
_LIKE_A_MARKER = re.compile(
    rf"^\s*[#=]+\s*(?:BEGIN|START|END|HIDDEN|(?:HASHED )?AUTOTEST)\b|(?:BEGIN|END) {_SOLUTION}"
    rf"|(?:BEGIN|END) {_HIDDEN_TESTS}"
)
_CODE_OR_COMMENT = re.compile(r"(```.*?```|`[^`\n]*`)|<!--.*?(?:-->|\Z)", re.DOTALL)


def split(text: str, kind: str, role: Role) -> tuple[str, str]:
    """Return a cell's text without its markers, and the text for students.

    As in nbgrader, a stub replaces each solution, and an answer without markers is all solution.

    Raises:
        ValueError: The markers are damaged or misplaced. The message continues "cell 3 ...".
    """
    stub = CODE_STUB if kind == "code" else TEXT_STUB
    whole: list[str] = []
    visible: list[str] = []
    inside = ""
    for line in text.split("\n"):
        marker = _MARKER.fullmatch(line)
        if marker is None:
            if not inside and (ANY_MARKER.search(line) or _LIKE_A_MARKER.search(line)):
                raise ValueError(
                    f'has the line "{line.strip()[:60]}", which hides nothing. The markers are'
                    f' "### BEGIN {_SOLUTION}", "### BEGIN {_HIDDEN_TESTS}" and their "### END"'
                    " lines, each alone on its line"
                )
            whole.append(line)
            visible += [] if inside else [line]
            continue
        indent, word, region = marker.groups()
        if region != _REGION_OF.get(role):
            raise ValueError(
                f'has "{word} {region}", so its nbgrader type must be {_CELL_TYPE_FOR[region]}'
            )
        if bool(inside) != (word == "END"):
            raise ValueError(_unpaired(word, region))
        inside = "" if inside else region
        if inside == _SOLUTION:
            visible += [indent + each for each in stub.split("\n")]
    if inside:
        raise ValueError(_unpaired("BEGIN", inside))
    if _REGION_OF.get(role) == _SOLUTION and whole == visible:
        visible = [stub]
    texts = "\n".join(whole).strip("\n"), "\n".join(visible).strip("\n")
    return texts if kind == "code" else (_without_comments(texts[0]), _without_comments(texts[1]))


def _unpaired(word: str, region: str) -> str:
    return f'has "{word} {region}" without its "{"BEGIN" if word == "END" else "END"} {region}"'


def _without_comments(markdown: str) -> str:
    """Remove the HTML comments. Jupyter doesn't show them, so their author takes them as hidden."""
    return _CODE_OR_COMMENT.sub(lambda found: found[1] or "", markdown).strip("\n")
