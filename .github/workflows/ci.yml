name: ci
on:
  push:
    branches: ['**']
  pull_request:
  workflow_call: # for a release
permissions:
  contents: read
jobs:
  # Go is the latest patch of the release that go.mod names. With go-version-file it would be 1.26.0, without any fix.
  # Together with interop, these are the default stages of .ci/run, but with race in place of its sample.
  linux:
    name: ${{ matrix.stages }}
    runs-on: ubuntu-latest
    timeout-minutes: 60 # the stages have limits of their own, which say what hangs
    strategy:
      fail-fast: false
      matrix:
        stages: [fresh explore replay mutants, format vet lint compat, modules installing, wine, race]
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-go@v6
        with: { go-version: 1.26.x, cache: false } # the jobs would share one key, but build different things
      - run: bash .ci/run ${{ matrix.stages }}

  interop:
    runs-on: ubuntu-latest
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
        os: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-go@v6
        with: { go-version: 1.26.x, cache: false }
      - run: go run ./examples/eos
      - run: go test ./...
