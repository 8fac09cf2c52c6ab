#!/bin/sh
# object-calls.sh - measures the calls of Python objects beside puts and PySyncObj, on three agents on
# loopback. Needs Go, Debian's python3-pysyncobj, and about five minutes. -release be7bafa4 adds the
# module of that revision. -flush 20ms gives every device a slow disk, which needs FUSE.
set -eu
cd "$(dirname "$0")/cluster"
go test -timeout 30m -run '^$' -bench ObjectCalls -benchtime 1x . -args "$@"
