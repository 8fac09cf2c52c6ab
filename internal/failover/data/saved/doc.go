// Package saved looks after the saved states of one copy of a service's data. It knows nothing of replication: its Host
// says when the folders become a state, and has borrowed blocks packed before it overwrites them.
//
//	packstore   stores the states
//	trash       holds the removed files for which the packs have no room
//	retention   decides which states end
//
// States packs the folders ahead of their next state (packer.go), saves (save.go, import.go, outside.go) and reads
// (reader.go). Maintain does all periodic work (upkeep.go): it checks the packs, and frees room (room.go). A removal
// frees no room while its point lasts (removals.go), and a restore takes those files back (recovery.go). A state is
// read on request (check.go), and gets what it lacks from other devices (wants.go).
//
// # Terms
//
//   - A kept state stays until a person drops it. Any other state is a restore point, or point, and expires.
//   - To pack a block is to store a compressed copy of it in the packs, which all states share.
//   - A state borrows a block that is only in the folders or in the trash. It lacks a block that is nowhere.
//   - A lineage is the part of the data's ID that gives the key for its hashes. States share blocks only within a
//     lineage.
//
// # Rules
//
//  1. A kept state is saved without borrowing, and ends by itself only as one of too many edits (edits.go). If it
//     finds no room, or 200 exist, saving it fails, and the Host must not overwrite the data.
//  2. A state is not saved again if the newest state of its kind has the same files, and lacks none. A point stands in
//     like that for an hour. A state with a special reason also needs the same reason and time.
//  3. States age by the time for which this device has had them open, so a wrong clock expires nothing.
//  4. The points take at most half of the room that would be free without them. Package retention names the points
//     that may exceed that share.
//  5. The state that is being restored does not end. No point ends for new data while some points are Outside.
//
// # New data comes first
//
// When the copy or a program needs room, Free gives up these things in turn, and stops when it has freed enough:
//
//  1. the ordinary points, oldest first;
//  2. all that is not needed to undo an unreplaced removal: first the files of the trash, oldest first, and then the
//     points;
//  3. the files and the point of the newest unreplaced removal, then those of the one before, and so on, but not those
//     of the oldest;
//  4. the rest of the trash;
//  5. the remaining points, as far as the level of the need allows.
//
// A removal is unreplaced until the data has grown back to its size before the removal. Up to 16 are protected in this
// way, so that temporary files which come and go do not push out the way back from a large mistake.
//
// # States that borrow
//
// For its restore points, a standby packs a second, compressed copy of the files, the most recently changed ones first.
// Their uncompressed size has two limits, which retention.LimitsOf computes:
//
//   - three eighths of the room that would be free without the restore points, not counting the reserve of 128 MiB;
//   - about ten times the device's memory, because the catalog of the packs may take a twelfth of that memory.
//
// A restore point borrows the remaining files from the folders. Replication packs a borrowed block before it overwrites
// it, and moves a removed file to the trash. A write by the program or by a person can still cost the point that file.
//
// A point also borrows while the second copy is being made. A new standby, or a holder that returns from a failure,
// packs the first GiB before it is ready, and the rest in the background. A holder that has handed over packs its
// changes in the background.
//
// # Damage
//
// The packs and the files of the states are read after each start and once a week. A state that lacks blocks stays
// listed, and its other files can be exported. It takes the blocks from other devices if they fit into half of the free
// room. Only `data verify` checks all of the trash in advance.
//
// # Callers
//
// Below internal/failover/data/replica, store/preserve.go decides when a state is made. heal.go fetches what a state
// lacks, and verify.go serves `edgeraft data verify`.
package saved
