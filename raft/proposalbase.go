package raft

import (
	"crypto/sha256"
	"encoding/binary"
)

// defaultProposalBase returns a base for the IDs of proposals. It differs between devices and boots even if Random has
// a fixed seed. Random makes it differ for a program that always gives the same Boot.
func (cfg *Config) defaultProposalBase() uint64 {
	seed := binary.BigEndian.AppendUint64([]byte(cfg.ID), cfg.Boot)
	for range 8 {
		seed = append(seed, byte(cfg.Random(256)))
	}
	sum := sha256.Sum256(seed)
	return binary.BigEndian.Uint64(sum[:])
}
