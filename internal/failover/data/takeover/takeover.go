package takeover

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Version names a state of the folders. Versions can be compared while the data has the same ID.
type Version struct {
	// Token is the fencing token of the holder that has made the version.
	Token uint64 `json:"token"`
	// Run counts the starts of the holder under one token. It is needed because a pinned lock outlasts a reboot.
	Run    uint32 `json:"run,omitempty"`
	Number uint64 `json:"number"`
}

// Before reports whether v is older than other.
func (v Version) Before(other Version) bool {
	return slices.Compare([]uint64{v.Token, uint64(v.Run), v.Number}, []uint64{other.Token, uint64(other.Run), other.Number}) < 0
}

// Live returns the version that stands for the holder's own folders. It is later than every captured version of its
// run, because the folders may be ahead of all of them.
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
	// ID identifies the data. It is "" if the folders were never replicated.
	ID      string  `json:"id,omitempty"`
	Version Version `json:"version"`
	// Safe is a version that all devices of the current set are known to have reached.
	Safe Version `json:"safe"`
	// Whole is false during a first copy, and after the files were changed from outside.
	Whole bool `json:"whole,omitempty"`
	// Time is that of the last change. It is only shown to people.
	Time time.Time `json:"time,omitzero"`
}

// These errors are the reasons why a device must not start the program.
var (
	ErrRecovered = errors.New("the cluster was recovered, and may not know the newest copy of the data")
	ErrNoCopy    = errors.New("it has no whole copy of the data")
	ErrBehind    = errors.New("its copy of the data is not current")
	ErrOldCard   = errors.New("its copy of the data is older than one that it has confirmed, as on a card from an old image")
)

// Admit returns the reason why this device must not take the lock, or nil. set.Device is the ID of this device.
func Admit(set api.DataSet, own Copy) error {
	switch {
	case set.ID == "":
		// The service has no data yet, so its first holder founds the set.
		return nil
	case set.Recovered:
		return ErrRecovered
	case !own.Whole:
		return ErrNoCopy
	case own.ID != set.ID || !slices.Contains(set.Current, set.Device):
		return ErrBehind
	}
	return nil
}

// Decide returns the current set that a new holder must commit before its program starts. Its error is a Yield if
// another device goes first. peers has the devices that have answered.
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
		// Every device in the set has once confirmed the peer's safe version, whatever has become of the peer's copy
		// since. So this device has lost a version.
		case same && own.Version.Before(peer.Safe):
			return nil, ErrOldCard
		// Only an exact copy stays current. An older one would add its own lag to the loss of this takeover.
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

// Diverged reports whether a copy may have content that a holder never had. That holder has this token, and has started
// on the version base of the data with this ID. The copy has diverged if it is of other data, if it is a former
// holder's own folders, or if an earlier holder has sent it a version beyond base.
func Diverged(own Copy, id string, token uint64, base Version) bool {
	return own.ID != id || own.Version == own.Version.Live() || (own.Version.Token < token && base.Before(own.Version))
}
