#!/usr/bin/env bash
# Measures whether greedy programs can stop the others, on an agent with 256 MiB and half a core.
# bench/crowd describes the load. Needs root.
#
#   -lasts TIME     the shortest time under load (default 1m)
#   -within TIME    the time that the reading watches have for their keys (default 5m)
#
# EDGERAFT_TEST_BINARY=/path/to/edgeraft measures another build.
set -euo pipefail
cd "$(dirname "$0")"

EDGERAFT_TEST_NO_SKIP=1 go test ./crowd -run '^$' -bench Crowd -benchtime 1x -timeout 0 "$@"
