name: CI

on:
  push:
    branches: [main] # other branches run through their pull requests
  pull_request:

# A push to a pull request cancels the run of its previous commit.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

permissions:
  contents: read

env:
  # Fail if a server can't be installed. Otherwise its tests are skipped, and the run stays green.
  TESTS_REQUIRE_SERVERS: "1"

jobs:
  # One job for each tier. They run the whole tiers, of which .ci/run alone runs only the core.
  test:
    name: ${{ matrix.title }} (make ${{ matrix.target }})
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [test, test-end-to-end, test-real, test-browser]
        include:
          - { target: test, title: Linters and unit tests }
          - { target: test-end-to-end, title: Whole runs in the simulation }
          - { target: test-real, title: Real servers }
          - { target: test-browser, title: Notebooks under papermill and the website }
    # Debian 12 has Redis 7.0, the reference for the tests. --init reaps killed servers, Chromium
    # needs the shared memory, and the keepalived tests need privileges for network namespaces.
    container:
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
      # .ci/install takes Redis 8 and Valkey from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.target }}
