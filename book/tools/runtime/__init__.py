"""Pack the runtime for labs and cells in a browser, from `book/alive`. Start with `alive.py`.

It joins Pyodide, the Python files that `bundle.py` collects, and the scripts that `editor.py`
bundles.
"""
