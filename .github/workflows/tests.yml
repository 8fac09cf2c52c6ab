name: Tests
on:
  push:
    branches: ["**"]
  pull_request:
permissions:
  contents: read
env:
  # Not the version in go.mod, which lacks the security fixes of later patch releases.
  GO_VERSION: "1.27"
jobs:
  without-root:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ env.GO_VERSION }}
          check-latest: true
      - run: make test
      - run: make vuln
  with-root:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build earlier releases
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ env.GO_VERSION }}
          check-latest: true
      - uses: mamba-org/setup-micromamba@v2 # for ruff and the newest Compose
      - run: sudo env "PATH=$PATH" .ci/run
