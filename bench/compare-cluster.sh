#!/bin/sh
# compare-cluster.sh - measures three edgeraft agents beside three members of etcd
# in one run: writes a second with 1, 16 and 64 clients, and how long a killed
# leader is missed. What is alike: bench/cluster. Needs Go, etcd, and about five
# minutes. Arguments go to the measurement, such as -kills 50 or -lasts 10s.
# -release be7bafa4 adds that revision, and -etcd etcd,/opt/etcd a second etcd.
# -flush 20ms gives every device a slow disk, which needs FUSE. -clients 1,4 and
# -at all,leader,followers choose the clients. -random 10,100 adds the latency of
# that many writes a second at random times.
set -eu
cd "$(dirname "$0")/cluster"
go test -count=1 -timeout 30m -v -run Cluster . -args -measure "$@" | grep -E '^ *[0-9]+ (clients|random)|^a (killed|flush)|_test.go:|FAIL|SKIP|Error'
