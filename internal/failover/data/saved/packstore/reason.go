package packstore

// Reason says why a state was saved. The values are stored, and shown by `data list --json`.
type Reason string

const (
	// Routine means that the journal was full, an hour had passed, or the program had stopped.
	Routine Reason = ""
	// Deletion means that the next version removed or emptied a file.
	Deletion Reason = "deletion"
	// Takeover means that the program started on this content.
	Takeover Reason = "takeover"
	// Failover means that the old holder had changes that had reached no standby.
	Failover Reason = "failover"
	// Damaged means that the card had damaged the content, which was then repaired.
	Damaged Reason = "damaged"
	// Imported means that the content comes from an archive. The state is kept.
	Imported Reason = "imported"
	// Replaced means that a person chose other data. The state is kept if the program made the content on this device.
	Replaced Reason = "replaced"

	// The states with the following reasons are kept until a person drops them.
	//
	// Initial means that the device had the content before it became a standby. That is usually a package's stock
	// files.
	Initial Reason = "initial"
	// OwnData is like Initial, but the content was more than the service had, belonged to an earlier service, or was
	// not replicated until now.
	OwnData Reason = "own"
	// Edited means that somebody changed the files while the program was not running on them.
	Edited Reason = "edited"
	// Suspect means that the holder lost or changed these files, perhaps through damage.
	Suspect Reason = "suspect"

	// Unreadable means that the card has damaged both copies of the State, so that it has no files.
	Unreadable Reason = "unreadable"
)
