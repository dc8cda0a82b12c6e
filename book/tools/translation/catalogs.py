"""Compare a catalog with the English texts that it is for, and bring it up to date."""

import sys
from collections.abc import Iterable, Iterator
from io import BytesIO
from pathlib import Path

from babel.messages import Catalog as BabelCatalog
from babel.messages.pofile import read_po, write_po

from book.tools.translation.agreement import disagreements
from book.tools.translation.sources import Message
from redislab.i18n.catalog import Catalog, CatalogError

_HEADER = """\
# Translated by a model. `python -m book.tools.translation --help` explains how to change this file.
msgid ""
msgstr ""
"Language: {locale}\\n"
"Content-Type: text/plain; charset=utf-8\\n"
"Plural-Forms: {plural_forms}\\n"

"""


def read(path: Path) -> Catalog:
    """Return the catalog at a path; it is empty if there is no file."""
    try:
        return Catalog.parse(path.read_text(encoding="utf-8")) if path.exists() else Catalog()
    except CatalogError as problem:
        raise CatalogError(f"{path}: {problem}") from None


def forms(catalog: Catalog, message: Message) -> list[str]:
    """Return the translated forms of a text; there are none if it is missing."""
    for context in dict.fromkeys([message.context, shared_context(message)]):
        counts = range(len(catalog.plurals) or 1) if message.plural else [None]
        found = [catalog.get(message.text, context, count) for count in counts]
        if found[0] is not None:
            return list(dict.fromkeys(filter(None, found)))
    return []


def shared_context(message: Message) -> str:
    """Return the context of the entry that a text gets, unless a translator adds a special one."""
    return message.context if message.kind == "message" else ""


def missing(catalog: Catalog, messages: Iterable[Message]) -> list[Message]:
    """Return the first occurrence of each text that has no current translation."""
    found: dict[tuple[str, str], Message] = {}
    for message in messages:
        if not forms(catalog, message):
            found.setdefault((message.text, shared_context(message)), message)
    return list(found.values())


def problems(catalog: Catalog, messages: Iterable[Message]) -> Iterator[tuple[Message, str]]:
    """Yield each text whose translation disagrees with it, and how."""
    for message in dict.fromkeys(messages):
        for translation in forms(catalog, message):
            found = [
                list(disagreements(english, translation, message.kind))
                for english in filter(None, (message.plural, message.text))
            ]
            if all(found):
                yield message, "; ".join(found[0])


def updated(path: Path, messages: Iterable[Message], locale: str) -> BabelCatalog:
    """Return the catalog at a path with an entry for each text, in their order, and no others.

    A changed text gets the translation of a similar one, marked as fuzzy, so that it isn't shown.
    """
    catalog = BabelCatalog(locale)
    if path.exists():
        catalog = read_po(BytesIO(path.read_bytes()), locale, abort_invalid=True)
    template = BabelCatalog()
    for message in messages:
        has_own_entry = catalog.get(message.text, message.context or None) is not None
        template.add(
            (message.text, message.plural) if message.plural else message.text,
            context=(message.context if has_own_entry else shared_context(message)) or None,
            locations=[(message.file, 0)] if message.kind == "message" else [],
        )
    # Looking for similar texts takes quadratic time, so only those that went away are candidates.
    gone = BabelCatalog(locale)
    for entry in catalog:
        if entry.id and template.get(_singular(entry.id), entry.context) is None:
            gone[entry.id] = entry
    gone.update(template, no_fuzzy_matching=not len(gone))
    catalog.update(template, no_fuzzy_matching=True)
    for entry in catalog:
        similar = gone.get(_singular(entry.id), entry.context) if entry.id else None
        if similar and similar.fuzzy and not any(entry.string or ""):
            entry.string, entry.previous_id = similar.string, similar.previous_id
            entry.flags.add("fuzzy")
    return catalog


def write(path: Path, catalog: BabelCatalog) -> None:
    """Write a catalog with one line for each text, and without dates, so that diffs stay small."""
    for entry in catalog:
        entry.flags &= {"fuzzy"}  # Babel takes "99% of" for a format
        if not entry.fuzzy:  # Babel reads the previous text back as a comment, which would stay
            entry.user_comments = [x for x in entry.user_comments if not x.startswith("| ")]
    body = BytesIO()
    # With no width, Babel still wraps an entry's previous text, inside its quotes.
    width = sys.maxsize
    write_po(body, catalog, width, omit_header=True, ignore_obsolete=True, include_previous=True)
    header = _HEADER.format(locale=catalog.locale_identifier, plural_forms=catalog.plural_forms)
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.new")
    temporary.write_bytes(header.encode() + body.getvalue().rstrip() + b"\n")
    temporary.replace(path)


def _singular(text: str | tuple[str, ...] | list[str]) -> str:
    return text if isinstance(text, str) else text[0]
