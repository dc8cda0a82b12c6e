name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

env:
  # Fail if a server can't be installed. Otherwise its tests are skipped, and the run stays green.
  TESTS_REQUIRE_SERVERS: "1"

jobs:
  # One job for each tier. Together they run what .ci/run does without arguments.
  test:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [test, test-end-to-end, test-real, test-browser]
    # Debian 12 has Redis 7.0, the reference for the tests. --init reaps killed servers, Chromium
    # needs the shared memory, and the keepalived tests need privileges for network namespaces.
    container:
      image: python:3.11-bookworm
      options: --init --shm-size=2g --privileged
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-go@v6
        with:
          go-version-file: examples/clients/go/go.mod
      # .ci/install takes Redis 8 and Valkey from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.target }}
