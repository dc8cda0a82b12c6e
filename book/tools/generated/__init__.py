"""Generate pages and parts of pages from the project's data. Start with `inserts.py`.

It expands the directives in Markdown pages, with `client_results.py`, `incidents.py` and
`playground.py`. `credits.py`, `function_sources.py` and `status.py` each write a whole page, and
`reviews.py` fills the chapters' reviews from their lessons, with `excerpts.py`.
"""
