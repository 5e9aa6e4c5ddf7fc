name: ci
on: [push, pull_request]
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 150 # the stages have limits of their own, which say what hangs
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with: { go-version-file: go.mod }
      - uses: actions/setup-java@v4
        with: { distribution: temurin, java-version: '17' }
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq kcat
      - run: bash .ci/run
        env: { OTTLA_CHROMIUM: google-chrome } # the runner has it
      - uses: actions/upload-artifact@v4
        if: always()
        with: { name: console-pictures, path: fakebroker/interop/console/pictures }
