"""The tools that run the lessons, build the website and serve it. Start with `build.py`.

A module that is run by its name or its path stays in this folder, because guides and forks use it:

- `build.py` builds the site, and `serve.py` serves it. While lessons are running, the server adds
  `building.js` to its responses, so the site's files never contain that script.
- `editions.py` writes a language's pages and notebooks, and `minutes.py` estimates reading times.
- `install.py` fills `.venv`, so it uses only the standard library.
- `shell_functions.py` joins the guides' shell functions into their download, and
  `shell_code.py` finds their definitions and calls.
- `picture.py` records the READMEs' animation, in the browser that `chromium.py` starts.
- `node.py` checks for Node.js, `jslint.py` checks the JavaScript, and `kernel_startup.py` runs in
  each kernel of JupyterLab.

The parts of a build share `lessons.py` (the table of contents), `solutions.py` (a lesson's folded
solutions), `published.py` (the files that may reach the website), `private_files.py` (those that
never may) and `terminal.py`. The parts are:

- `running/` runs the lessons, and `notebooks/` converts them for pages and for readers.
- `generated/` and `api/` write the pages that have no source.
- `runtime/` packs Python for the browser, and `website/` assembles and publishes everything.
- `translation/` maintains the catalogs.
"""
