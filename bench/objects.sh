#!/usr/bin/env bash
# Measures replicated objects on three agents on loopback. Needs Debian's python3-pysyncobj.
#
#   bench/objects.sh [--calls N] [COMMANDS...]    the default is 100000 and 1000000 commands
set -euo pipefail
cd "$(dirname "$0")/.."

dir=$(mktemp -d)
trap 'rm -r "$dir"' EXIT
go build -o "$dir/edgeraft" ./cmd/edgeraft
PYTHONPATH=python PYTHONDONTWRITEBYTECODE=1 /usr/bin/python3 bench/objects.py "$dir/edgeraft" "$@"
