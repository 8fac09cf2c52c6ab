// Package packstore stores the saved states of one device.
//
// A state is an immutable list of entries and block hashes. The list is cut into pieces, which form a tree, so that
// states share what has not changed. Blocks and pieces are blobs: they lie in compressed, immutable packs, and are
// found by their hashes.
//
//	NUMBER.pack    frames of blobs, a table of their hashes, and the offset of that table (pack.go)
//	NUMBER.state   a State (statefile.go), which names the root of its list (list.go)
//
// A block that no pack has is borrowed from the folders or the trash, or else it is lost. Only Snapshot decides which
// (loans.go).
//
// # Rules
//
//  1. A state that borrows nothing yields the same bytes until it is dropped. It needs neither the folders, nor
//     another state, nor any write. Its number never changes.
//  2. A power cut loses no listed state. Packs are durable before the state that needs them. A drop is durable before
//     its blobs go, and a rewritten pack before the old pack goes.
//  3. Each blob is checked against its hash when it is read, so damage never yields wrong bytes.
//  4. Damage ends no state, and costs only the files whose blobs it hits. A State and each piece are stored twice, and
//     the intact blobs of a damaged frame are stored anew (mend.go). A blob that is added again heals all states.
//  5. A copy of a block is given up, or left unmade, only for another copy that has just been read. So the caller must
//     Add a block before it overwrites it, unless HasIntact reports true.
//
// # What damage costs
//
//	the card damages                         the state loses
//	one copy of a piece, or of its State     nothing
//	both copies of a piece                   the files in that piece
//	both copies of its State                 all files; it stays listed as Unreadable
//	a block that a lender still has          nothing
//	the last copy of a block                 that file, and perhaps other files in the same frame
package packstore
