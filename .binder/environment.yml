# Binder's Jupyter server, with the JavaScript of the labs and the charts. Binder's builder accepts no
# Python newer than this one, so `postBuild` makes the lessons' kernel from ../environment.yml.
channels:
  - conda-forge
dependencies:
  - python=3.14
  - pip
  - pip:
      - anywidget==0.11.0
      - ipywidgets==8.1.9
      - plotly==7.3.0
