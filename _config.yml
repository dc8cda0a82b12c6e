# Jupyter Book 1.x. The site is built from a copy of the sources with executed notebooks
# (book/tools/build.py), so paths are those of that copy and nothing is executed here.
title: The Redis Lab
author: The redislab authors
copyright: "2026"

execute:
  execute_notebooks: "off"

# Its extension turns `numfig` on, which makes every pass of Sphinx load and walk all pages.
latex:
  use_jupyterbook_latex: false

parse:
  myst_enable_extensions:
    - attrs_block
    - attrs_inline
    - colon_fence
    - deflist
    - dollarmath
    - html_image
    - substitution
    - tasklist

# The address that readers clone, and that the GitHub and Binder buttons lead to. If it is empty,
# the build takes the clone's remote `origin`, provided that its host is public. `false` names none.
repository:
  url: ""
  branch: main
  path_to_book: ""

launch_buttons:
  notebook_interface: jupyterlab
  binderhub_url: https://mybinder.org
  thebe: false

html:
  favicon: _static/favicon.svg
  use_repository_button: true
  use_issues_button: true
  home_page_in_navbar: true
  use_multitoc_numbering: false

sphinx:
  recursive_update: true
  local_extensions:
    redislab_site: book/extensions
  config:
    # Jupyter Book's own list, less sphinx_thebe and intersphinx, which reach for other hosts.
    extensions:
      - sphinx_togglebutton
      - sphinx_copybutton
      - myst_nb
      - jupyter_book
      - sphinx_comments
      - sphinx_external_toc
      - sphinx_design
      - sphinx_book_theme
      - redislab_site
    html_math_renderer: mathml
    html_context:
      # Pages for the top of the sidebar, if _toc.yml lists them.
      shortcuts: [book/playground, book/incidents, book/errors]
    html_extra_path: [_extra]
    html_show_sphinx: false
    html_show_copyright: false
    language: en
    # Widgets are replayed by our own script: neither require.js nor a widget manager is loaded.
    nb_ipywidgets_js: {}
    nb_merge_streams: true
    numfig: false
    # The API reference. Types without an entry, such as those of other packages, stay plain text.
    # The fragment of a link to a shared run (book/run.md) is the run itself, and names no heading.
    nitpick_ignore_regex: [["py:class", ".*"], ["myst", "v[0-9]+-[0-9.]+-.+"]]
    add_module_names: false
    maximum_signature_line_length: 1  # book/tools/api/reference.py marks those that fit one line
    toc_object_entries_show_parents: hide
    html_domain_indices: false
    suppress_warnings: ["myst.domains"]
    myst_heading_anchors: 3
    html_theme_options:
      logo:
        image_light: _static/logo.svg
        image_dark: _static/logo.svg
        alt_text: ""
      article_header_end: [language-switch.html, article-header-buttons.html]
      max_navbar_depth: 1  # or every page copies the headings of all others, only to drop them
      navbar_persistent: []
      search_bar_text: "Search the book"
      show_toc_level: 2
      navigation_with_keys: false  # the arrow keys belong to labs and slides
      use_download_button: true
      use_fullscreen_button: false
      pygments_light_style: a11y-high-contrast-light
      pygments_dark_style: a11y-high-contrast-dark
