"""Convert a lesson's notebook for its page, or for a reader's Jupyter. Start with `outputs.py`.

It makes outputs work without a kernel. `notices.py` marks a lesson that failed or has not run, and
`questions.py` keeps a reader's answers when a question is reworded. `standalone.py` finds the cells
that never become stale.

`reader_notebooks.py` makes the index and the copies for JupyterLab. `downloads.py` makes a lesson's
download, with the help of `links.py` and `admonitions.py`.
"""
