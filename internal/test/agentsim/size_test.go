//go:build !race

package agentsim

const defaultSeeds = enoughSeeds
