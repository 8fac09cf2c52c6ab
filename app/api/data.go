package api

// DataSet is the answer to GET /v1/locks/NAME/data: the devices that have the current data of a lock.
type DataSet struct {
	// ID is random, and changes when a person chooses a copy. It is absent if the lock has no data.
	ID string `json:"id,omitempty"`
	// Current has the IDs of the devices that may take the lock, in order.
	Current []string `json:"current,omitempty"`
	// BeganEmpty is true if the first holder had no files, and no person has chosen a copy since.
	BeganEmpty bool `json:"began_empty,omitempty"`
	// Recovered is true if the set is from before `edgeraft recover`, so that it may be outdated.
	Recovered bool   `json:"recovered,omitempty"`
	Revision  uint64 `json:"revision,omitempty"` // index of the last change of the fields above

	Device string `json:"device"`           // ID of this device
	Holder string `json:"holder,omitempty"` // ID of the device that has the lock
	Token  uint64 `json:"token,omitempty"`
	Pinned bool   `json:"pinned,omitempty"`
	// Gone is the ID of the device that has lost the lock by its silence, if Holder has a short lease.
	Gone string `json:"gone,omitempty"`
	// Tag changes with the other fields. A call with ?after=TAG waits for that.
	Tag string `json:"tag"`
}

// DataChange is the body of PUT /v1/locks/NAME/data. Without an ID it deletes the set.
type DataChange struct {
	Revision uint64 `json:"revision"` // the present one
	// Token is that of the holder. Without it, a device can only make itself the whole set, under a new ID.
	Token      uint64   `json:"token,omitempty"`
	ID         string   `json:"id,omitempty"`
	Current    []string `json:"current,omitempty"`
	BeganEmpty bool     `json:"began_empty,omitempty"`
}

// DataReport is the part of a ProgramReport about replicated folders.
type DataReport struct {
	NotReady string           `json:"not_ready,omitempty"` // why the program cannot start on this device's copy
	Cause    string           `json:"cause,omitempty"`     // the code of NotReady
	Subject  string           `json:"subject,omitempty"`
	Warnings []ServiceWarning `json:"warnings,omitempty"`
	// WrittenPerDay is the rate at which the copying has written to this device in the last full hour, in bytes.
	WrittenPerDay int64 `json:"written_per_day,omitempty"`
	// Standbys is the holder's view, by the ID of the device.
	Standbys map[string]DataProgress `json:"standbys,omitempty"`
}

// DataProgress tells how far a standby has got. The figures are coarse, so that they seldom change.
type DataProgress struct {
	State    string `json:"state"`               // following, first_copy or catching_up
	BehindMS int64  `json:"behind_ms,omitempty"` // the worst recent lag, while it follows
	Percent  int    `json:"percent,omitempty"`   // of the data that it has, in the other states
	LeftMS   int64  `json:"left_ms,omitempty"`   // absent while it is unknown
	// WrittenPerDay is that of the standby's DataReport.
	WrittenPerDay int64 `json:"written_per_day,omitempty"`
}

// The states of a DataProgress.
const (
	DataFollowing  = "following"
	DataFirstCopy  = "first_copy"
	DataCatchingUp = "catching_up"
)

// The codes of warnings about replicated folders. Each is also the code of a finding.
const (
	WarningDataStuck  = "data_stuck"  // the holder cannot capture, or a standby cannot store
	WarningDataChoice = "data_choice" // a person must choose a copy
	WarningDataWear   = "data_wear"
	WarningDataKept   = "data_kept" // files that only this device had were set aside

	WarningDataDamaged  = "data_damaged"  // a card has changed content without a write
	WarningDataHistory  = "data_history"  // restore points have ended for lack of room
	WarningDataLeftOut  = "data_left_out" // properties of files that do not follow
	WarningDataVolatile = "data_volatile" // a folder or the journal lies in memory

	WarningDataLost   = "data_lost"   // the service runs without changes that a device had
	WarningDataUnsent = "data_unsent" // the same for the last seconds of a holder that failed
	WarningDataEdited = "data_edited" // the holder's data has replaced what a person had changed on another device
)

// WarningDataAwaited names the device for which a takeover waits. It is no finding, but becomes the Detail of the
// Service.
const WarningDataAwaited = "data_awaited"

// TopicPresence is the topic of a call to a program that the agent of that device answers by itself, with a
// WrapperPresence.
const TopicPresence = "wrapper-presence"

// WrapperPresence tells whether a device has a wrapper or a supervisor that answers the calls for a lock.
type WrapperPresence struct {
	State string `json:"state"`
}

// The states of a WrapperPresence.
const (
	WrapperAwaited = "awaited" // there has been none since the agent started
	WrapperPresent = "present"
	WrapperEnded   = "ended"
)
