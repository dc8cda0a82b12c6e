"""Code completion for the website's cell editor, from the variables of earlier cells."""

import builtins
import inspect
import re
from typing import Any, get_type_hints

from redislab.signatures import signature_of

_TRAILING_NAME = re.compile(r"(?:[A-Za-z_]\w*\.)*[A-Za-z_]?\w*\Z")
_UNCLOSED_CALL_PATTERN = re.compile(r"([A-Za-z_][\w.]*)\((?:[^()]|\([^()]*\))*\Z")
# NameError: a property's type may be imported only under TYPE_CHECKING.
_UNRESOLVED = (AttributeError, KeyError, NameError, TypeError, ValueError)
COMPLETIONS_MAX = 200


def complete(namespace: dict[str, Any], before: str) -> tuple[int, list[dict[str, str]]]:
    """Return the completions for the text before the cursor.

    The result is the start index of the word being typed, and the candidates. Each candidate has a
    "label", an "info" (the first line of its docstring) and a "type" that selects its icon.
    """
    found = _TRAILING_NAME.search(before)
    word = found[0] if found else ""
    path, _, prefix = word.rpartition(".")
    start = len(before) - len(prefix)
    try:
        if path:
            target = _resolve(namespace, path)
            names = {name: inspect.getattr_static(target, name, None) for name in dir(target)}
        else:
            names = _keyword_arguments(namespace, before[:start]) | namespace | vars(builtins)
    except _UNRESOLVED:
        return start, []
    include_private = prefix.startswith("_")
    candidates = [
        {"label": name, "info": _doc_summary(value), "type": _completion_type(value)}
        for name, value in names.items()
        if name.startswith(prefix) and (include_private or not name.startswith("_"))
    ]
    return start, candidates[:COMPLETIONS_MAX]


def _resolve(namespace: dict[str, Any], path: str) -> Any:
    """Return the object that a dotted name refers to.

    A property resolves to its annotated return type, because evaluating it may take time in a lab.
    """
    first, *rest = path.split(".")
    value = namespace[first] if first in namespace else vars(builtins)[first]
    for name in rest:
        static = inspect.getattr_static(value, name)
        if isinstance(static, property) and static.fget:
            value = get_type_hints(static.fget)["return"]
        else:
            value = getattr(value, name)
    return value


def _keyword_arguments(namespace: dict[str, Any], before: str) -> dict[str, Any]:
    """Return the keyword argument names of the call that is being typed."""
    call = _UNCLOSED_CALL_PATTERN.search(before)
    if call is None:
        return {}
    try:
        parameters = signature_of(_resolve(namespace, call[1])).parameters.values()
    except _UNRESOLVED:
        return {}
    kinds = (inspect.Parameter.KEYWORD_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
    return {
        f"{parameter.name}=": _KeywordArgumentMarker
        for parameter in parameters
        if parameter.kind in kinds
    }


class _KeywordArgumentMarker:
    """an argument of this call"""  # noqa: D415 - shown beside its name


def _doc_summary(value: Any) -> str:
    doc = inspect.getdoc(value) if callable(value) or isinstance(value, property) else ""
    return (doc or "").partition("\n")[0]


def _completion_type(value: Any) -> str:
    """Return the editor's category for a value: class, property, function or variable."""
    if isinstance(value, type):
        return "class" if value is not _KeywordArgumentMarker else "property"
    if isinstance(value, property):
        return "property"
    return "function" if callable(value) else "variable"
