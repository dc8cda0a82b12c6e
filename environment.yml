# For conda, and for the kernel on Binder: Python, Node.js, a real redis-server, and the versions of
# constraints.txt (tests/conventions holds the two against each other). Not for Windows, which has no uvloop.
#
#     conda env create --file environment.yml
#     conda activate redislab
name: redislab
channels:
  - conda-forge
dependencies:
  - python=3.15
  - pip
  - nodejs=26
  - redis-server=7.0.12 # the book follows Redis 7.0
  - pip:
      # what the package needs
      - chardet==7.9.0
      - fakeredis==2.42.1
      - filelock==4.8.0
      - markdown-it-py==3.0.0
      - mdit-py-plugins==0.9.0
      - redis==8.2.1
      - sortedcontainers==2.4.0
      # fast
      - hiredis==3.5.0
      - jump-consistent-hash==3.6.0
      - numpy==2.6.0
      - psutil==7.2.2
      - uvloop==0.24.0
      # scripts
      - greenlet==3.5.6
      - lupa==2.9
      # book
      - anywidget==0.11.0
      - ipykernel==7.4.0
      - ipython==9.19.1
      - ipywidgets==8.1.9
      - jupyter-book==1.0.4.post1
      - jupyterlab==4.7.1
      - nbclient==0.11.0
      - nbformat==5.11.1
      - openpyxl==3.1.5
      - papermill==2.7.0
      - pathspec==1.1.1
      - plotly==7.3.0
      - pytest==9.2.0
      - PyYAML==6.0.5
      - Sphinx==7.4.7
      # every package under these, at the version it was tested with
      - --constraint constraints.txt
      # the package itself
      - --editable .
