"""Assemble the sources for Jupyter Book, build them, and publish the site. Start with `site.py`.

`pages.py` keeps Sphinx running between lessons. `edition_settings.py` writes an edition's settings,
`redirects.py` the pages at old URLs, `splits.py` what has moved between lessons, `manifest.py` the
list of files for offline use, and `search_index.py` the sections that the search ranks.
`comments.py` makes the views' scripts smaller.

For an instructor's own course, `dropped.py` finds the pages that it leaves out, and
`course_notices.py` reports what may be a mistake.
"""
