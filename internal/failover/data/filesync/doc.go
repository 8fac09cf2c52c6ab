// Package filesync keeps small files in the cluster. Sync keeps a folder equal on all devices. Export
// writes out a folder that the removed option --files has stored.
//
// # Content of a folder
//
// The cluster has plain files and folders with their permission bits, owner, group and modification
// time. It stores owners by name. A folder may have MaxBytes and MaxEntries. The package skips
// larger content, SQLite databases, symbolic links, devices, mounted file systems and unreadable files: it changes
// them neither on the device nor in the cluster, and reports them (filestatus). Logs and the temporary files
// of editors remain on their device (leftOut, IgnoreFile). The package never writes outside of the folder
// (os.Root).
//
// # In the cluster
//
// A folder is a set of keys in the key/value state (store). The head names the chunks of a tree.
// The tree names the chunks of each file by their SHA-256. A change of a file writes its new
// chunks, the tree and the head. The head changes by compare-and-set, so the versions have the
// order of the log.
//
// # Conflicts
//
// A device stores the last state that its folder and the cluster had in common. By comparison it
// finds the changes on each side (merge). If both sides changed the same path, the cluster wins.
// So all devices get the same files.
//
// A device moves each version that it replaces or removes to .edgeraft/aside, because it cannot tell
// a mistake from an intended change. That is a rename, which writes no content. The function surplus
// chooses the versions that go at the limits.
//
// A folder without files counts as lost, not as emptied. The stored state lies in the folder
// itself. So a folder that is not mounted has no stored state, and causes no removals.
//
// # Wear
//
// A device copies a folder when it has not changed for quietFor, or after restlessFor. A folder
// writes at most dailyBytes a day to each card, after a burst of burstBytes.
package filesync
