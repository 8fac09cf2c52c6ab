name: All tests
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call: # release.yml
permissions:
  contents: read
jobs:
  full:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build earlier releases
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # as in tests.yml
          check-latest: true
      - uses: mamba-org/setup-micromamba@v2 # for ruff and the newest Compose
      - run: make vuln
      - run: sudo env "PATH=$PATH" EDGERAFT_TEST_NO_SKIP=1 scripts/test.sh full
