package takeover

import (
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

const (
	// BootPatience is how long a takeover waits for the last holder to boot. It outlasts a check of the file system, or
	// the 90 s for which systemd waits for a missing disk.
	BootPatience = 2 * time.Minute
	// joinsWithin is the time after its first packets in which a device that boots may not answer calls yet.
	joinsWithin = 2 * time.Second
)

// ColdStart has the facts that tell a start of the whole cluster from the failure of a holder.
//
// The cluster does not store who last held a free lock. But the last holder is in the current set, and knows that it
// was the holder. So if no device that answers is the last holder, one of the silent devices is.
type ColdStart struct {
	// Age is the time since this device first reached a quorum.
	Age time.Duration
	// KnowsHolder is Peer.KnowsHolder for this device.
	KnowsHolder bool
	Members     []api.Member
}

// Absence is the error that leaves the lock free for the last holder. It names the devices that may be that holder.
type Absence []string

func (a Absence) Error() string {
	return "the takeover waits up to 2 minutes for the last holder, " + strings.Join(a, " or ") + ", to boot, because it may have newer data"
}

func (Absence) Unwrap() error { return ErrYield }

// Check returns an Absence while a takeover must wait for the last holder, and otherwise nil. peers has the devices
// that have answered.
func (c ColdStart) Check(set api.DataSet, peers map[string]Peer) error {
	if c.KnowsHolder || c.Age >= BootPatience {
		return nil
	}
	var absent Absence
	for _, m := range c.Members {
		peer, answered := peers[m.ID]
		switch {
		case m.Self || !slices.Contains(set.Current, m.ID):
		// The holder is back or has been heard, so this is no cold start any more.
		case peer.KnowsHolder:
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

// mayBeBooting reports whether a device that has not answered may still be booting: it has never been heard, or only in
// the last moments. A device that has fallen silent since this agent started has failed. A device that is alive has
// finished its boot, and is left to Decide.
func mayBeBooting(m api.Member) bool {
	if m.LastContactMS == nil {
		return true
	}
	return m.State != api.MemberAlive && *m.LastContactMS < joinsWithin.Milliseconds()
}
