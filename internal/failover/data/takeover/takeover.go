// Package takeover has the rules that decide which copy of the data a program may start on. It has no
// clock and does no I/O, so a simulator can drive it.
//
// The cluster stores the ID of the data and the current set: the devices that may take the lock
// (app/lock). Only the holder changes the set, by compare-and-set and with its token.
//
//  1. A device competes for the lock only with a whole copy that has this ID (Admit).
//  2. A new holder yields to a current device that has a newer version and could run the program. Otherwise
//     it reduces the set to the devices that have exactly its own version, before its program starts (Decide).
//     So the losses of two takeovers never add up.
//  3. The holder removes a standby that lacks a change older than the allowed loss. Until the removal has
//     committed, it does not extend its lease (Tracker).
//  4. A standby counts as a member from the proposal that adds it, because that may commit at any time.
//  5. Before a planned release, the holder removes each standby that lacks the last version.
//  6. After a start of the whole cluster, a standby leaves the lock to the last holder for a bounded time (ColdStart).
package takeover

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Version names a state of the folders. Versions are comparable while the data has the same ID.
type Version struct {
	Token uint64 `json:"token"`
	// Run counts the starts of the holder under one token. A pinned lock outlasts a reboot.
	Run    uint32 `json:"run,omitempty"`
	Number uint64 `json:"number"`
}

// Before reports whether v is older than other.
func (v Version) Before(other Version) bool {
	return slices.Compare([]uint64{v.Token, uint64(v.Run), v.Number}, []uint64{other.Token, uint64(other.Run), other.Number}) < 0
}

// Live returns the name for the holder's own folders, which may be ahead of each version of their run.
func (v Version) Live() Version {
	v.Number = math.MaxUint64
	return v
}

// Next returns the Live version of a run that starts on v.
func (v Version) Next(token uint64) Version {
	if token == v.Token {
		return Version{Token: token, Run: v.Run + 1}.Live()
	}
	return Version{Token: token}.Live()
}

// Copy describes the data on one device.
type Copy struct {
	ID      string  `json:"id,omitempty"` // "" if the folders were never replicated
	Version Version `json:"version"`
	// Safe is a version that all devices of the current set are known to have reached.
	Safe Version `json:"safe"`
	// Whole is false during a first copy, and after the files were changed from outside.
	Whole bool `json:"whole,omitempty"`
	// Time is that of the last change. It is only shown to people.
	Time time.Time `json:"time,omitzero"`
}

// The reasons why a device must not start the program.
var (
	ErrRecovered = errors.New("the cluster was recovered, and may not know the newest copy of the data")
	ErrNoCopy    = errors.New("it has no whole copy of the data")
	ErrBehind    = errors.New("its copy of the data is not current")
	ErrOldImage  = errors.New("its copy of the data is older than one that it has confirmed, as on a card from an old image")
)

// Admit returns the reason why this device must not take the lock, or nil.
func Admit(set api.DataSet, own Copy) error {
	switch {
	case set.ID == "":
		return nil // the first holder founds the set
	case set.Recovered:
		return ErrRecovered
	case !own.Whole:
		return ErrNoCopy
	case own.ID != set.ID || !slices.Contains(set.Current, set.Device):
		return ErrBehind
	}
	return nil
}

// Decide returns the set that a new holder must commit before its program starts, or a Yield. peers has the
// devices that have answered.
func Decide(set api.DataSet, own Copy, peers map[string]Peer, turns Turns) (current []string, err error) {
	if err := Admit(set, own); err != nil {
		return nil, err
	}
	current = []string{set.Device}
	var yield error
	for _, device := range set.Current {
		peer := peers[device]
		same := peer.ID == own.ID
		switch {
		case device == set.Device:
		case same && own.Version.Before(peer.Safe):
			return nil, ErrOldImage
		case same && peer.Whole && peer.Version == own.Version:
			current = append(current, device)
		case peer.outranks(own) && turns.remain(Yield{device, peer}):
			yield = Yield{device, peer}
		}
	}
	if yield != nil {
		return nil, yield
	}
	slices.Sort(current)
	return current, nil
}

// Diverged reports whether a copy may have content that a holder never had. The holder has this token,
// and has started on the version base of the data with this ID.
func Diverged(own Copy, id string, token uint64, base Version) bool {
	return own.ID != id || own.Version == own.Version.Live() || (own.Version.Token < token && base.Before(own.Version))
}
