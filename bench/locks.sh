#!/bin/sh
# Counts how often a program runs twice under `edgeraft lock` while random faults strike three devices,
# and for how long it does not run. bench/locks says how it counts. Needs root, iproute2 and nftables.
#
#   -faults N        the number of faults (default 100); about 20 s each, divided by the clusters
#   -clusters N      clusters side by side (default 4)
#   -results FILE    keeps all results; the next run goes on where this one stopped
#   -within TIME     stops after this time
#
# With "-test.run TestHeld -held 5m" it measures in place of that what a held lock costs.
# With "-test.run TestSteady -rounds 8" it counts the stops by slow cards and network outages.
set -eu
self=$(realpath "$0")
cd "$(dirname "$self")/locks"
if [ "$(id -u)" != 0 ]; then
	echo "locks.sh: NOTHING WAS MEASURED: network namespaces need root. Run: sudo $self" >&2
	exit 1
fi
for command in ip nft; do
	if ! command -v $command >/dev/null; then
		echo "locks.sh: NOTHING WAS MEASURED: $command is missing. Run: scripts/test-deps.sh" >&2
		exit 1
	fi
done
# All processes, mounts and network namespaces disappear with this script, however it ends.
if [ "${1:-}" != --unshared ]; then
	unshare --mount --propagation private --pid --fork --mount-proc --kill-child "$self" --unshared "$@" &
	child=$!
	trap 'kill -KILL $child; exit 130' INT TERM HUP # unshare ignores the others
	wait $child
	exit
fi
shift
mkdir -p /run/netns
mount -t tmpfs tmpfs /run/netns
export TMPDIR=/run/netns/tmp
mkdir "$TMPDIR"

go test -c -o "$TMPDIR/locks.test" .
EDGERAFT_TEST_NO_SKIP=1 "$TMPDIR/locks.test" -test.run 'TestLocks$' -test.timeout 0 -test.parallel 100 -faults 100 "$@"
