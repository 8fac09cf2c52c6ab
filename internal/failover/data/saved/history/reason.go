package history

// Reason says why a state was saved. The values are stored, and shown by `data list --json`.
type Reason string

// The reasons. The last five stay until a person drops them.
const (
	Routine  Reason = ""         // the journal was full, an hour had passed, or the program had stopped
	Deletion Reason = "deletion" // the next version removed or emptied a file
	Takeover Reason = "takeover" // the program started on it
	Failover Reason = "failover" // the old holder had changes that had reached no standby
	Damaged  Reason = "damaged"  // the card had changed it, and it was repaired
	Imported Reason = "imported"
	Replaced Reason = "replaced" // a person chose other data; it stays if the program made it here

	Initial Reason = "initial" // the device had it before it became a standby; usually a package's stock files
	OwnData Reason = "own"     // the same, but it was more than the service had, belonged to an earlier service, or was not replicated until now
	Edited  Reason = "edited"  // somebody changed the files of a standby
	Suspect Reason = "suspect" // the holder lost or changed these files, perhaps without a write

	Unreadable Reason = "unreadable" // the card has damaged both copies of its State, so it has no files
)
