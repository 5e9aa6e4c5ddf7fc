name: nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  deep:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with: { persist-credentials: false }
      - uses: actions/setup-go@v6
        with: { go-version: 1.26.x }
      - run: bash .ci/run deep

  govulncheck:
    runs-on: ubuntu-24.04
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
