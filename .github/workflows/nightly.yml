name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  TESTS_REQUIRE_SERVERS: "1" # see ci.yml

jobs:
  # GitHub ends a job after 6 hours, so each stage of `make test-all` is a job, and the sweeps are
  # several.
  test-all:
    name: make ${{ matrix.stage }}
    # Every copy of the repository has this file, and these jobs would soon use up its free minutes.
    # So the schedule needs the repository variable NIGHTLY=true.
    if: github.event_name != 'schedule' || vars.NIGHTLY == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        stage:
          - test
          - notebooks
          - test-integration
          - test-sweeps TESTS=tests/website
          - test-sweeps TESTS=tests/sheets
          - test-sweeps TESTS=tests/book
          - test-sweeps TESTS="tests/incidents tests/monitoring tests/procedures"
          - test-sweeps TESTS="tests/notebooks tests/views"
          - test-sweeps EXCEPT="tests/website tests/sheets tests/book tests/incidents tests/monitoring tests/procedures tests/notebooks tests/views"
          - test-suites
          - servers
          - chaos LAB=sentinel
          - chaos LAB=cluster
          - chaos LAB=stack
    container: # see ci.yml
      image: python:3.15-bookworm
      options: --init --shm-size=2g --privileged
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - uses: actions/setup-go@v7
        with:
          go-version-file: examples/clients/go/go.mod
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.stage }}
