#!/usr/bin/env bash
# Measures the start of a Python object with a long history, on three agents on loopback.
#
#   bench/objects.sh [COMMANDS...]    the default is 100000 and 1000000 commands
set -euo pipefail
cd "$(dirname "$0")/.."

dir=$(mktemp -d)
trap 'rm -r "$dir"' EXIT
go build -o "$dir/edgeraft" ./cmd/edgeraft
PYTHONPATH=python PYTHONDONTWRITEBYTECODE=1 /usr/bin/python3 bench/objects.py "$dir/edgeraft" "$@"
