#!/usr/bin/env bash
# Measures supervised services on three Debian containers with systemd. Needs root.
#
#   bench/services.sh figures             failover and move times, memory, idle writes, false "fine"
#   bench/services.sh faults N [SITES]    N random faults on each of several clusters; fails at an overlap
#   bench/services.sh rivals [N]          N faults each for edgeraft, Pacemaker, keepalived and etcd
#   bench/services.sh outages [N]         N outages of the switch with --freeze; fails at a restart
#   bench/services.sh fast [N]            --fast under packet loss, restarts of agents, and N power cuts
#   bench/services.sh race [N]            N power cuts each for --fast, Pacemaker and keepalived
#   bench/services.sh histories N [FIRST] N random histories of the simulator of parts; fails at a difference
#
# MODE has further options for the services of "faults", such as --freeze. With OLDER=true, one device there
# has the last release. With --fast, the devices of every second site stay away for as long as a boot takes.
set -euo pipefail
cd "$(dirname "$0")/services"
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
		bench '^BenchmarkFaults$' -faults "${2:?the number of faults}" -seed "$seed" -mode "${MODE:-}" -beside-older="${OLDER:-false}" &
		runs+=($!)
	done
	;;
rivals)
	for rival in edgeraft pacemaker keepalived etcd; do
		bench "^BenchmarkRivals$/$rival" -faults "${2:-15}" &
		runs+=($!)
	done
	;;
outages)
	bench '^BenchmarkOutages$' -faults "${2:-20}"
	;;
fast)
	bench '^BenchmarkFast$' -faults "${2:-10}"
	;;
race)
	for rival in edgeraft pacemaker keepalived; do
		bench "^BenchmarkRivals$/$rival" -faults "${2:-5}" -kind "power cut" -mode "--fast --data /var/www/html" &
		runs+=($!)
	done
	;;
histories)
	bench '^BenchmarkHistories$' -histories "${2:?the number of histories}" -seed "${3:-1}"
	;;
*)
	echo "usage: bench/services.sh figures | faults N [SITES] | rivals [N] | outages [N] | fast [N] | race [N] | histories N [FIRST]" >&2
	exit 2
	;;
esac
status=0
for run in "${runs[@]}"; do
	wait "$run" || status=1
done
exit "$status"
