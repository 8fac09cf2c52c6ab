// Package kv is the built-in state machine: a key/value state in memory, and opaque commands for
// watchers.
//
// Every device applies the same committed entries in the same order and must reach the same state.
// So the state depends only on the entries, and never on a clock, a random number or a setting. All
// limits are constants of the format.
//
// The first byte of a command is its format:
//
//	 1  opaque command: the remaining bytes belong to the program that proposed it
//	 2  operation on keys: a Transaction in CBOR
//	20  a Fence: a byte that is 1 for Ephemeral, the token and the length of the lock's name as
//	    uvarints, that name, and then a command of format 2
//	21  a Batch of opaque commands
//
// A key with a TTL expires by the cluster time in the entries (raft.Time). Each entry first removes
// the keys whose deadline is before the time of the entry. So all devices remove the same keys at
// the same index, and never too early. If no other entry arrives, the leader proposes an empty
// command at the time that Due returns.
package kv
