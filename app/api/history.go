package api

import "time"

// History is the answer to GET /v1/history. Its times are by the present clock of this device.
type History struct {
	Since   time.Time      `json:"since,omitzero"` // nothing earlier is known; absent before the first quorum
	Outages []Outage       `json:"outages"`        // the newest first
	Events  []HistoryEvent `json:"events"`         // the newest first
}

// Outage is a time in which services or the whole cluster did not work, or is not known to have worked.
type Outage struct {
	Services []string  `json:"services,omitempty"` // in an outage of the cluster, those known to have been down
	Kind     string    `json:"kind"`               // one of the constants below
	From     time.Time `json:"from,omitzero"`      // absent if it is unknown
	Until    time.Time `json:"until,omitzero"`     // absent while it lasts
	Text     string    `json:"text"`               // one sentence, with the length
}

// The kinds of outages of a service.
const (
	OutageUnheard  = "unheard" // the holder was silent, and may have run it
	OutageStarting = "starting"
	OutageNoHolder = "no_holder"
	OutageFailing  = "failing"
)

// The kinds of outages of the whole cluster.
const (
	OutageNoQuorum     = "no_quorum"
	OutageQuorumWithin = "no_quorum_within" // or no leader; for all of this time, or a part
	OutageUnrecorded   = "unrecorded"       // the cluster may have worked without this device
	OutageBlackout     = "blackout"         // all agents were off, so none knows for how long
)

// HistoryEvent is something that has happened, such as a failover.
type HistoryEvent struct {
	Time time.Time `json:"time"`
	Text string    `json:"text"`
}

// CodeWatchOutrun is the code of the one finding that the history records although it needs no person.
const CodeWatchOutrun = "watch_outrun"
