package api

// The error codes of replicated objects.
const (
	CodeWrongVersion     = "wrong_version"     // 409: another version of the object's code is in force; not applied
	CodeStateDiffers     = "state_differs"     // 409: another program had another state at this number
	CodeCheckpointNeeded = "checkpoint_needed" // 507: no program has stored a checkpoint for too long; not applied
)

// SmallStateBytes is the size up to which an agent holds the state of an object, to store it later.
const SmallStateBytes = 64 << 10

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
	Differing []string       `json:"differing,omitempty"`
	Encoding  string         `json:"encoding,omitempty"` // as its first program named it
	Stopped   []ObjectReport `json:"stopped,omitempty"`  // from programs that cannot go on
	Unsure    []ObjectReport `json:"unsure,omitempty"`   // from programs that may have lost a change
}

// ObjectReport is a problem of the program of an object.
type ObjectReport struct {
	Device string `json:"device"` // its ID
	Reason string `json:"reason"` // as the program gave it
}

// Writer is the record of one build of a program that has sent commands from a device.
type Writer struct {
	Device  string `json:"device"`  // its ID
	Build   string `json:"build"`   // as the program names it
	Version int    `json:"version"` // of the object, when the record was stored
	// Running says that its callers may have seen outcomes which no checkpoint or seal has. That stays so after a power cut.
	Running bool   `json:"running,omitempty"`
	Number  uint64 `json:"number,omitempty"` // of the last command that Seal covers
	Seal    string `json:"seal,omitempty"`   // the program's checksum of its state
}

// Writers is the answer to GET /v1/objects/NAME/writers.
type Writers struct {
	Object    Object   `json:"object"`
	Writers   []Writer `json:"writers"`
	Self      string   `json:"self"`                // the ID of the device that answers
	Following []string `json:"following,omitempty"` // the builds that have a stream on that device
}

// What the body of PUT /v1/objects/NAME/writer has.
const (
	HasState  = "state"  // of at most SmallStateBytes
	HasSeal   = "seal"   // of at most MaxSealBytes
	HasNoNews = "none"   // nothing, because the checkpoint covers all outcomes
	HasNoTime = "behind" // nothing, though callers have seen further outcomes
)

// MaxSealBytes is the size of the largest Writer.Seal.
const MaxSealBytes = 4 << 10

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

// The kinds of ObjectEvent, besides KindCurrent, KindProgress and KindNoLeader.
const (
	KindCheckpoint = "checkpoint" // replaces the program's state; at Number 0 by its first state
	KindCommand    = "command"
	KindVersion    = "version" // switches to Version
	KindStored     = "stored"  // the cluster has stored a checkpoint at Number, with the checksum SHA256
	KindWanted     = "wanted"  // a starting program asks for the outcome up to Number; with Due, for a checkpoint
)

// ObjectEvent is one line of GET /v1/objects/NAME/follow.
type ObjectEvent struct {
	Kind    string `json:"kind"`
	Number  uint64 `json:"number"`
	Lineage string `json:"lineage,omitempty"` // of a checkpoint
	Version int    `json:"version,omitempty"` // of a checkpoint or a switch
	TimeMS  uint64 `json:"time_ms,omitempty"` // cluster time of a command
	SHA256  string `json:"sha256,omitempty"`  // of a stored checkpoint, in hexadecimal
	Bytes
	More bool `json:"more,omitempty"` // the next line has more bytes of this checkpoint
	Due  bool `json:"due,omitempty"`  // the program is to store its state after this line
}
