#!/usr/bin/env bash
# Measures and tortures --data. Needs root.
#
#   bench/data.sh figures [MB [FILES]]    lag, writes, traffic and memory; needs rsync, and litestream from conda-forge
#   bench/data.sh costs [SCALE [PATTERN [FLAG...]]]
#                                         BenchmarkCostPATTERN beside the last release, such as 1 'Move/closes/present'; SCALE is 0.1
#   bench/data.sh costs 1 Downtime        a planned move with 1 GB of SQLite on slow cards, beside the last release
#   bench/data.sh slow-card               a first copy to a card of 2 MB/s
#   bench/data.sh limits                  500,000 files and a sparse one of 32 GiB; needs 5 GB
#   bench/data.sh faults N [CLUSTERS]     N faults on each of several clusters with a SQLite program
#   bench/data.sh storage N               a power cut at every write; N seeds, and N versions of each use of SQLite
#   bench/data.sh simulation [N [FIRST]]  N seeds (5,000) of moves, cuts, full disks, damage and data commands
#   bench/data.sh sqlite [N [FIRST]]      N sequences (5,000) of SQLite connections between the steps of the capture
#   bench/data.sh commits                 the time of 10,000 small commits, as a multiple of that without --data
#   bench/data.sh arm                     SQLite and a file above 4 GiB, as 32-bit ARM code
#   bench/data.sh planted                 the tests must catch each of several bugs
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d)
trap 'rm -r "$dir"' EXIT
data=internal/failover/data
replica=$data/replica

bench() { go test -C bench ./data -run '^$' -benchtime 1x -timeout 2h -bench "$@"; }

# plant NAME FILE EDIT PACKAGE TEST [FLAG...] runs a test with one file changed by sed.
plant() {
	sed "$3" "$2" >"$dir/planted.go"
	printf '{"Replace": {"%s": "%s"}}' "$PWD/$2" "$dir/planted.go" >"$dir/overlay"
	go test -overlay "$dir/overlay" -vet=off -failfast "./$replica/$4" -run "${@:5}" >"$dir/log" 2>&1 || true
	if cmp -s "$2" "$dir/planted.go" || ! grep -q '^--- FAIL' "$dir/log"; then
		echo "NOT CAUGHT: $1"
		cat "$dir/log"
		status=1
	else
		echo "caught: $1: $(grep -m1 -o '[a-z]*_test.go.*' "$dir/log" | cut -c-120)"
	fi
}

status=0
case "${1:-}" in
figures)
	bench 'Data$/(edgeraft|litestream|rsync)' -data-mb "${2:-200}" -data-files "${3:-0}"
	;;
costs)
	go test -C bench -p 1 ./data ./services -run '^$' -benchtime 1x -timeout 0 -bench "^BenchmarkCost${3:-}" -cost-scale "${2:-0.1}" "${@:4}"
	;;
slow-card)
	bench 'Data$/slow-card' -data-mb 100 -data-lasts 10s
	;;
limits)
	go test "./$replica/stream" -run '^$' -benchtime 1x -timeout 0 -bench Limits
	;;
faults)
	go test ./integration/failover -v -run DataFaults -timeout 0 -parallel "${3:-1}" -data-clusters "${3:-1}" -data-faults "${2:?the number of faults}"
	;;
storage)
	go test "./$data/takeover" -seeds "${2:?the number of seeds}0"
	go test "./$replica/stream" -v -timeout 0 -cut-every 1 -large -seeds "$2" -versions "$2"
	;;
simulation)
	GOGC=400 go test "./$replica" -count 1 -timeout 0 -run Simulation -seeds "${2:-5000}" -seed "${3:-1}"
	;;
sqlite)
	go test "./$replica/capture" -count 1 -timeout 0 -run SQLiteSequences -seeds "${2:-5000}" -seed "${3:-1}"
	;;
commits)
	go test "./$replica/capture" -run '^$' -benchtime 1x -bench Commits
	;;
arm)
	GODEBUG=asyncpreemptoff=1 GOARCH=arm GOARM=6 go test -timeout 0 -exec qemu-arm-static "./$replica/stream" -run 'SparseFile|SQLite/steady' -large
	;;
planted)
	plant "a reset without proof" $data/sqlite/follower.go 's/!f.seen.provesReset(after)/false/' capture SQLiteSequences -seeds 200
	plant "a backfill within a snapshot" $data/sqlite/snapshot.go 's/if !intact {/if !intact \&\& false {/' capture SQLiteSequences -seeds 200
	plant "no WAL locks" $data/sqlite/group.go 's/Store(locking)/Store(false)/' capture NothingIsLocked
	plant "an unconfirmed log" $replica/capture/appends.go 's/if confirmed {/if confirmed || true {/' capture Appender
	plant "no second look" $replica/capture/scanner.go 's/if len(s.dirty) == 0 {/if true {/' stream OneInstant -versions 40
	plant "confirm before the flush" $data/journal/journal.go 's/if err := j.out.Flush(); err/if err := error(nil); err/' stream PowerCuts
	plant "a pack without its flush" $data/saved/packstore/pack.go 's/return d.out.Flush()/return nil/' store 'SurvivesPowerCuts' -migration-cuts 0
	plant "no packing ahead" $data/saved/packer.go 's/paths: index.NewestFiles(b.quota)/paths: nil/' . PointsOutlast
	plant "age by the time of day" $data/saved/room.go 's/st.Runtime() - state.Runtime/time.Since(state.Made)/; s/"slices"/&; "time"/' store OnlyRuntime
	plant "a stale -wal" $replica/store/applier.go 's/return a.remove(op.Path)$/return nil/' stream OldHolder
	plant "no wait for a joining standby" $data/takeover/tracker.go '/t.countAsCurrent(current)/d' ../takeover Simulation
	plant "losses add up" $data/takeover/takeover.go 's/ && peer.Version == own.Version//' ../takeover Simulation
	plant "no folder ID" app/lock/data.go 's/return d.ID == id && /return /' ../takeover Simulation
	;;
*)
	echo "usage: bench/data.sh figures [MB [FILES]] | costs [SCALE [PATTERN]] | slow-card | limits | faults N [CLUSTERS] | storage N | simulation [N [FIRST]] | sqlite [N [FIRST]] | commits | arm | planted" >&2
	exit 2
	;;
esac
exit "$status"
