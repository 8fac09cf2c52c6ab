// Package powercut simulates a disk that loses power, for tests. A Disk is a file system in memory,
// mounted with FUSE. It records every write, truncation, name change and sync in order. A History
// of the recording knows the durable data and the data in flight at each position. From this it
// creates the states that a real disk could have after a power cut: with none of the data in
// flight, with all of it, or with any part in any order, torn at 512 bytes, or replaced by garbage.
// Seeds determine all random choices.
//
// The model is strict. Only a file's own fsync or fdatasync makes its data and size durable. Only
// the fsync of its directory makes its name durable. Other syncs have no effect on them.
//
// Only tests may import the package. Its own tests are the power-cut campaign of boltlog.
package powercut
