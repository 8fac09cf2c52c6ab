package api

// Answer tells in two lines whether the cluster is healthy, and the main problem if it is not.
type Answer struct {
	Level  string `json:"level"` // one of the constants below
	Text   string `json:"text"`
	Detail string `json:"detail,omitempty"`
}

// The levels of answers and findings. The level of an answer is the worst of its
// findings.
const (
	LevelFine = "fine" // no action needed; a finding of this level is only information
	LevelWait = "wait" // the problem most likely ends within minutes
	LevelNew  = "new"  // this device has to be set up
	LevelLook = "look" // the cluster works, but a person has to act
	LevelDown = "down" // the cluster, or the agent of this device, does not work
)

// NeedsPerson reports whether a person has to act.
func (a Answer) NeedsPerson() bool {
	return a.Level == LevelNew || a.Level == LevelLook || a.Level == LevelDown
}

// Finding is one fact about the health of the cluster. Code, Level, Device and Text are the same on
// all devices that hear the leader.
type Finding struct {
	Code   string `json:"code"`
	Level  string `json:"level"`
	Device string `json:"device,omitempty"` // the name of the device that has the problem; empty for the cluster
	Text   string `json:"text"`             // one sentence
	Detail string `json:"detail,omitempty"` // details that only this device knows
	Next   string `json:"next,omitempty"`   // the command to type next
	Also   []Step `json:"also,omitempty"`   // alternatives to Next
	// Service is the name of the service that the finding is about, if it is about one.
	Service string `json:"service,omitempty"`
	// Services names all of them, if one cause hits several. Service is then the one of which Detail tells.
	Services []string `json:"services,omitempty"`
	// Cause is the code of the reason, and Subject names what it is about, such as a queue. Both stay the
	// same as long as the reason lasts.
	Cause   string `json:"cause,omitempty"`
	Subject string `json:"subject,omitempty"`
}

// NeedsPerson reports whether a person has to act.
func (f Finding) NeedsPerson() bool { return Answer{Level: f.Level}.NeedsPerson() }

// Hits returns the names of the services that the finding is about.
func (f Finding) Hits() []string {
	if len(f.Services) == 0 && f.Service != "" {
		return []string{f.Service}
	}
	return f.Services
}

// Same reports whether two findings are one, perhaps at different times and in other words.
func (f Finding) Same(other Finding) bool { return f.Code == other.Code && f.SameCause(other) }

// SameCause reports whether two findings have one reason.
func (f Finding) SameCause(other Finding) bool {
	return f.Cause == other.Cause && f.Subject == other.Subject
}

// Step is one of several alternatives.
type Step struct {
	Text    string `json:"text"`    // when to choose it
	Command string `json:"command"` // the command to type
}

// The states of members.
const (
	MemberAlive      = "alive"
	MemberRestarting = "restarting" // announced a stop, and the time for a restart has not ended
	MemberSilent     = "silent"     // no message for some seconds; the device may be restarting
	MemberMissing    = "missing"    // no message for longer than a restart takes
	MemberGone       = "gone"       // no message for longer than dead_after
)
