// Package replica makes folders follow a lock. Each device that can run the program has them
// as plain files. The holder sends the changed blocks once a second, and the cluster stores only which
// devices are current. docs/reference/data-rules.md states the guarantees.
//
// This package connects its parts to the agent and to the lease loop:
//
//	capture    on the holder: versions of the live folders
//	stream     the protocol between the holder and one standby
//	store      on each device: the folders, their hashes, and the order of all writes
//	origin     the stored state of a store and its transitions, without I/O
//	archive    tar files for export and import
//
// Beside this package, takeover has the rules for who may start, tree the entries and their hashes, journal the
// versions that the folders of a standby do not have yet, and saved the saved states.
//
// A standby asks the holder for a stream (standby.go), and the holder runs one sender for each (tenure.go).
// admit.go decides whether this device may start, and peers.go asks what the others have.
// program.go has what this package knows of the program, and stopped_by_hand.go what a person does to its folders.
//
// # The path of one snapshot
//
// A snapshot is the folders at one instant. The source calls it a Version, because Snapshot belongs to Raft.
//
//  1. On the holder, inotify names the files that have changed. Usually once a second, package capture hashes their
//     blocks, and takes the last commit of each SQLite database.
//  2. If another file changed meanwhile, the attempt is repeated, at last with the program paused. The result is a tree
//     of hashes, and holds no data.
//  3. For each standby, a stream.Sender reads the blocks that the standby lacks, and checks them against their hashes.
//     The two agents relay its calls.
//  4. The standby's store appends the changes to its journal, flushes once, and confirms the snapshot. A power cut now
//     leaves it with that snapshot. Only a first copy bypasses the journal.
//  5. takeover.Tracker on the holder notes the confirmation. If a standby lags by more than --max-loss, the holder removes
//     it from the current set, the devices that may take over. Raft stores only that set (app/lock/data.go).
//  6. The standby replays its journal into the real folders when the journal is full, once an hour, and before it starts
//     the program.
//
// # Goroutines
//
// The standby keeps this device in the holder's stream, and the lock disk guards the store. One goroutine for each topic
// serves the calls of other devices. A tenure is the time for which a device is the holder. Its tasks take snapshots,
// maintain the store, scrub, update the current set and feed each standby, and they share its mutex.
package replica
