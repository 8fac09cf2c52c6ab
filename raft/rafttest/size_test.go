//go:build !race

package rafttest

const (
	defaultSeeds  = 300
	seedsPerScene = 20

	defaultFoundings     = 2000
	defaultRescues       = 150
	defaultLocks         = 150
	defaultQueues        = 40
	defaultSubscriptions = 24
	defaultObjects       = 100
	directedRuns         = 60 // per situation with locks
)
