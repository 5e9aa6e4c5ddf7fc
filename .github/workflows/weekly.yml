name: weekly
on:
  schedule:
    - cron: '43 3 * * 0'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  peers:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false, fetch-depth: 0 } # the journal runs beside the last release
      - uses: actions/setup-go@v6
        with: { go-version: 1.26.x }
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: '17' }
      - uses: mamba-org/setup-micromamba@v2 # for the MySQL servers of the part journal
      - run: bash .ci/run peers
        env: { OTTLA_CHROMIUM: google-chrome } # the runner has it
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: console-pictures, path: fakebroker/interop/console/pictures }
