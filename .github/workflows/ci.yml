name: ci
on:
  push:
    branches: ['**']
  pull_request:
  workflow_call: # for a release
permissions:
  contents: read
jobs:
  # Each workflow names the version of its image, because a new one renames packages and brings other versions of tools.
  # Go is the latest patch of the release that go.mod names. With go-version-file it would be 1.26.0, without any fix.
  linux:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60 # the stages have limits of their own, which say what hangs
    strategy:
      fail-fast: false
      matrix:
        stage: [check, test, race]
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-go@v6
        with: { go-version: 1.26.x, cache: false } # the jobs would share one key, but build different things
      - run: bash .ci/run ${{ matrix.stage }}

  interop:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-go@v6
        with: { go-version: 1.26.x, cache-dependency-path: fakebroker/interop/go.sum }
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: '17' }
      - run: bash .ci/run interop
        env: { OTTLA_CHROMIUM: google-chrome } # the runner has it
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: console-pictures, path: fakebroker/interop/console/pictures }

  # The README's two commands, on a machine with empty caches.
  systems:
    name: ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        os: [windows-2025, macos-15]
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-go@v6
        with: { go-version: 1.26.x, cache: false }
      - run: go run ./examples/eos
      - run: go test ./...
