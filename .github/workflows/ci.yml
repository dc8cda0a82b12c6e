name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120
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
      - run: .ci/run
