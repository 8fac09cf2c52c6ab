#!/usr/bin/env bash
# Measures the saved states of --data beside restic: a day of 24 hourly states, with a nightly
# purge. Needs root, sqlite3, restic and, for that load, postgresql.
#
#   bench/history.sh [LOADS [MEGABYTES [CONTESTANTS [FLAG...]]]]
#   bench/history.sh                                  the same as: sqlite 100,1000 present,restic
#   bench/history.sh files,postgres 100               20,000 small files; pgbench
#   bench/history.sh sqlite 5 present -history-hours 4
#
#   MB-first-state, MB-space   size of the saved states before and after the day; MB-growth is the difference
#   MB-written-first           all writes to the ext4 card before the day; a standby also writes its first copy
#   MB-written-day             all writes to it during the day; a standby also writes its journal and its folder
#   MiB-peak                   resident size of the standby's wrapper, or of restic
#   s-restore-recent, -oldest  hour 23, then hour 0. edgeraft changes its folder and starts the program;
#                              restic fills an empty folder. The content is compared.
#
# The changes of an hour arrive at once, and SQLite has no WAL. So a real day writes more to the journal.
set -euo pipefail
cd "$(dirname "$0")/.."
loads=${1:-sqlite}
contestants=${3:-present,restic}
log=$(mktemp)
trap 'rm "$log"' EXIT

go test -C bench ./data -run '^$' -benchtime 1x -timeout 0 -bench "^BenchmarkHistory$/^(${loads//,/|})-/^(${contestants//,/|})$" \
	-history-mb "${2:-100,1000}" -cost-release-limit 10m "${@:4}" | tee "$log"

# One column for each result.
awk '/^BenchmarkHistory.* s-benchmark/ {
	split($1, name, "/")
	sub(/-[0-9]+$/, "", name[3])
	loads = loads sprintf("%14s", name[2])
	contestants = contestants sprintf("%14s", name[3])
	for (i = 3; i < NF; i += 2) {
		unit[i] = $(i + 1)
		row[i] = row[i] sprintf("%14s", $i)
	}
}
END {
	printf "\n%24s%s\n%24s%s\n", "", loads, "", contestants
	for (i = 3; i in unit; i += 2) printf "%-24s%s\n", unit[i], row[i]
}' "$log"
