package health

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
)

// The stages of a silent member. All outputs use them.
const (
	// SilentAfter is longer than the silence after a lost heartbeat or during a change of leader.
	SilentAfter = 3 * time.Second
	// MissingAfter is longer than a device needs to start after a power cut.
	MissingAfter = 2 * time.Minute
	// RestartTakes is the time that a device may need after it announced its stop. It may check its
	// file system or install an upgrade.
	RestartTakes = 5 * time.Minute
)

// PaceOf returns the pace of the agent that gave a status.
func PaceOf(s api.Status) pace.Pace { return pace.Pace(milliseconds(s.Cluster.HeartbeatMS)) }

func (f *Facts) pace() pace.Pace { return PaceOf(f.Status) }

// Absence describes a silent member.
type Absence struct {
	ID    string `json:"i"`
	State string `json:"s"` // as in api.Member
	Since int64  `json:"t"` // seconds since 1970, by the leader's clock
}

// Contact has the facts of one device about another.
type Contact struct {
	// Heard is the time since the last message of the other device. Listening is how long this
	// device could have received messages: a leader receives messages from all members only since
	// its election. The shorter time counts.
	Heard, Listening time.Duration
	// Left is the time since the other device announced its stop. It is valid if Said is set.
	Left time.Duration
	Said bool
	// Before is the absence that was known before Listening began. It is zero for a living member.
	Before Absence
	Pace   pace.Pace
}

const (
	// leftMargin is how much earlier than the last message the announcement of a stop may arrive.
	leftMargin = 2 * time.Second
	// sinceMargin is the tolerance for the start of an absence. The start is computed
	// again each time, so it varies slightly.
	sinceMargin = 2 * time.Second
)

// Absence returns the absence of a member. Its state is api.MemberAlive if the member is not
// absent.
func (c Contact) Absence(id string, now time.Time, deadAfter time.Duration) Absence {
	silent, unheard := min(c.Heard, c.Listening), c.Heard >= c.Listening
	said := c.Said && c.Left <= silent+leftMargin || unheard && c.Before.State == api.MemberRestarting
	a := Absence{ID: id, State: stage(silent, said, deadAfter, c.Pace), Since: now.Add(-silent).Unix()}
	d := time.Duration(a.Since-c.Before.Since) * time.Second
	switch {
	case c.Before.State == "":
	case unheard:
		// An absence continues under a new leader. The clocks of the two leaders may differ, so
		// only Listening counts for the next stage.
		a.Since, a.State = c.Before.Since, later(a.State, c.Before.State)
	case d.Abs() <= c.Pace.Stretch(sinceMargin):
		a.Since = c.Before.Since
	}
	if a.State == api.MemberAlive {
		return Absence{ID: id, State: a.State}
	}
	return a
}

// stages has the states of a member in the order in which they occur.
var stages = []string{api.MemberAlive, api.MemberRestarting, api.MemberSilent, api.MemberMissing, api.MemberGone}

// later returns the later of two states.
func later(a, b string) string {
	return stages[max(slices.Index(stages, a), slices.Index(stages, b), 0)]
}

// stage returns the state of a member that has been silent for a time. said reports whether the
// member announced its stop.
func stage(silent time.Duration, said bool, deadAfter time.Duration, beat pace.Pace) string {
	switch {
	case said && silent < beat.Extend(RestartTakes):
		return api.MemberRestarting
	case silent < beat.Stretch(SilentAfter):
		return api.MemberAlive
	case silent < beat.Extend(MissingAfter):
		return api.MemberSilent
	case deadAfter > 0 && silent >= deadAfter:
		return api.MemberGone
	}
	return api.MemberMissing
}
