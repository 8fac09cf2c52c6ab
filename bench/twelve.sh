#!/usr/bin/env bash
# Measures how long twelve devices with a tenth of a core each take to form a cluster, and to return after all
# agents were killed at once. It fails if either takes more than 70 s. Needs root.
#
#   -busy N    N endless loops share each device's tenth of a core with its agent (default 0)
#
# EDGERAFT_TEST_BINARY=/path/to/edgeraft measures another build.
set -euo pipefail
cd "$(dirname "$0")"

EDGERAFT_TEST_NO_SKIP=1 go test ./figures -run '^$' -bench Twelve -benchtime 1x -timeout 0 "$@"
