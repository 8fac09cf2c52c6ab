package takeover

import (
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

const (
	// BootPatience outlasts a check of the file system, or the 90 s for which systemd waits for a missing disk.
	BootPatience = 2 * time.Minute
	// joinsWithin is the time after its first packets in which a device that boots may not answer calls yet.
	joinsWithin = 2 * time.Second
)

// ColdStart has the facts that tell a start of the whole cluster from the failure of a holder.
//
// The cluster does not store who held a free lock. But the last holder is in the current set, and knows what it was.
// So if no device that answers is the last holder, one of the others is.
type ColdStart struct {
	Age     time.Duration // since this device first reached a quorum
	Witness bool          // as in Peer, for this device
	Members []api.Member
}

// Absence is the answer that leaves the lock free for the last holder. It has the names of the devices that may be it.
type Absence []string

func (a Absence) Error() string {
	return "the takeover waits up to 2 minutes for the last holder, " + strings.Join(a, " or ") + ", to boot, because it may have newer data"
}

func (Absence) Unwrap() error { return ErrYield }

// Await returns an Absence while a takeover must wait for the last holder, and otherwise nil. peers is as for Decide.
func (c ColdStart) Await(set api.DataSet, peers map[string]Peer) error {
	if c.Witness || c.Age >= BootPatience {
		return nil
	}
	var absent Absence
	for _, m := range c.Members {
		peer, answered := peers[m.ID]
		switch {
		case m.Self || !slices.Contains(set.Current, m.ID):
		case peer.Witness || peer.Version == peer.Version.Live(): // release 0.5 tells only the version
			return nil
		case answered || m.Drained:
		case mayBeBooting(m):
			absent = append(absent, m.Name)
		}
	}
	if len(absent) == 0 {
		return nil
	}
	slices.Sort(absent)
	return absent
}

// mayBeBooting is false for a device that has fallen silent since this one's agent started, because that is a failure.
func mayBeBooting(m api.Member) bool {
	if m.LastContactMS == nil {
		return true
	}
	return m.State != api.MemberAlive && *m.LastContactMS < joinsWithin.Milliseconds()
}
