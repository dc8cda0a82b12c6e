"""Find what students must not see in a cell: nbgrader's regions, and what its author has hidden.

Our sheets and an instructor's own are read with the same rules. Each error's message continues a
sentence that begins with the cell, as in "cell 3 ...".
"""

import re
from collections.abc import Mapping
from typing import Any

SOLUTION, HIDDEN_TESTS = "SOLUTION", "HIDDEN TESTS"

_MARKER = re.compile(rf"(\s*)[#=<!> -]*(BEGIN|END) ({SOLUTION}|{HIDDEN_TESTS})[#=<!>\s-]*")
# Those of nbgrader and Otter. With a typo, a marker would hide nothing.
_LIKE_A_MARKER = re.compile(
    r"(?i:(?:^|[#=!-])[ \t]*(?:BEGIN|END)[ _-]*(?:SOLUTION|HIDDEN[ _-]*TEST|MARK[ _-]*SCHEME))"
    r"|(?:#[ \t]*|\*\*)SOLUTION\b"
    r"|^\s*[#=]+\s*(?:BEGIN|START|END|HIDDEN|(?:HASHED )?AUTOTEST)\b"
    rf"|(?:BEGIN|END) (?:{SOLUTION}|{HIDDEN_TESTS})"
)
_SOLUTION_LABEL = re.compile(r"solution|answer", re.IGNORECASE)
# Jupyter Book's. A handout has no outputs, so the tags that hide only those don't matter.
_HIDING_TAG = re.compile(r"(?:remove|hide)[-_](?:cell|input)", re.IGNORECASE)
# A fold can have any title in any language, so only those that are called a hint pass.
_HINT = r"[\s*_]*(?:<\w+>\s*)*(?:(?:hint|tip)s?\b|提示)"
_FOLD_OR_CODE = re.compile(
    rf"(?P<fold><details\b(?![^>]*>\s*<summary[^>]*>{_HINT})"
    rf"|(?:`{{3,}}|~{{3,}}|:{{3,}}) *\{{(?:solution[\w-]*\}}|(?:dropdown|toggle)\}}(?!{_HINT})"
    rf"|[\w-]+\}}(?!{_HINT})[^\n]*(?:\n *:[^\n]*)*?\n *:class:[^\n]*(?:dropdown|toggle)))"
    r"|```.*?```|`[^`\n]*`",
    re.IGNORECASE | re.DOTALL,
)


def regions_of(text: str) -> set[str]:
    """Return the regions that a cell has markers for, whether or not these are paired."""
    return {found[3] for line in text.split("\n") if (found := _MARKER.fullmatch(line))}


def without(text: str, *regions: str, stub: str = "") -> str:
    """Return a cell's text without its markers, and without the lines of these regions.

    Args:
        text: The cell's text.
        regions: `SOLUTION`, `HIDDEN_TESTS`, both, or none.
        stub: The lines that replace each solution that is left out.

    Raises:
        ValueError: A marker is mistyped or has no partner.
    """
    kept: list[str] = []
    inside = ""
    for line in re.split(r"(?<=\n)", text):
        marker = _MARKER.fullmatch(line)
        if marker is None:
            if not inside and _LIKE_A_MARKER.search(line):
                raise ValueError(
                    f'has the line "{line.strip()[:60]}", which hides nothing. The markers are'
                    f' "### BEGIN {SOLUTION}", "### BEGIN {HIDDEN_TESTS}" and their "### END"'
                    " lines, each alone on its line"
                )
            kept += [] if inside in regions else [line]
            continue
        indent, word, region = marker.groups()
        if inside != (region if word == "END" else ""):
            raise ValueError(_unpaired(word, region))
        inside = "" if inside else region
        if inside == SOLUTION and inside in regions:
            kept += [f"{indent}{each}\n" for each in stub.splitlines()]
    if inside:
        raise ValueError(_unpaired("BEGIN", inside))
    return "".join(kept)


def has_solution_label(metadata: Mapping[str, Any]) -> bool:
    """Return whether a cell's metadata or tags call it a solution or an answer."""
    return any(map(_SOLUTION_LABEL.search, (*metadata, *metadata.get("tags", []))))


def check_nothing_is_hidden(visible: str, kind: str, metadata: Mapping[str, Any]) -> None:
    """Raise ValueError if students would get text that a tag or a fold hides from its author.

    Args:
        visible: The text of a cell as it is handed out.
        kind: The cell's type.
        metadata: The cell's metadata.
    """
    if not visible.strip():
        return
    if tag := next(filter(_HIDING_TAG.fullmatch, metadata.get("tags", [])), None):
        raise ValueError(
            f"is tagged `{tag}`, but students would see it: remove the cell or the tag"
        )
    options = metadata.get("mystnb")
    if isinstance(options, dict) and options.get("remove_code_source"):
        raise ValueError("has `remove_code_source`, but students would see it: remove the cell")
    if kind != "code" and any(found["fold"] for found in _FOLD_OR_CODE.finditer(visible)):
        raise ValueError(
            'has a fold, which students could open: remove it, or begin its title with "Hint"'
        )


def _unpaired(word: str, region: str) -> str:
    return f'has "{word} {region}" without its "{"BEGIN" if word == "END" else "END"} {region}"'
