"""Translate the strings and comments of a notebook's code cell, and leave its logic alone.

An f-string is translated as a template, whose placeholders are named after its expressions. A
string's context is the call that it is in, so a catalog can translate "master" in a table's heading
and keep it in a comparison. Where the contexts don't differ, a lesson has a table of labels: in
`{"pause": "pause"}`, a value that repeats its key has the context "label".
"""

import ast
import io
import json
import re
import tokenize
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise

from redislab.i18n.markdown import COMMENT, Translate
from redislab.i18n.spacing import FULL_WIDTH_PUNCTUATION, wrap

LINE_WIDTH = 78

PLURAL_SUFFIX = "plural"
"""The placeholder for an expression that adds an English "s". A translation may leave it out."""

_NAME_METHODS = frozenset({
    "add_button", "check", "cli", "client", "cluster_command", "config_get", "config_set", "cut",
    "delay", "deploy", "eval", "execute", "execute_command", "feature", "get", "given", "grade",
    "hget", "hset", "info", "kill", "object", "restart", "rpush", "sadd", "set", "split", "start",
    "suggest", "which",
})  # fmt: skip
"""Methods whose positional arguments are commands, keys, separators or the names of controls."""

_NAME_CALLS = re.compile(r"\w*Lab|Arrival|Path|Sheet|getattr|hasattr")
_NAME_KEYWORDS = frozenset({
    "_type", "color", "distribution", "fill", "hash", "match", "mode", "password", "rangemode",
    "seed", "student", "tone", "world",
})  # fmt: skip
_WORLDS_AND_COLORS = frozenset({
    "sim", "live", "redis", "good", "bad", "amber", "blue", "gray", "red", "teal", "violet",
})  # fmt: skip
_PLACEHOLDER = re.compile(r"\{\{|\}\}|\{(\w+)[^{}]*\}")


@dataclass(frozen=True)
class Template:
    """A string literal as a translator sees it.

    Attributes:
        text: The text. In an f-string, each expression is replaced by a name.
        fields: The expression behind each name.
    """

    text: str
    fields: dict[str, ast.FormattedValue]

    @classmethod
    def of(cls, node: ast.Constant | ast.JoinedStr) -> Template:
        """Return the template of a string literal."""
        if isinstance(node, ast.Constant):
            return cls(str(node.value), {})
        text = ""
        fields: dict[str, ast.FormattedValue] = {}
        for part in node.values:
            if isinstance(part, ast.FormattedValue):
                stem = name = _field_name(part.value)
                number = 1
                while name in fields and ast.dump(fields[name]) != ast.dump(part):
                    number += 1
                    name = f"{stem}{number}"
                fields[name] = part
                text += f"{{{name}}}"
            elif isinstance(part, ast.Constant):
                text += str(part.value).replace("{", "{{").replace("}", "}}")
        return cls(text, fields)


def translate_code(source: str, translate: Translate) -> str:
    """Return a cell's code with its strings and comments translated."""
    if source.startswith("%%"):
        return source
    python = re.sub(r"(?m)^%[a-z].*", lambda magic: " " * len(magic[0].encode()), source)
    lines = source.split("\n")
    starts = [0]
    for line in lines:
        starts.append(starts[-1] + len(line) + 1)

    def offset(row: int | None, byte: int | None) -> int:
        assert row is not None
        return starts[row - 1] + len(lines[row - 1].encode()[:byte].decode())

    edits: list[tuple[int, int, str]] = []
    tree = ast.parse(python)
    translated: dict[ast.AST, str] = {}
    for node, context in _literals(tree, ""):
        start, end = (
            offset(node.lineno, node.col_offset),
            offset(node.end_lineno, node.end_col_offset),
        )
        column = start - starts[node.lineno - 1]
        if new := _translate_literal(node, context, translate, source[start:end], column):
            edits.append((start, end, new))
            translated[node] = new
    for last in _prints_without_spaces(tree, translated):
        end = offset(last.end_lineno, last.end_col_offset)
        edits.append((end, end, ', sep=""'))
    for (row, column), (end_row, end_column), text in _comments(python):
        if (new := translate(text, COMMENT) or text) != text:
            is_alone = not lines[row - 1][:column].strip()
            parts = wrap(new, LINE_WIDTH - column - 2) if is_alone else [new]
            comment = ("\n" + " " * column).join(f"# {part.strip()}" for part in parts)
            edits.append((starts[row - 1] + column, starts[end_row - 1] + end_column, comment))
    for start, end, new in sorted(edits, reverse=True):
        source = source[:start] + new + source[end:]
    return source


def literals(tree: ast.AST) -> Iterator[tuple[ast.Constant | ast.JoinedStr, str]]:
    """Yield the string literals of a cell that get translated, each with its context."""
    for node, context in _literals(tree, ""):
        template = Template.of(node)
        if _is_prose(template.text) or _is_padded_row(template):
            yield node, context
        for field in template.fields.values():
            yield from literals(field.value)


def _literals(node: ast.AST, context: str) -> Iterator[tuple[ast.Constant | ast.JoinedStr, str]]:
    """Yield the string literals under a node that may be prose, each with its context."""
    match node:
        case ast.Expr(value=ast.Constant(value=str()) as docstring):
            yield docstring, "docstring"
        case ast.JoinedStr() | ast.Constant(value=str()):
            if context != "name":
                yield node, context or "value"
        case ast.Call(func=function, args=arguments, keywords=keywords):
            name = getattr(function, "attr", getattr(function, "id", "call"))
            is_method = isinstance(function, ast.Attribute)
            takes_names = (is_method and name in _NAME_METHODS) or _NAME_CALLS.fullmatch(name)
            yield from _literals(function, context)
            for index, argument in enumerate(arguments):
                is_default = name == "get" and index == 1
                yield from _literals(argument, "name" if takes_names and not is_default else name)
            for keyword in keywords:
                yield from _literals(
                    keyword.value, "name" if keyword.arg in _NAME_KEYWORDS else name
                )
        case ast.Subscript(value=value, slice=subscript):
            yield from _literals(value, context)
            yield from _literals(subscript, "subscript")
        case ast.Dict(keys=keys, values=values) if not context:
            for key, value in zip(keys, values, strict=True):
                yield from _literals(key, "key") if key else ()
                is_label = key is not None and ast.dump(key) == ast.dump(value)
                yield from _literals(value, "label" if is_label else context)
        case _:
            inner = "comparison" if isinstance(node, ast.Compare) else context
            for child in ast.iter_child_nodes(node):
                yield from _literals(child, inner)


def _prints_without_spaces(tree: ast.AST, translated: dict[ast.AST, str]) -> Iterator[ast.expr]:
    """Yield the last argument of each `print` whose spaces would all touch wide punctuation."""
    ending = re.compile(f'[{FULL_WIDTH_PUNCTUATION}] *"$')
    beginning = re.compile(f'f?"[{FULL_WIDTH_PUNCTUATION}]')
    for node in ast.walk(tree):
        match node:
            case ast.Call(func=ast.Name(id="print"), args=[_, *_, last], keywords=[]):
                # An argument in parentheses of its own ends before them.
                is_bare = (last.end_lineno, last.end_col_offset) == (
                    node.end_lineno,
                    (node.end_col_offset or 0) - 1,
                )
                has_star = any(isinstance(each, ast.Starred) for each in node.args)
                gaps = pairwise(translated.get(each, "") for each in node.args)
                is_tight = all(ending.search(a) or beginning.match(b) for a, b in gaps)
                if is_bare and is_tight and not has_star:
                    yield last


def _is_prose(text: str) -> bool:
    words = _PLACEHOLDER.sub("X", text).strip()
    if words in _WORLDS_AND_COLORS or "redis.call" in words:
        return False
    if text == ", " or re.fullmatch(r"X\.|X([,:] X)+", words):  # punctuation differs, too
        return True
    if not re.search(r"\s", words):  # a single word, unless it looks like a key or an identifier
        return bool(re.fullmatch(r"\(?[A-Za-z][a-z]+(?:[-'/][a-z]+)*[.:?!,)]?", words))
    return bool(re.search(r"(?<![\w:-])[A-Za-z][a-z]", words))


def _is_padded_row(template: Template) -> bool:
    """Detect f"{name:15} {value}". Wide characters defeat padding, so the order may change."""
    found = re.fullmatch(r"\{(\w+)\}( \{\w+\})+", template.text)
    field = template.fields.get(found[1]) if found else None
    return field is not None and bool(re.search(r":\d+\}$", _field_source(field)))


def _translate_literal(
    node: ast.Constant | ast.JoinedStr,
    context: str,
    translate: Translate,
    written: str = "",
    column: int = 0,
) -> str:
    """Return the source of a translated literal, or "" if nothing in it changes."""
    template = Template.of(node)
    text, core = template.text, template.text.strip()
    if (_is_prose(text) or _is_padded_row(template)) and (new := translate(core, context)):
        text = re.sub(f"(?<=[{FULL_WIDTH_PUNCTUATION}]) $", "", text.replace(core, new, 1))
        if re.fullmatch(r" [A-Z{].*\.", template.text) and re.search(
            f"[{FULL_WIDTH_PUNCTUATION}]$", text
        ):
            text = text.lstrip()  # the space after the sentence that this one is appended to
    inner = [
        _translate_nested(field.value, translate)
        for name, field in template.fields.items()
        if not name.startswith(PLURAL_SUFFIX)
    ]
    if text == template.text and not any(inner):
        return ""
    if not template.fields and re.match(r'\w?"""', written):
        return '"""' + text.replace("\\", "\\\\").replace('"', '\\"') + '"""'
    # Only a literal that had several lines is sure to be inside brackets.
    is_wrapped = "\n" in written and not re.match(r"\w*('''|\"\"\")", written)
    parts = wrap(text, max(LINE_WIDTH - column - 5, 30)) if is_wrapped else [text]
    separator = "\n" + " " * column
    if isinstance(node, ast.Constant):
        return separator.join(map(_quoted, parts))

    def expression(found: re.Match[str]) -> str:
        return _field_source(template.fields[found[1]]) if found[1] else found[0]

    return separator.join(
        ("f" if re.search("[{}]", part) else "") + _PLACEHOLDER.sub(expression, _quoted(part))
        for part in parts
    )


def _translate_nested(expression: ast.expr, translate: Translate) -> bool:
    """Translate the literals in an f-string's expression in place; return whether any changed."""
    changed = False
    for node, context in list(_literals(expression, "")):
        if not (source := _translate_literal(node, context, translate)):
            continue
        match node, ast.parse(source, mode="eval").body:
            case ast.Constant(), ast.Constant() as new:
                node.value = new.value
            case ast.JoinedStr(), ast.JoinedStr() as new:
                node.values = new.values
            case ast.JoinedStr(), other:
                node.values = [ast.FormattedValue(other, -1, None)]
        changed = True
    return changed


def _field_source(field: ast.FormattedValue) -> str:
    """Return a field of an f-string as source code, with its braces."""
    expression = ast.unparse(field.value)
    conversion = "" if field.conversion == -1 else f"!{chr(field.conversion)}"
    spec = ""
    if isinstance(field.format_spec, ast.JoinedStr):
        spec = ":" + "".join(
            _field_source(part) if isinstance(part, ast.FormattedValue) else Template.of(part).text
            for part in field.format_spec.values
            if isinstance(part, ast.FormattedValue | ast.Constant)
        )
    return f"{{{' ' * expression.startswith('{')}{expression}{conversion}{spec}}}"


def _field_name(node: ast.expr) -> str:
    """Return a short name for an expression, such as `queries` for `len(trial.queries)`."""
    constants = {each.value for each in ast.walk(node) if isinstance(each, ast.Constant)}
    if "s" in constants and isinstance(node, ast.IfExp | ast.BinOp):
        return PLURAL_SUFFIX
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name.strip("_").lower() or "value"
        case ast.Subscript(slice=ast.Constant(value=str(key))) if key.isidentifier():
            return key
        case (
            ast.Subscript(value=inner)
            | ast.BinOp(left=ast.Constant(), right=inner)
            | ast.BinOp(left=inner)
            | ast.Call(func=ast.Name() | ast.Attribute(attr="join"), args=[inner, *_])
            | ast.Call(func=inner)
        ):
            return _field_name(inner)
    return "value"


def _quoted(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def _comments(source: str) -> list[tuple[tuple[int, int], tuple[int, int], str]]:
    """Return the start, end and text of each comment. Lines of one comment are joined."""
    found: list[tuple[tuple[int, int], tuple[int, int], str]] = []
    continued_at = None
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type != tokenize.COMMENT or not token.string.startswith("# "):
            continue
        is_alone = token.line.lstrip().startswith("#")
        start, text = token.start, token.string[2:].strip()
        if is_alone and start == continued_at:
            start, _, before = found.pop()
            text = f"{before} {text}"
        found.append((start, token.end, text))
        continued_at = (token.start[0] + 1, token.start[1]) if is_alone else None
    return [each for each in found if re.search("[a-z]{2}", each[2])]
