"""Maintain the catalogs of the book's translations: `python -m book.tools.translation --help`.

Start with `__main__.py`. `sources.py` finds the English texts, those of the planner with
`planner_rules.py`. `catalogs.py` keeps the .po files in step with them, and `agreement.py` checks a
translation against its English. `shared_strings.py` finds translated strings that another cell
depends on, and `written_in.py` recognizes a text that needs no translation.
"""
