//go:build race

package rafttest

// The simulator runs in one goroutine. The race detector finds nothing there,
// and makes it ten times as slow.
const (
	defaultSeeds  = 40
	seedsPerScene = 4

	defaultFoundings     = 100
	defaultRescues       = 40
	defaultLocks         = 20
	defaultQueues        = 4
	defaultSubscriptions = 3
	defaultObjects       = 15
	directedRuns         = 12 // per situation with locks
)
