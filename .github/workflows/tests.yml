name: Tests
on: [push, pull_request]
permissions:
  contents: read
jobs:
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # scripts/package.sh counts the commits
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: pipx install 'ruff==0.16.*'
      - run: sudo env "PATH=$PATH" scripts/test.sh full
