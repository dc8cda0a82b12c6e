"""The current language, and the functions that translate a message into it.

`redislab/views/static/i18n.js` has the same functions for scripts.
"""

import re
import threading
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from importlib.resources import files

from redislab.i18n.catalog import Catalog
from redislab.i18n.spacing import SOFT_SPACE, resolve_spaces

ENGLISH = "en"
UNTRANSLATED_MARK = "[EN] "
"""The prefix of a text that appears in English because it has no current translation."""

_language = ENGLISH
_override = threading.local()  # the build makes pages and labs for different languages in parallel
_catalogs: dict[str, Catalog] = {}


def set_language(language: str) -> None:
    """Show labs, predictions and feedback in this language from now on, in the whole process.

    Redis's replies and logs stay in English, and so do exceptions that report a programming error,
    other than a mistyped name.

    Args:
        language: "en", or "zh" for Simplified Chinese. A region, as in "zh-CN", is ignored.

    Raises:
        ValueError: There is no translation into this language.
    """
    global _language
    _language, _override.language = _load(language), ""


def current_language() -> str:
    """Return the code of the language that text is shown in."""
    return getattr(_override, "language", "") or _language


@contextmanager
def use_language(language: str) -> Iterator[None]:
    """Set this thread's language for the duration of a `with` block."""
    before = getattr(_override, "language", "")
    _override.language = _load(language)
    try:
        yield
    finally:
        _override.language = before


def languages() -> list[str]:
    """Return the codes of English and of every language that has catalogs."""
    folder = files("redislab").joinpath("locale")
    found = [each.name for each in folder.iterdir() if each.is_dir()] if folder.is_dir() else []
    return list(dict.fromkeys([ENGLISH, *sorted([*found, *_catalogs])]))


def language_code(language: str) -> str:
    """Return the code for a language as people type it, such as zh_CN. Raises ValueError."""
    typed = language.strip().lower().replace("_", "-")
    for code in (typed, typed.partition("-")[0]):
        if code == ENGLISH or code in _catalogs or code in languages():
            return code
    raise ValueError(f"no translation into {language!r}; choose from {', '.join(languages())}")


@cache
def read_catalog(language: str, domain: str) -> Catalog:
    """Return a language's catalog for "python" or "javascript"; it is empty if there is no file."""
    file = files("redislab").joinpath("locale").joinpath(language).joinpath(f"{domain}.po")
    return Catalog.parse(file.read_text(encoding="utf-8")) if file.is_file() else Catalog()


def install(language: str, catalog: Catalog) -> None:
    """Provide a language's catalog where the package has no catalog files, as in a browser."""
    _catalogs[language] = catalog


def tr(text: str, /, **values: object) -> str:
    """Translate a message, and fill in its placeholders as `str.format` does."""
    return _translate(text, text, values)


def trn(singular: str, plural: str, count: float, /, **values: object) -> str:
    """Translate a message whose form depends on a number, which is the placeholder `count`."""
    english = singular if count == 1 else plural
    return _translate(singular, english, {"count": count, **values}, count=count)


def trc(context: str, text: str, /, **values: object) -> str:
    """Translate a message whose English has several meanings, which `context` tells apart."""
    return _translate(text, text, values, context=context)


def tr_noop(text: str) -> str:
    """Return a text unchanged, and list it in the catalog for a later `tr` or `tr_label`."""
    return text


def tr_label(name: str) -> str:
    """Translate a name that may be a reader's own. One without a translation gets no mark."""
    catalog = _catalogs.get(current_language())
    return name if catalog is None else catalog.get(name) or name


def join_sentences(sentences: Iterable[str]) -> str:
    """Join the sentences that aren't empty, with a space unless the script uses none."""
    parts = [each for each in sentences if each]
    is_english = current_language() == ENGLISH
    return " ".join(parts) if is_english else resolve_spaces(SOFT_SPACE.join(parts))


def join_list(items: Iterable[str], *, conjunction: bool = True) -> str:
    """Return "a, b and c", or "a, b, c" without the conjunction."""
    *others, last = list(items) or [""]
    if not others:
        return last
    separator = trc("list separator", ", ").removeprefix(UNTRANSLATED_MARK)
    if not conjunction:
        return separator.join([*others, last])
    return trc("list", "{others} and {last}", others=separator.join(others), last=last)


def _load(language: str) -> str:
    """Read a language's catalog if necessary, and return its code."""
    code = language_code(language)
    if code != ENGLISH and code not in _catalogs:
        _catalogs[code] = read_catalog(code, "python")
    return code


def _translate(
    key: str,
    english: str,
    values: Mapping[str, object],
    context: str = "",
    count: float | None = None,
) -> str:
    catalog = _catalogs.get(current_language())
    if catalog is not None and key:
        template = catalog.get(key, context, count)
        if template is None:
            english = UNTRANSLATED_MARK + english
        elif not values:
            return template
        else:
            # Whether a value needs spaces around it depends on the script that it is in.
            template = re.sub(r" (?=\{)|(?<=\}) ", SOFT_SPACE, template)
            return resolve_spaces(template.format_map(values))
    return english.format_map(values) if values else english
