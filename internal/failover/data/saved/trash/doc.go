// Package trash holds the files that a replay has removed, and the ends of the files that it has truncated, if the data
// is too large for a copy in the packs. Saved states borrow blocks from those files, and a restore moves them back.
//
// A File stays on its disk, and has its blocks at their old offsets. So neither move takes room, and the memory does
// not grow with the size of the files. The name of a File says all that is known about it, so there is no list that
// damage could hit.
//
//	PRIVATE/trash/NAME            for a folder on the mount of the private directory
//	FOLDER/.edgeraft/trash/NAME   for any other folder
//	PRIVATE/trash-plan            what the present replay moves (plan.go)
//
// # Rules
//
//  1. After a power cut during a move, each block is at its old or at its new place, and the move can be repeated.
//  2. Nothing in the trash is trusted. A reader checks each block against the hash in its saved state.
//  3. A File expires when all states up to its Point have ended, but not while an interrupted restore has yet to move
//     it back.
package trash
