// Package saved looks after the saved states of one copy of a service's data. It knows nothing of replication: its
// Host says when the folders become a state, and packs borrowed blocks before it overwrites them.
//
//	history     stores the states
//	trash       holds the removed files for which the history has no room
//	retention   decides which of them end
//	undochain   reads those of earlier formats (in internal/failover/compat)
//
// A Keeper packs the folders ahead of their next state (packer.go), saves (save.go, import.go) and reads (reader.go).
// Expire does all periodic work (upkeep.go): it checks the packs, frees room (room.go), and converts (migrate.go).
// A removal frees no room while its point lasts (removals.go), and a restore takes those files back (recovery.go).
// A state is read on request (check.go), and gets what it lacks from other devices (wants.go).
//
// # States that borrow
//
// For its restore points, a standby packs a second, compressed copy of the files, the most recently changed ones first.
// Their uncompressed size has two limits, which retention.LimitsOf computes:
//
//   - three eighths of the room that would be free without the restore points, not counting the reserve of 128 MiB;
//   - about ten times the device's memory, because the catalog of the packs may take a twelfth of that memory.
//
// A restore point borrows the remaining files from the folders. A kept state never borrows.
//
// A point also borrows while the second copy is being made. A new standby, or a holder that returns from a failure, packs
// the first GiB before it is ready, and the rest in the background. A holder that has handed over packs its changes in
// the background.
//
// # Callers
//
// Below internal/failover/data/replica, store/preserve.go decides when a state is made. heal.go fetches what a state
// lacks, and verify.go serves `edgeraft data verify`.
package saved
