name: release
on:
  workflow_dispatch:
    inputs:
      version:
        description: The version, such as v0.1.0
        required: true
permissions:
  contents: read
concurrency: release
env:
  VERSION: ${{ inputs.version }}
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0, persist-credentials: false } # with all tags
      - run: bash .ci/release check "$VERSION"

  ci:
    needs: check
    uses: ./.github/workflows/ci.yml

  publish:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false } # binaries get the latest fixes of Go
      - run: bash .ci/release tag "$VERSION"
      - run: bash .ci/release build "$VERSION" "$RUNNER_TEMP/release"
      - run: bash .ci/release publish "$VERSION" "$RUNNER_TEMP/release"
        env:
          GH_TOKEN: ${{ github.token }}
      - if: vars.IMAGE_NAME != ''
        run: bash .ci/release push "$VERSION" "$RUNNER_TEMP/release" "$IMAGE_NAME"
        env:
          IMAGE_NAME: ${{ vars.IMAGE_NAME }}
          IMAGE_USER: ${{ secrets.IMAGE_USER }}
          IMAGE_PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
