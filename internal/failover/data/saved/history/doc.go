// Package history stores the saved states of one device.
//
// A state is an immutable list of entries and block hashes. The list is cut into pieces, which form a tree, so that
// states share what has not changed. Blocks and pieces are blobs: they lie in compressed, immutable packs, and are
// found by their hashes.
//
//	NUMBER.pack    frames of blobs, a table of their hashes, and the offset of that table (pack.go)
//	NUMBER.state   a State (statefile.go), which names the root of its list (list.go)
//
// A block that no pack has is borrowed from the folders or the trash, or else lost. Snapshot alone decides which (loans.go).
//
// Invariants:
//
//  1. A state that borrows nothing yields the same bytes until it is dropped. It needs neither the folders, nor
//     another state, nor any write. Its number never changes.
//  2. A power cut loses no listed state. Packs are durable before the state that needs them, a drop before its
//     blobs go, and a rewritten pack before the old one goes.
//  3. Each blob is checked against its hash when it is read, so damage never yields wrong bytes.
//  4. Damage ends no state, and costs only the files whose blobs it spoils. A State and each piece are stored twice, and
//     the sound blobs of a damaged frame are stored anew (mend.go). A blob that is added again heals all states.
//  5. No copy is given up, or left unmade, for one that was not read.
//
// The caller must Add a block before it overwrites it, unless that is Sound.
package history
