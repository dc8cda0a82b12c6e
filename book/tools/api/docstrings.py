"""Convert docstrings, which are Markdown with Google-style sections, to MyST."""

import ast
import inspect
import re
import textwrap

# Matches a Google-style section, and captures its title and its body.
_SECTION = re.compile(
    r"(?m)^(Args|Attributes|Examples?|Raises|Returns|Yields):\n((?:(?: {4}.*)?(?:\n|\Z))+)"
)
# Matches a "name: description" entry of a section.
_ITEM = re.compile(r"(?m)^(\S[^:\n]*):\s+(.*(?:\n +.*)*)")
# Matches a fenced or an indented code block.
_CODE = re.compile(r"(?ms:^```.*?^```$)|(?<=\n\n)( {4}.*(?:\n+ {4}.*)*)")
# Sphinx would curl the quotes of a literal, and turn the hyphens of an option into a dash.
_LITERAL = re.compile(
    r"""(`[^`]*`)
    | \{[^{}`]*"[^{}`]*\} | \w*[\[(]"[^"`]*"(?:,\s+"[^"`]*")*[\])]
    | (?:\w+=)?b?"[^"`]*" | (?<![\w`)])'[^'`]*'(?!\w) | (?<![\w-])--\w[\w-]*""",
    re.VERBOSE,
)
# The section titles that are displayed under another name.
_TITLES = {"Args": "Parameters"}


def to_myst(docstring: str | None) -> str:
    """Return a docstring as MyST, without its `Attributes` section."""
    text, *sections = _SECTION.split(inspect.cleandoc(docstring or ""))
    parts = [_prose(text)]
    for title, body, after in zip(sections[::3], sections[1::3], sections[2::3], strict=True):
        if title != "Attributes":
            parts.append(f"**{_TITLES.get(title, title)}**")
            if title in {"Args", "Raises"}:
                parts.append("\n".join(f"- `{name}`: {text}" for name, text in _items(body)))
            else:
                parts.append(_prose(textwrap.dedent(body)))
        parts.append(_prose(after))
    return "\n\n".join(filter(None, parts))


def attributes(docstring: str | None) -> dict[str, str]:
    """Return the description of each name in a docstring's `Attributes` section."""
    return {
        name.strip(): text
        for title, body in _SECTION.findall(inspect.cleandoc(docstring or ""))
        if title == "Attributes"
        for names, text in _items(body)
        for name in names.split(",")
    }


def _items(body: str) -> list[tuple[str, str]]:
    """Parse a section's body into (name, escaped description) pairs."""
    found = _ITEM.findall(textwrap.dedent(body))
    return [(name, _escape(" ".join(text.split()))) for name, text in found]


def _prose(text: str) -> str:
    """Fence the indented code blocks, and escape the text between them."""
    parts, position = [], 0
    for match in _CODE.finditer(text):
        parts += [_escape(text[position : match.start()]), _fenced(match[1] or "") or match[0]]
        position = match.end()
    return "".join([*parts, _escape(text[position:])]).strip()


def _fenced(indented: str) -> str:
    """Convert an indented code block to a fenced one, marked as Python if it parses."""
    code = textwrap.dedent(indented)
    try:
        ast.parse(code)
    except SyntaxError:
        return f"```text\n{code}\n```"
    return code and f"```python\n{code}\n```"


def _escape(text: str) -> str:
    """Mark literals as code, and escape what else MyST would take for markup."""
    text = _LITERAL.sub(lambda match: match[1] or f"`{match[0]}`", text)
    return re.sub(r"(`[^`]*`)|[<$*{\\]", lambda match: match[1] or f"\\{match[0]}", text)
