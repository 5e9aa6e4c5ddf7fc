name: ci
on:
  push:
    branches: ['**']
  pull_request:
  workflow_call: # for a release
permissions:
  contents: read
jobs:
  # Together with interop, these are the default stages of .ci/run.
  linux:
    name: ${{ matrix.stages }}
    runs-on: ubuntu-latest
    timeout-minutes: 60 # the stages have limits of their own, which say what hangs
    strategy:
      fail-fast: false
      matrix:
        stages: [fresh explore mutants, format vet lint compat, modules installing, wine, race]
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-go@v5
        with: { go-version-file: go.mod, cache: false } # the jobs would share one key, but build different things
      - run: bash .ci/run ${{ matrix.stages }}

  interop:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-go@v5
        with: { go-version-file: go.mod, cache-dependency-path: fakebroker/interop/go.sum }
      - uses: actions/setup-java@v4
        with: { distribution: temurin, java-version: '17' }
      - run: bash .ci/run interop
        env: { OTTLA_CHROMIUM: google-chrome } # the runner has it
      - uses: actions/upload-artifact@v4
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
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-go@v5
        with: { go-version-file: go.mod, cache: false }
      - run: go run ./examples/eos
      - run: go test ./...
