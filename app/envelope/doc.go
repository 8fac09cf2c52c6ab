// Package envelope wraps the App of a cluster and adds two features: commands that take effect
// once, and restores from a backup. The state of both features is replicated, and is part of the
// snapshots.
//
// # Commands that take effect once
//
// A command may carry an idempotency key. The first command with a key is applied. A repetition is
// not applied, and returns the result of the first command, on any device and after any restart.
//
// The table of keys is bounded, and a forgotten key must not be mistaken for a new one. So a
// proposer may send since with a key: a log index that the proposer had seen before its first use
// of the key. The index of the newest forgotten key is the floor. An unknown key with a since below
// the floor may have been forgotten, and is refused. An unknown key with a since at or above the
// floor is new. Without since the two cases cannot be distinguished. Such a key is kept for at
// least KeepAtLeast of cluster time. New keys are refused while the table is full of such keys.
//
// A full table forgets the oldest key that it may forget. Below LevelOutOfOrder, or with an inner App
// that is not Leveled, it looks only at the oldest key of all, and refuses new keys while that one
// must be kept. An agent stops proposing keys without since before the table is full of them (App.Room).
//
// # Restores
//
// A state can be larger than the largest command, so it arrives in pieces. Every device stages the
// pieces beside its state. The last command compares the checksum and replaces the state by the
// staged state, at the same index on all devices. A staged restore survives a change of leader, and
// a joining device gets it in the snapshot. One restore is staged at a time. It is dropped after
// AbandonAfter without a new piece.
//
// All keys get the index of the restore, so an older compare-and-set cannot succeed. Each TTL
// continues with the time that was left. The table of idempotency keys stays, because a change made
// before the restore must not be repeated after it. A backup of another cluster also adds its
// idempotency keys to the table, and the index of the restore becomes the floor. From LevelPromises
// on, keys that may be forgotten make way for promised ones, and the commit is refused if those do
// not fit. Below it, the backup's oldest keys are left out.
//
// # Format
//
// The first byte of a command is its kind. The other fields follow:
//
//	1  command of the App: length of the key as a byte (0: no key), the key, since
//	   (0: not given), and the App's own bytes
//	2  begin a restore: ID, size of the state, cluster time of the backup, and a byte
//	   that is 1 if another cluster made the backup
//	3  piece: ID, offset, and its bytes; pieces come in order
//	4  commit: ID, and the SHA-256 of the state
//	5  abort: ID
//	6  variant: the CRC-64 by which repetitions are compared (8 bytes), and a command of kind 1
//
// Numbers are uvarints. All limits are constants of the format, because every device must reach the
// same state.
package envelope
