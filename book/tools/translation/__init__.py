"""Maintain the catalogs of the book's translations: `python -m book.tools.translation --help`.

`sources.py` finds the English texts, `catalogs.py` keeps the .po files in step with them, and
`agreement.py` checks a translation against its English.
"""
