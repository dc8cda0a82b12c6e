"""Find the definitions and the calls of functions in shell code that is laid out like ours."""

import re
from collections.abc import Collection

# A function is on one line, or ends with a bracket in the first column.
_DEFINITION = re.compile(r"(?m)^(\w+)\(\) [{(](?:.*[ ;][})](?: +#.*)?$|.*\S\)$|(?s:.*?)^[})].*)")
_WORD = re.compile(r"(?<![\w$/.=-])(?<!\$\{)\w+(?![\w/.=:(\[+-])")
_HERE_DOCUMENT = re.compile(r"(?ms)(?<!<)<<-? ?['\"]?(\w+)[^\n]*\n(.*?)^\s*\1$")
_BEFORE_COMMAND = re.compile(
    r"(?:^|[;&|({!)]|\b(?:if|then|else|elif|do|while|until|wait_until))\s*(?:\w+=\S*\s+)*$"
)


def definitions(code: str) -> dict[str, str]:
    """Return the text of each top-level function, by name."""
    return {found[1]: found[0] for found in _DEFINITION.finditer(code)}


def calls(code: str, names: Collection[str]) -> list[re.Match[str]]:
    """Return where the code calls these functions, or passes one to another.

    A name without an underscore, such as `master`, is also a common argument. So it counts only
    where a command begins.
    """
    bare = _without_text(code)
    return [
        word
        for word in _WORD.finditer(bare)
        if word[0] in names
        and ("_" in word[0] or _BEFORE_COMMAND.search(bare[: word.start()].rpartition("\n")[2]))
    ]


def _without_text(code: str) -> str:
    """Mask comments, here-documents, and quoted text except its `$(...)`. Positions don't move."""
    for found in _HERE_DOCUMENT.finditer(code):
        code = code[: found.start(2)] + re.sub(".", "~", found[2]) + code[found.end(2) :]
    result: list[str] = []
    closers = [""]
    for piece in re.findall(r"(?s)\\.|\$\(|.", code):
        closer = closers[-1]
        is_text = closer in {"'", '"', "\n"}
        if piece == closer:
            closers.pop()
        elif piece == "$(" and closer not in {"'", "\n"}:
            closers.append(")")
            is_text = False
        elif not is_text and piece in {"'", '"', "(", "#"}:
            starts_word = not result or result[-1].isspace()
            if piece != "#" or starts_word:
                closers.append({"(": ")", "#": "\n"}.get(piece, piece))
        result.append("~" * len(piece) if is_text and piece != "\n" else piece)
    return "".join(result)
