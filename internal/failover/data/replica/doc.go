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
// # What a snapshot costs
//
//   - An open SQLite database in WAL mode is read in full only if a write may have been missed: after a checkpoint
//     within a second of opening it, or in exclusive locking mode.
//   - For a log of 8 MiB or more that is kept open with O_APPEND, a snapshot takes the new end, and the rest is compared
//     while the program writes on. Any other large file is read again after a change, with pauses of up to a quarter of
//     --max-loss. A file with direct I/O is read repeatedly for two minutes after a change.
//   - A rename is repeated on the standby if that saves at least 1 MiB plus 256 bytes per file of the service. A renamed
//     file that also changes, replaces a file, or moves to another data folder is sent again.
//   - A standby writes a new file up to three times: to its journal, to the folder, and compressed for its restore points.
//   - A planned move first reads each open database into the page cache while the program runs, for up to five minutes
//     or three quarters of the available memory. After the stop, the holder still hashes the whole database. A shutdown
//     and `service stop` do not read ahead.
//   - inotify reports no write through a new hard link from outside, or through mmap by a process outside the service. In
//     busy folders, the first kind is found by a check of 128 files a second, and the second by a check every 30 s plus
//     5 ms for each file. After 10 s without a change, one check looks for both. It covers all files in half of
//     --max-loss, but at most 128 files a second.
//
// The pauses of the program and SQLite's read locks end within a minute after the holder last hears from a standby or an
// export.
//
// # Imports
//
// An archive that is no export often has the wrong owners, so package intake adjusts them to let the program write its
// files. Each data folder keeps its owner, mode and ACL. Each entry gets the present owner of its path, or of the nearest
// directory above it. In an archive with several owners, an entry keeps its owner if that user is not root and also owns
// present files. A file without extended attributes becomes group-writable if it goes into a group-writable folder of
// root, or replaces such a file. If no file of the archive is writable, all entries become writable for their owner.
//
// An import needs about 500 bytes of memory per file, and is refused above half of the device's memory. An export lists
// its first folder once more at the end, which proves to an import that the archive is complete.
//
// # Goroutines
//
// The standby keeps this device in the holder's stream, and the lock disk guards the store. One goroutine for each topic
// serves the calls of other devices. A tenure is the time for which a device is the holder. Its tasks take snapshots,
// maintain the store, scrub, update the current set and feed each standby, and they share its mutex.
package replica
