"""Exercise sheet grading: translate a notebook's cell into Python statements, without IPython.

A magic that wraps Python (`%%time`, `%time x = ...`) is replaced by that Python. Help queries
(`x?`) and automagics (`pip install x`) become `pass`. Any other magic or shell escape becomes a
call of `get_ipython()`, which `interpreter.py` provides.

Line numbers are preserved, except after a cell magic that wraps Python and was exported as a
one-line `run_cell_magic` call: its body expands to several lines.
"""

import ast
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from types import CodeType

from redislab.sheets.bridge.messages import describe_error

# Magics whose argument or body is Python.
_PYTHON_MAGICS = frozenset({"time", "timeit", "prun", "capture", "memit"})
_MAGIC_OPTIONS = re.compile(r"^(?:(?:-[nrplsTDv]\s*\S+|-[a-z]+|--[\w-]+)(?:\s+|$))*")
_ASSIGNMENT_PREFIX = r"(?P<target>[\w.,\[\]()*'\" ]+?\s*=\s*)?"
_MAGIC_OR_SHELL_LINE = re.compile(
    rf"(?P<indent>\s*){_ASSIGNMENT_PREFIX}(?P<sign>%%|%|!)(?P<rest>(?!=).*)", re.DOTALL
)
_HELP_QUERY_LINE = re.compile(r"(\s*)(?:\?.*|[\w.*%\[\]]+\?\??)\s*")
_AUTOMAGIC = re.compile(r"(\s*)((?:pip3?|conda|mamba) +(?:-\S+ +)*[a-z]\w+(?: .*)?|ls|pwd)\s*")
_EXPORTED_MAGIC_CALL = re.compile(r"(\s*)get_ipython\(\)\.run_(line|cell)_magic(\(.*\))\s*")
# The tokens that decide where a logical line ends: comments, strings, brackets, line breaks.
_TOKEN = re.compile(
    r"""\#[^\n]*|'''(?:\\.|[^\\])*?'''|\"\"\"(?:\\.|[^\\])*?\"\"\"|'(?:\\.|[^\\'\n])*'"""
    r"""|"(?:\\.|[^\\"\n])*"|\\\n|[][(){}\n]""",
    re.DOTALL,
)
# Matches a line that continues the previous top-level statement.
_BLOCK_CONTINUATION = re.compile(r"\s|#|$|(?:else|elif|except|finally)\b")


@dataclass(frozen=True)
class Statement:
    """A top-level statement of a cell.

    Attributes:
        node: The syntax tree.
        text: The source code.
    """

    node: ast.stmt
    text: str


@dataclass(frozen=True)
class ParsedCell:
    """A cell split into statements.

    Attributes:
        statements: The statements that are valid Python.
        error: The syntax error that keeps the cell as a whole from running, or "".
    """

    statements: tuple[Statement, ...]
    error: str = ""


def parse(text: str) -> ParsedCell:
    """Split a code cell into statements."""
    text = re.sub(r"\r\n?", "\n", text)
    with suppress(SyntaxError, ValueError, RecursionError, MemoryError):
        if "_magic(" not in text:
            return ParsedCell(_statements(text))
    lines = list(_translated(text))
    try:
        return ParsedCell(_statements("".join(lines)))
    except (SyntaxError, ValueError, RecursionError, MemoryError) as failure:
        error = describe_error(failure).replace("<unknown>, ", "")
    blocks: list[str] = []
    for line in lines:
        if blocks and (_BLOCK_CONTINUATION.match(line) or re.fullmatch(r"(@.*\n)+", blocks[-1])):
            blocks[-1] += line
        else:
            blocks.append(line)
    found: list[Statement] = []
    for block in blocks:
        with suppress(SyntaxError, ValueError, RecursionError, MemoryError):
            found += _statements(block)
    return ParsedCell(tuple(found), error)


def code_in_prose(text: str) -> str:
    """Remove the Markdown around code: fences, and backticks that enclose a line."""
    text = re.sub(r"^[ \t]*(?:```|~~~).*$", "", text, flags=re.MULTILINE)
    return re.sub(r"^`(.+)`[ \t]*$", r"\1", text, flags=re.MULTILINE)


def names_used(code: CodeType) -> Iterator[str]:
    """Yield the global names and attributes that compiled code refers to, nested code included."""
    yield from code.co_names
    for each in code.co_consts:
        if isinstance(each, CodeType):
            yield from names_used(each)


def assigned_names(node: ast.AST) -> set[str]:
    """Return the names that a statement assigns in its own scope."""
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return {node.name}
    if isinstance(node, ast.Name):
        return {node.id} if isinstance(node.ctx, ast.Store) else set()
    if isinstance(node, ast.Lambda | ast.comprehension):
        return set()
    return {name for child in ast.iter_child_nodes(node) for name in assigned_names(child)}


def is_leftover(node: ast.stmt, name: str) -> bool:
    """Whether a statement only uses a name as the variable of loops that run to their end."""
    loops = [
        each
        for each in ast.walk(node)
        if isinstance(each, ast.For) and name in assigned_names(each.target)
    ]
    stores = sum(
        isinstance(each, ast.Name) and each.id == name and isinstance(each.ctx, ast.Store)
        for each in ast.walk(node)
    )
    searches = any(isinstance(each, ast.Break) for loop in loops for each in ast.walk(loop))
    return 0 < len(loops) == stores and not searches


def _statements(code: str) -> tuple[Statement, ...]:
    """Parse Python code into its top-level statements, each with its source text."""
    lines = code.split("\n")
    found = []
    for node in ast.parse(code).body:
        first = min(each.lineno for each in (node, *getattr(node, "decorator_list", ())))
        found.append(Statement(node, "\n".join(lines[first - 1 : node.end_lineno])))
    return tuple(found)


def _translated(text: str) -> Iterator[str]:
    """Yield the logical lines of a cell as Python."""
    text, position = _unindented(text) + "\n", 0
    while position < len(text):
        end = text.index("\n", position) + 1
        line = text[position : end - 1]
        escape = _MAGIC_OR_SHELL_LINE.fullmatch(line)
        if escape and escape["sign"] == "%%":
            name, _, options = escape["rest"].partition(" ")
            yield from _cell_magic(name.strip(), options.strip(), text[end:])
            return
        if found := _HELP_QUERY_LINE.fullmatch(line) or _AUTOMAGIC.fullmatch(line):
            is_variable = line.strip() in {"ls", "pwd"} and bool(found[1])
            yield f"{line}\n" if is_variable else f"{found[1]}pass\n"
        elif escape and not (
            escape["sign"] == "%" and _magic_name(escape["rest"]) in _PYTHON_MAGICS
        ):
            while text[end - 2 : end] == "\\\n" and end < len(text):
                end = text.index("\n", end) + 1
            command = escape["rest"].strip()
            arguments = (_magic_name(command), command.partition(" ")[2])
            call = f"system({command!r})" if escape["sign"] == "!" else f"run_line_magic{arguments}"
            yield f"{escape['indent']}{escape['target'] or ''}get_ipython().{call}"
            yield "\n" * text.count("\n", position, end)
        else:
            end = _end_of_logical_line(text, position)
            yield from _unwrapped(text[position:end])
        position = end


def _magic_name(command: str) -> str:
    return command.strip().partition(" ")[0]


def _unwrapped(line: str) -> Iterator[str]:
    """Remove a `%time` from a line, also in the form that an export as a script gives it."""
    if exported := _EXPORTED_MAGIC_CALL.fullmatch(line):
        with suppress(SyntaxError, ValueError, TypeError):
            name, options, *body = map(str, ast.literal_eval(exported[3]))
            if name in _PYTHON_MAGICS and body and not exported[1]:
                yield from _cell_magic(name, options, body[0])
                return
            if name in _PYTHON_MAGICS:
                line = f"{exported[1]}%{name} {options}\n"
    if escape := _MAGIC_OR_SHELL_LINE.fullmatch(line):
        code = _MAGIC_OPTIONS.sub("", escape["rest"].strip().partition(" ")[2].strip()) or "None"
        line = f"{escape['indent']}{escape['target'] or ''}{code}\n"
    yield line


def _cell_magic(name: str, options: str, body: str) -> Iterator[str]:
    """Translate a `%%name` cell magic into lines of Python."""
    if name not in _PYTHON_MAGICS:
        yield f"get_ipython().run_cell_magic({name!r}, {options!r}, {body[:-1]!r})\n"
        return
    rest = _MAGIC_OPTIONS.sub("", options)
    if name == "capture" and rest.isidentifier():
        yield f"{rest} = get_ipython().run_line_magic('capture', '')\n"
    else:
        yield f"{rest if name == 'timeit' else ''}\n"  # its first line is setup code
    yield from _translated(body)


def _unindented(text: str) -> str:
    """Remove prompts and the first line's indentation, as IPython does with pasted code."""
    if re.match(r"\s*>>> ", text):
        text = re.sub(r"^[ \t]*(?:>>>|\.\.\.)(?: |$)", "", text, flags=re.MULTILINE)
    elif re.match(r"\s*In \[\d+\]: ", text):
        text = re.sub(r"^[ \t]*(?:In \[\d+\]|\.{3,}): ?", "", text, flags=re.MULTILINE)
    indent = re.match(r"(?:[ \t]*\n)*([ \t]*)", text)
    assert indent is not None, "the pattern matches any text"
    return re.sub(rf"^{indent[1]}", "", text, flags=re.MULTILINE)


def _end_of_logical_line(text: str, start: int) -> int:
    """Find the first line break outside of strings and brackets."""
    depth = 0
    for token in _TOKEN.finditer(text, start):
        if token[0] == "\n" and depth <= 0:
            return token.end()
        depth += (token[0] in {"(", "[", "{"}) - (token[0] in {")", "]", "}"})
    return text.index("\n", start) + 1  # an unclosed bracket spoils only its own line
