#!/usr/bin/env bash
# Measures supervised services on three Debian containers with systemd. Needs root.
#
#   bench/services.sh figures             failover and move times, memory, idle writes, false "fine"
#   bench/services.sh faults N [SITES]    N random faults on each of several clusters; fails at an overlap
#   bench/services.sh rivals [N]          N faults each for edgeraft, Pacemaker, keepalived and etcd
set -euo pipefail
cd "$(dirname "$0")/../integration/systemd"
../../scripts/test-deps.sh

dir=$(mktemp -d)
trap 'rm -r "$dir"' EXIT
go test -c -o "$dir/test"
bench() { "$dir/test" -test.run '^$' -test.benchtime 1x -test.bench "$@"; }

runs=()
case "${1:-}" in
figures)
	bench '^BenchmarkFigures$'
	;;
faults)
	for seed in $(seq "${3:-1}"); do
		bench '^BenchmarkFaults$' -faults "${2:?the number of faults}" -seed "$seed" &
		runs+=($!)
	done
	;;
rivals)
	for rival in edgeraft pacemaker keepalived etcd; do
		bench "^BenchmarkRivals$/$rival" -faults "${2:-15}" &
		runs+=($!)
	done
	;;
*)
	echo "usage: bench/services.sh figures | faults N [SITES] | rivals [N]" >&2
	exit 2
	;;
esac
status=0
for run in "${runs[@]}"; do
	wait "$run" || status=1
done
exit "$status"
