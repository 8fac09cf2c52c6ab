package reconcile

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Memory is all that a supervisor remembers about its parts. The zero value is that of a new standby. Its unexported
// fields end with the process.
type Memory struct {
	Boot string `json:"boot,omitempty"`
	// Turn is the token of the last run, or 0 unless this device is the last holder.
	Turn     uint64   `json:"turn,omitempty"`
	Occasion Occasion `json:"occasion,omitempty"`

	// These are as in the last Facts.
	Order  uint64          `json:"order,omitempty"`
	Halted bool            `json:"halted,omitempty"`
	Added  string          `json:"added,omitempty"`
	Agreed []api.UsedImage `json:"agreed,omitempty"` // the floors of the cluster

	// Upgrading says that new loose containers come from an Upgrade, and not from a person.
	Upgrading bool `json:"upgrading,omitempty"`
	// Waking says that a person has started a container, and that the cluster may still have the service halted.
	Waking bool            `json:"waking,omitempty"`
	Record                 // of the data on this device
	Notes  map[string]Note `json:"notes,omitempty"` // by the key of their part
	Making Making          `json:"making,omitzero"`
	ThisBoot
}

// ThisBoot is the share of a Memory that a boot ends.
type ThisBoot struct {
	Stage      Stage         `json:"stage,omitempty"`
	OneOffs    []string      `json:"one_offs,omitempty"`    // that are accounted for
	EarlySince time.Duration `json:"early_since,omitempty"` // see Plan.Early
	RolledBack time.Duration `json:"rolled_back,omitempty"` // when a person has last started an image below its floor
	// Retried says that the present run, or else the next, is the restart of the whole service after a failure.
	Retried bool `json:"-"`

	looked   bool
	sent     Record // by the last Publish that has succeeded
	resendAt time.Duration
	run      runHistory
	// notBefore has the time of the next attempt for each kind of action that has failed.
	notBefore [Upgrade + 1]time.Duration
}

// Occasion is the reason for the next start of the whole service.
type Occasion string

// The occasions.
const (
	Arrival Occasion = ""        // a failover, a move or `service add`
	Request Occasion = "request" // `service start` or `restart`
	Return  Occasion = "return"  // after a boot, an outage or a crash
)

// Stage tells how far a run has come.
type Stage string

// The stages.
const (
	Opening Stage = ""        // its containers are yet to be made
	Open    Stage = "open"    // they start one by one
	Closing Stage = "closing" // the driver stops all parts
)

// Note is what is remembered about one part.
type Note struct {
	Hold Reason `json:"hold,omitempty"` // why it stays down, or ""
	// Asked says that a person's start is yet to be carried out, and Trial that it has not run steadily since one.
	Asked bool `json:"asked,omitempty"`
	Trial bool `json:"trial,omitempty"`
	Done  bool `json:"done,omitempty"` // it is a job, and has done its work
	// Passed says that another part has got another image since that work, so the job may not know the data any more.
	Passed bool `json:"passed,omitempty"`
	// LeftOut says that it has come with a person's files, and has had no container. So its dependents have run without it.
	LeftOut bool `json:"left_out,omitempty"`
	// Image is the only one with which it starts by itself.
	Image Image `json:"image,omitzero"`
	// Accepted is the ID of its last image that the accepted files have named. An `up -d` for another part may change those.
	Accepted  string `json:"accepted,omitempty"`
	Container string `json:"container,omitempty"`
	LastStart
}

// LastStart is the share of a Note that changes too often for the card.
type LastStart struct {
	Start     string `json:"start,omitempty"`
	Live      bool   `json:"live,omitempty"`       // its end has not been seen
	Explained bool   `json:"explained,omitempty"`  // its stop is edgeraft's own, or has been noted
	Own       bool   `json:"own,omitempty"`        // an action has caused it
	Launched  bool   `json:"launched,omitempty"`   // an action is causing the next one
	StopHeard bool   `json:"stop_heard,omitempty"` // while its State was Unknown
	Early     bool   `json:"early,omitempty"`      // a person has made or started the container outside of a run
	Rollback  bool   `json:"rollback,omitempty"`   // a person has started Image, which is below the floor

	history history
}

// SameAfterBoot reports whether the card may keep one memory in place of the other.
func (m Memory) SameAfterBoot(other Memory) bool {
	return reflect.DeepEqual(m.lasting(), other.lasting())
}

func (m Memory) lasting() Memory {
	m.ThisBoot = ThisBoot{}
	notes := map[string]Note{}
	for key, n := range m.Notes {
		last := n.LastStart
		n.LastStart = LastStart{Early: m.wakesFor(n)}
		if n.Hold != "" { // any other start would end the hold
			n.Start = last.Start
			n.Launched = last.Launched
		}
		if n != (Note{}) {
			notes[key] = n
		}
	}
	m.Notes = notes
	return m
}

// wakesFor reports whether the cluster has yet to hear of a person's start of a part. That start outlasts a boot.
func (m Memory) wakesFor(n Note) bool { return m.Waking && n.Early }

// Held returns the keys of the parts that wait for a person, in order.
func (m Memory) Held() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.Notes)), func(key string) bool { return !m.Notes[key].held() })
}

// held is false for a job that has done its work, because nothing waits for that.
func (n Note) held() bool {
	byPerson := n.Hold != "" && n.Hold != Packages
	return byPerson && !n.Done
}
