// Package history stores the saved states of one device.
//
// A state is an immutable list of entries and block hashes. The list is cut into pieces, which form a tree, so that
// states share what has not changed. Blocks and pieces are blobs: they lie in compressed, immutable packs, and are
// found by their hashes.
//
//	NUMBER.pack    frames of blobs, a table of their hashes, and the offset of that table (pack.go)
//	NUMBER.state   one frame with a State, which names the root of its list (list.go)
//
// A block that no pack has is borrowed from the folders, or else lost. Snapshot alone decides which.
//
// Invariants:
//
//  1. A state that borrows nothing yields the same bytes until it is dropped. It needs neither the folders, nor
//     another state, nor any write. Its number never changes.
//  2. A power cut loses no listed state. Packs are durable before the state that needs them, a drop before its
//     blobs go, and a rewritten pack before the old one goes.
//  3. Each blob is checked against its hash when it is read, so damage never yields wrong bytes.
//  4. Damage costs only what uses the damaged frame: a file if that has blocks, and the state if it has pieces.
//     A block that is added again heals all states.
//
// The caller must Add a borrowed block before it overwrites it.
package history
