"""Generate pages and parts of pages from the project's data. Start with `inserts.py`.

It expands the directives in Markdown pages, such as the charts of `client_results.py`.
`credits.py` and `status.py` each write a whole page.
"""
