name: Tests
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call: # release.yml
permissions:
  contents: read
env:
  # Not the version in go.mod, which lacks the security fixes of later patch releases.
  GO_VERSION: "1.26"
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
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build earlier releases
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ env.GO_VERSION }}
          check-latest: true
      - run: pipx install 'ruff==0.16.*'
      - run: sudo env "PATH=$PATH" .ci/run
