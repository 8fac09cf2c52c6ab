// Package data measures what --data costs, beside the last release, Litestream, rsync and restic.
// bench/data.sh and bench/history.sh run it.
package data
