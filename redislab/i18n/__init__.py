"""Translations: show the labs' text in the reader's language.

The English text is the key of its translation, in the gettext catalogs under `redislab/locale`.
`messages.py` has the functions that code calls when it displays text:

```python
tr("{node} is down.", node=name)
trn("{count} write was lost.", "{count} writes were lost.", lost)
```

A message is a whole sentence or label, in one literal, with named placeholders. Translate when
displaying, never at import, and never decide anything by a translated text. What a lab records
in its journal goes through `records.py` instead.

`catalog.py` reads the catalogs. `notebook.py` translates a lesson or a sheet before it runs, with
`markdown.py` for its prose, which `myst.py` parses, and `code.py` for its strings and comments.
`typed_text.py` handles the full-width characters that input methods type, and `names.py` words
the error for a mistyped name.
"""

from redislab.i18n.messages import (
    ENGLISH,
    UNTRANSLATED_MARK,
    current_language,
    join_list,
    join_sentences,
    languages,
    set_language,
    tr,
    tr_label,
    tr_noop,
    trc,
    trn,
    use_language,
)

__all__ = [
    "ENGLISH",
    "UNTRANSLATED_MARK",
    "current_language",
    "join_list",
    "join_sentences",
    "languages",
    "set_language",
    "tr",
    "tr_label",
    "tr_noop",
    "trc",
    "trn",
    "use_language",
]
