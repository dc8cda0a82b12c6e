"""Generate the references of the API and the command line. Start with `reference.py`.

It writes pages for the names that `public.py` reads from `names.yml`, with the text that
`docstrings.py` converts. `command_reference.py` writes the page for the command line.
"""
