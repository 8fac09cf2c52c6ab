package alarm

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
)

const (
	// maxWaiting limits the messages in a ledger. While it is full, no alarm begins or ends. What still differs when there
	// is room again gets its message then.
	maxWaiting = 128
	// maxOvertaken limits the refused "over" messages that problems have overtaken. Beyond it, the oldest is dropped.
	maxOvertaken = maxWaiting / 2
	// maxOpen limits the open alarms in a ledger. Further findings wait for theirs. All services may fail at once.
	maxOpen = 256
)

// ledger records the alarms of the cluster, or those that one device has raised without a leader.
type ledger struct {
	Version version     `json:"version,omitzero"`
	Open    []announced `json:"open,omitempty"`
	Waiting []message   `json:"waiting,omitempty"` // oldest first
}

// version orders the ledgers of a cluster. Only the leader of a term changes the ledger in that term.
type version struct {
	Cluster string `json:"cluster"`
	Term    uint64 `json:"term"`
	Changes uint64 `json:"changes"`
}

// newerThan takes any version of another cluster for the oldest, because a restored cluster begins with low terms.
func (v version) newerThan(other version, cluster string) bool {
	if v.Cluster != cluster || other.Cluster != cluster {
		return v.Cluster == cluster
	}
	return cmp.Or(cmp.Compare(v.Term, other.Term), cmp.Compare(v.Changes, other.Changes)) > 0
}

// message says that a finding which needs a person has begun, or is over.
type message struct {
	api.Finding
	origin
	Over bool `json:"over,omitempty"`
	// stored is true for a message from before the agent's start, which the program may have taken.
	stored bool
}

func (m message) is(other message) bool {
	return m.Same(other.Finding) && m.Over == other.Over && m.Alone == other.Alone
}

// subject tells the alarm of a device without a leader from those of others for the same finding. Nothing orders their
// messages, so the "over" of one must not end another.
func (m message) subject() string {
	if m.Sender == "" {
		return m.Subject
	}
	return m.Subject + "@" + m.Sender
}

func (l ledger) clone() ledger {
	return ledger{l.Version, slices.Clone(l.Open), slices.Clone(l.Waiting)}
}

// room returns how many alarms may begin and end.
func (l ledger) room() room {
	return room{messages: maxWaiting - len(l.Waiting), alarms: maxOpen - len(l.Open)}
}

// remove takes out a message that the program has taken. A problem also outdates its own "over" that it has overtaken.
func (l *ledger) remove(m message) {
	i := slices.IndexFunc(l.Waiting, m.is)
	if i < 0 {
		return
	}
	overtaken := slices.DeleteFunc(slices.Clone(l.Waiting[:i]), func(over message) bool { return over.Same(m.Finding) })
	overtaken = overtaken[max(len(overtaken)-maxOvertaken, 0):]
	l.Waiting = append(overtaken, l.Waiting[i+1:]...)
}

// dropUntold takes out both messages of each alarm that has ended before the program took its problem.
func (l *ledger) dropUntold() {
	var kept []message
	for _, m := range l.Waiting {
		untold := slices.IndexFunc(kept, func(problem message) bool {
			return !problem.Over && !problem.stored && problem.Same(m.Finding)
		})
		if m.Over && untold >= 0 {
			kept = slices.Delete(kept, untold, untold+1)
			continue
		}
		kept = append(kept, m)
	}
	l.Waiting = kept
}

// tells reports whether an open alarm stands for a finding.
func (l ledger) tells(x api.Finding) bool {
	return slices.ContainsFunc(l.Open, func(open announced) bool { return open.standsFor(x) })
}
