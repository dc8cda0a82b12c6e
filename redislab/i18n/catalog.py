"""Read a gettext catalog (a .po file) into a lookup table.

The package reads the .po files themselves, so an installation needs neither a compile step nor
Babel, which the book's tools use to write them.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

PLURAL_PERIOD = 100
"""From 100 on, every language's plural form depends only on the last two digits."""

_CONTEXT_SEPARATOR = "\x04"  # as in gettext's .mo files
_LINE = r'(msgctxt|msgid_plural|msgid|msgstr(?:\[\d+\])?)?\s*"(.*)"'
_ESCAPES = {"n": "\n", "t": "\t", "r": "\r"}


class CatalogError(ValueError):
    """A catalog is malformed; the message says where."""


@dataclass(frozen=True)
class Catalog:
    """The finished translations of one catalog. Fuzzy and empty entries are left out.

    Attributes:
        messages: The translated forms of each English text.
        plurals: The index of the plural form for each count below 200.
        headers: The catalog's header fields, such as `Language`.
    """

    messages: Mapping[str, Sequence[str]] = field(default_factory=dict)
    plurals: Sequence[int] = ()
    headers: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, text: str) -> Catalog:
        """Read the text of a .po file. Raises CatalogError."""
        messages: dict[str, list[str]] = {}
        headers: dict[str, str] = {}
        for entry in _entries(text):
            forms = [value for name, value in entry.items() if name.startswith("msgstr")]
            if not entry.get("msgid"):
                lines = (line.partition(":") for line in "".join(forms).splitlines())
                headers = {name: value.strip() for name, _, value in lines}
            elif forms and all(forms) and "fuzzy" not in entry:
                messages[_key(entry["msgid"], entry.get("msgctxt", ""))] = forms
        return cls(messages, _plural_table(headers.get("Plural-Forms", "")), headers)

    def get(self, text: str, context: str = "", count: float | None = None) -> str | None:
        """Return the translation of an English text, in the form for `count`, or None."""
        forms = self.messages.get(_key(text, context))
        if forms is None:
            return None
        if count is None or not self.plurals:
            return forms[0]
        if count != int(count):
            return forms[-1]
        whole = abs(int(count))
        index = self.plurals[min(whole, PLURAL_PERIOD + whole % PLURAL_PERIOD)]
        return forms[min(index, len(forms) - 1)]

    def to_plain(self) -> dict[str, Any]:
        """Return the catalog as JSON data, for `static/i18n.js` and for `Catalog(**plain)`."""
        return {"messages": dict(self.messages), "plurals": list(self.plurals)}


def _key(text: str, context: str) -> str:
    return f"{context}{_CONTEXT_SEPARATOR}{text}" if context else text


def _entries(text: str) -> Iterator[dict[str, str]]:
    """Yield each entry's fields by keyword, with the key "fuzzy" if it has that flag."""
    entry: dict[str, str] = {}
    keyword = ""
    pattern = re.compile(_LINE)
    for number, line in enumerate(map(str.strip, text.removeprefix("\ufeff").split("\n")), 1):
        if keyword.startswith("msgstr") and not line.startswith(('"', "msgstr")):
            yield entry
            entry, keyword = {}, ""
        if line.startswith("#~"):  # an obsolete entry, with the flags above it
            entry = {}
        elif line.startswith("#,") and "fuzzy" in line:
            entry["fuzzy"] = ""
        elif line and not line.startswith("#"):
            found = pattern.fullmatch(line)
            if not found or not (keyword := found[1] or keyword):
                raise CatalogError(f"line {number} is not part of an entry: {line[:60]}")
            value = re.sub(r"\\(.)", lambda each: _ESCAPES.get(each[1], each[1]), found[2])
            entry[keyword] = entry.get(keyword, "") + value
    if keyword:
        yield entry


def _plural_table(header: str) -> list[int]:
    """Evaluate a Plural-Forms header for the counts below 200, so scripts need no parser for it."""
    expression = header.partition("plural=")[2].rstrip("; ")
    if expression.strip("()") in {"", "0"}:
        return []
    from gettext import c2py

    try:
        return list(map(c2py(expression), range(2 * PLURAL_PERIOD)))
    except ValueError as problem:
        raise CatalogError(f"the Plural-Forms header is invalid: {problem}") from None
