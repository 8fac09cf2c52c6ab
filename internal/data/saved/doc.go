// Package saved looks after the saved states of one copy of a service's data. It knows nothing of replication: its
// Host says when the folders become a state, and packs borrowed blocks before it overwrites them.
//
//	history     stores the states
//	trash       holds the removed files for which the history has no room
//	retention   decides which of them end
//	undochain   reads those of earlier formats (in internal/compat)
//
// A Keeper packs the folders ahead of their next state (packer.go), saves (save.go, import.go) and reads (reader.go).
// Expire does all periodic work (upkeep.go): it checks the packs, frees room (room.go), and converts (migrate.go).
// A removal frees no room while its point lasts (removals.go), and a restore takes those files back (recovery.go).
// A state is read on request (check.go), and gets what it lacks from other devices (wants.go).
package saved
