# Runs ./dev test on Debian 12, for both architectures. This workflow passes actionlint, but has not yet run on a hosted service.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    container:
      image: debian:bookworm
      # Tests create mount and network namespaces, leave orphans to reap, and keep data directories in /dev/shm.
      options: --privileged --init --shm-size=8g
    steps:
      - name: Install git, without which the checkout has no history
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates curl bzip2
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0  # clang-tidy checks the files that changed since its last pass
          persist-credentials: false
      - name: Install micromamba, which fetches the toolchain
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # Without Java, Maven, Go and Node.js, the tests of their clients and linters would be skipped.
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - uses: actions/setup-go@v6
        with:
          go-version-file: compat-tests/clients/go/go.mod
          cache: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: ./dev test
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ matrix.runner }}
          path: build/logs
