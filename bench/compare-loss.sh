#!/bin/sh
# compare-loss.sh - measures three edgeraft agents beside three members of etcd on
# networks that lose packets, and counts their packets on one that does not.
# Needs root, Go, etcd, nftables, and about ten minutes. Arguments go to the
# measurement: -lasts 30s is the time on each network, -release be7bafa4 adds that
# revision, -flush 20ms gives every device a slow disk, and -test.run Loss/bursts
# or -test.run Packets chooses a part.
set -eu
cd "$(dirname "$0")/cluster"
go test -count=1 -timeout 60m -v -run 'Loss|Packets' . -args -measure -lasts 60s "$@" | grep -E '^(network|packets) |_test.go:|FAIL|SKIP|Error'
