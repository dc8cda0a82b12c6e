name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test-all:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        include:
          # The book needs every feature. tests/versions runs the older releases in each job.
          - { python: "3.11", redis-py: all-features }
          - { python: "3.14", redis-py: newest }
    container: # see ci.yml
      image: python:${{ matrix.python }}-bookworm
      options: --init --shm-size=2g --privileged
    env:
      RANGE_END: ${{ matrix.redis-py }}
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      # make installs the pinned redis-py, and doesn't install again once .venv is complete.
      - name: Replace the pinned redis-py with one end of the range in pyproject.toml
        id: install
        run: |
          make venv-test
          wanted=$(.venv/bin/python -c "from tests.versions.redis_py import requirement; print(requirement('$RANGE_END'))")
          .venv/bin/python -m pip install --upgrade "$wanted"
          .venv/bin/python -m pip freeze | grep '^redis==' | tee "$RUNNER_TEMP/redis-py"
      # This also installs the real programs and fetches Redis's test suites.
      - run: env -u CI .ci/run
      - run: env -u CI make test-all
        if: ${{ !cancelled() && steps.install.outcome == 'success' }}
      - name: Check that .venv still has that redis-py
        if: ${{ !cancelled() && steps.install.outcome == 'success' }}
        run: .venv/bin/python -m pip freeze | grep '^redis==' | diff "$RUNNER_TEMP/redis-py" -
