//go:build race

package agentsim

// The race detector makes a seed several times as slow.
const defaultSeeds = 6
