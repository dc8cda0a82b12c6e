"""Text that is recorded in English and shown in the reader's language, such as an event's detail.

A journal must be the same in every language, because programs read it and replays compare it.
"""

from redislab.i18n.messages import tr


def tr_record(text: str, /, **values: object) -> str:
    """Return a message in English, which `shown` can turn into the current language later."""
    english, translation = text.format_map(values), tr(text, **values)
    if translation == english:
        return english
    record = _Record(english)
    record.translation = translation
    return record


def shown(text: str) -> str:
    """Return the translation of a result of `tr_record`, and any other text as it is."""
    return text.translation if isinstance(text, _Record) else text


class _Record(str):
    """An English text that carries its translation."""

    __slots__ = ("translation",)
    translation: str
