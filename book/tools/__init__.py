"""What turns notebooks and pages into the website: run, make static, assemble, build, serve.

Begin with `build.py`. `lessons.py` reads the table of contents, and `minutes.py` estimates how long
a reader takes for a lesson. `crew.py` runs what is due in the order of `schedule.py`, and
`execute.py` runs one notebook and keeps the run. `depends.py` knows what a run depends on, because
`recorder/sitecustomize.py` wrote it down in the kernel and in every Python program that the kernel
started.

`outputs.py` makes outputs work without a kernel, `notices.py` speaks for a lesson that failed or
has not run, `site.py` lays out what Jupyter Book reads, and `inserts.py` adds a recording and a
table to pages that are not notebooks. `pages.py` keeps Sphinx alive between two lessons, so each
costs a second instead of ten. `credits.py` generates the credits page and collects the license
texts, and `manifest.py` lists the files that a reader needs offline.

`serve.py` serves the site. While lessons run it sends `building.js` along, so the files of the site
know nothing of it.

`alive.py` builds what runs labs and cells in a browser, from the Python files that `bundle.py`
collects and the modules that `editor.py` publishes. `install.py` installs the Python packages,
`node.py` provides Node.js and npm packages, and `jslint.py` checks the JavaScript.
"""
