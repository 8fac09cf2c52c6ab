// Package trash holds the files that a replay has removed, and the ends of those that it has truncated, if the data is
// too large for a copy in the packs. Saved states borrow blocks from them, and a restore moves them back.
//
// A File stays on its disk, and has its blocks at their old offsets. So neither way takes room, and the memory does not
// grow with the size. Its name says all that is known about it, so there is no list that damage could hit.
//
//	PRIVATE/trash/NAME             for a folder on the mount of the private directory
//	FOLDER/.edgeraft/trash/NAME    for any other
//	PRIVATE/trash-plan             what the present replay moves (plan.go)
//
// Invariants:
//
//  1. After a power cut during a move, each block is at its old or at its new place, and the move can be repeated.
//  2. Nothing here is trusted. A reader checks each block against the hash in its saved state.
package trash
