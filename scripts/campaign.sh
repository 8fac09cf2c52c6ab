#!/bin/sh
# The long search for bugs, beyond what scripts/test.sh does: the simulator over
# many seeds, and every fuzz target for a while.
#
#   scripts/campaign.sh [SEEDS [FIRST [FUZZTIME]]]     default 100000 1 60s
#
# An interrupted campaign goes on where it stopped when it is given the same FIRST.
# The next seed of each kind is kept in dist/campaign; remove that to begin anew.
set -eu
cd "$(dirname "$0")/.."
seeds=${1:-100000}
first=${2:-1}
fuzztime=${3:-60s}
block=1000
state=dist/campaign
mkdir -p "$state"

go test -c -o "$state/rafttest.test" ./raft/rafttest

for kind in Sim Founding Rescue Locks Objects Queues; do
	next=$(cat "$state/$kind-$first" 2>/dev/null || echo "$first")
	while [ "$next" -lt $((first + seeds)) ]; do
		"$state/rafttest.test" -test.run "$kind\$" -test.v -test.timeout 0 -seeds $block -first "$next" >"$state/$kind.log" 2>&1 || {
			cat "$state/$kind.log"
			exit 1
		}
		next=$((next + block))
		echo "$next" >"$state/$kind-$first"
		echo "$kind: seeds up to $((next - 1)) passed"
	done
done

grep -rl --include='*_test.go' '^func Fuzz' . | xargs -n1 dirname | sort -u | while read -r dir; do
	grep -h '^func Fuzz' "$dir"/*_test.go | sed 's/^func \([A-Za-z0-9]*\).*/\1/' | while read -r target; do
		echo "== $dir $target, $fuzztime"
		go test "$dir" -count=1 -run '^$' -fuzz "^$target\$" -fuzztime "$fuzztime"
	done
done
