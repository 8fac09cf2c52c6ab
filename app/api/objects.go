package api

// The error codes of replicated objects.
const (
	CodeWrongVersion     = "wrong_version"     // 409: another version of the object's code is in force; not applied
	CodeStateDiffers     = "state_differs"     // 409: another program had another state at this number
	CodeCheckpointNeeded = "checkpoint_needed" // 507: no program has stored a checkpoint for too long; not applied
)

// Object describes a replicated object.
type Object struct {
	Name string `json:"name"`
	// Lineage names the history within which the numbers count. It changes with a delete, a restore and a recovery.
	Lineage         string `json:"lineage"`
	Number          uint64 `json:"number"`     // of the newest command
	Version         int    `json:"version"`    // in force
	Checkpoint      uint64 `json:"checkpoint"` // the number of the last command in it
	CheckpointBytes int    `json:"checkpoint_bytes"`
	CommandBytes    int    `json:"command_bytes"` // of the commands after the checkpoint
	LimitBytes      int    `json:"limit_bytes"`   // of CommandBytes
	// Differing has the IDs of the devices on which the program had another state than the stored one.
	Differing []string `json:"differing,omitempty"`
}

// Objects is the answer to GET /v1/objects.
type Objects struct {
	Objects []Object `json:"objects"`
}

// Position is the place of a command in the history of an object.
type Position struct {
	Lineage string `json:"lineage"`
	Number  uint64 `json:"number"`
}

// Appended is the answer to POST /v1/objects/NAME/append.
type Appended struct {
	Position
	Index uint64 `json:"index"` // in the log of the cluster
}

// The kinds of ObjectEvent, besides KindCurrent and KindNoLeader.
const (
	KindCheckpoint = "checkpoint" // replaces the program's state; at Number 0 by its first state
	KindCommand    = "command"
	KindVersion    = "version" // switches to Version
)

// ObjectEvent is one line of GET /v1/objects/NAME/follow.
type ObjectEvent struct {
	Kind    string `json:"kind"`
	Number  uint64 `json:"number"`
	Lineage string `json:"lineage,omitempty"` // of a checkpoint
	Version int    `json:"version,omitempty"` // of a checkpoint or a switch
	TimeMS  uint64 `json:"time_ms,omitempty"` // cluster time of a command
	Bytes
	More bool `json:"more,omitempty"` // the next line has more bytes of this checkpoint
	Due  bool `json:"due,omitempty"`  // the program is to store its state after this line
}
