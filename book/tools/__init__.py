"""Build tools for the website: run the notebooks, generate the pages, and serve them.

Start with `build.py`. `lessons.py` reads the table of contents, and `minutes.py` estimates each
lesson's reading time. `runner.py` runs the out-of-date lessons in the order that `schedule.py`
chooses, and `execute.py` runs one notebook and caches the result. `inputs.py` fingerprints what
a run depends on, and `kernels.py` gets kernels from `fork_server.py`.

`outputs.py` makes outputs work without a kernel, `notices.py` adds a notice to a lesson that failed
or has not run, `site.py` assembles the sources for Jupyter Book, and `inserts.py` adds a recording
and a table to Markdown pages. `pages.py` keeps Sphinx running between lessons, so each costs one
second instead of ten. `credits.py` generates the credits page and collects the license texts, and
`manifest.py` lists the files that a reader needs offline. `parser_race.py` works around a bug of
Python 3.11 in the steps that run in parallel.

`editions.py` generates a translated edition's pages and notebooks, `edition_settings.py` its
settings, and `translation/` maintains the catalogs.

`solutions.py` makes cells of a lesson's folded solutions, and `reader_notebooks.py` makes the
index and the copies for JupyterLab. `downloads.py` makes a lesson's download, in which `links.py`
changes the links.

For an instructor's own course, `dropped.py` finds the pages that it leaves out, `written_in.py`
those that need no translation, and `course_notices.py` reports what may be a mistake.

`public.py` finds the public API, `reference.py` generates its pages with the help of
`docstrings.py`, and `command_reference.py` generates the page for the command line.

`serve.py` serves the site. While lessons are running, it injects `building.js` into its responses,
so the site's files never contain that script.

`alive.py` builds the runtime for labs and cells in the browser, from the Python files that
`bundle.py` collects and the modules that `editor.py` publishes. `install.py` installs the Python
packages, `node.py` provides Node.js and npm packages, and `jslint.py` checks the JavaScript.
`published.py` has the allow-lists of the files that may reach the website.
"""
