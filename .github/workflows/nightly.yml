name: nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  # The stages that .ci/run runs only by name.
  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    timeout-minutes: 350 # GitHub ends a job after 360
    strategy:
      fail-fast: false
      matrix:
        stage: [full, interop-all, race-all, fuzz, windows, newest, seeds, flaky, sdk, crowds, bank, cluster, memory, schemas, hosts, mixed, logins, journal, streams, old, queues, control, languages, console, dev, bench, build-cost, applications, image, clients, known-bugs, days, alerts]
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false, fetch-depth: 0 } # some stages compare with the last release
      - uses: actions/setup-go@v6
        with: { go-version: 1.26.x }
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: '17' }
      - run: bash .ci/run ${{ matrix.stage }}
        env:
          OTTLA_CHROMIUM: google-chrome # the runner has it
          COUNT: 3 # for flaky, so that it ends within the limit
      - uses: actions/upload-artifact@v7
        if: always() && matrix.stage == 'console'
        with: { name: console-pictures, path: fakebroker/interop/console/pictures }
      - uses: actions/upload-artifact@v7
        if: always() && matrix.stage == 'bench'
        with: { name: bench-results, path: fakebroker/interop/bench/results }

  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-go@v6
        with: { go-version: stable } # go.mod names the oldest Go, whose own flaws would be reported
      - run: go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
      - name: Check all modules
        run: |
          status=0
          for file in $(git ls-files go.mod '*/go.mod' ':!*/testdata/*'); do
            echo "== $file"
            govulncheck -C "$(dirname "$file")" -test ./... || status=1
          done
          exit "$status"
