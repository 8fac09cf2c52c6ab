package reconcile

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Memory is all that a supervisor remembers about its parts. The zero value is the memory of a new standby. Only Decide
// changes it, except for MadeFrom. The fields with a JSON key are stored, and the other fields end with the process.
type Memory struct {
	// Boot is the Facts.Boot of the last call.
	Boot string `json:"boot,omitempty"`
	// HolderToken is the token of this device's last run, or 0 if this device is not the last holder. It is set when a
	// run is prepared, and cleared when another device is known to have a later token.
	HolderToken uint64 `json:"turn,omitempty"`
	// Occasion is set to Return when a run has its containers. `service add` and a time as a standby set it to Arrival,
	// and `service start` or `restart` raises Return to Request.
	Occasion Occasion `json:"occasion,omitempty"`

	// The next four fields are copies from the last Facts, so that the next call sees what has changed.
	StartRequests uint64          `json:"order,omitempty"`
	Halted        bool            `json:"halted,omitempty"`
	AddRequest    string          `json:"added,omitempty"`
	ClusterFloors []api.UsedImage `json:"agreed,omitempty"`

	// Upgrading is true while an Upgrade is under way. New loose containers then come from that action, and not from a
	// person, even if the supervisor has restarted in between.
	Upgrading bool `json:"upgrading,omitempty"`
	// Waking means that a person has started a container outside of a run, while the cluster may still have the service
	// halted. noteStartByHand sets it. It is cleared when the cluster is no longer halted, when the containers are
	// confined, and on a standby.
	Waking bool `json:"waking,omitempty"`
	// Record describes the data on this device. On the last holder it may be ahead of the cluster's, until a Publish.
	Record
	// Notes has the note of each part, by the part's key.
	Notes    map[string]Note `json:"notes,omitempty"`
	MadeFrom MadeFrom        `json:"making,omitzero"`
	ThisBoot
}

// ThisBoot has the fields of a Memory that a boot resets.
type ThisBoot struct {
	Stage Stage `json:"stage,omitempty"`
	// ComposeRuns has the containers of `docker compose run` that have already raised the floors.
	ComposeRuns []string `json:"one_offs,omitempty"`
	// EarlySince is since when a person's containers have been waiting for a run, or 0. See Plan.Early.
	EarlySince time.Duration `json:"early_since,omitempty"`
	// RolledBack is when a person last started an image below its floor. It is 0 once that rollback has lowered the
	// floor.
	RolledBack time.Duration `json:"rolled_back,omitempty"`
	// Retried means that the present run, or the next one if there is none, restarts the whole service after a failure.
	// forgetRun sets and clears it.
	Retried bool `json:"-"`

	// hasSeenParts means that this process has seen the states of all parts at least once.
	hasSeenParts bool
	// sent is the record of the last successful Publish. It is not sent again before resendAt.
	sent     Record
	resendAt time.Duration
	run      runState
	// notBefore has the time of the next attempt for each verb whose last action has failed.
	notBefore [Upgrade + 1]time.Duration
}

// Occasion is the reason for the next start of the whole service.
type Occasion string

const (
	// Arrival is a start after a failover, a move or `service add`.
	Arrival Occasion = ""
	// Request is a start by `service start` or `service restart`.
	Request Occasion = "request"
	// Return is a start on the last holder after a boot, an outage or a crash.
	Return Occasion = "return"
)

// Stage tells how far a run has come.
type Stage string

const (
	// Opening means that the containers of the run have yet to be made.
	Opening Stage = ""
	// Open means that the containers are made, and that they start one by one.
	Open Stage = "open"
	// Closing means that the driver stops all parts. The stage lasts until those stops have been seen.
	Closing Stage = "closing"
)

// Note is what is remembered about one part.
//
// Hold, StartRequested and Done say what is wanted of the part, and the other fields qualify that:
//
//	the part                          Hold   StartRequested   Done
//	runs, or is to run                ""     false            false
//	is to start for a person          ""     true             false
//	is a finished job                 ""     false            true
//	is a job that is to run again     ""     true             true
//	stays down                        set    false            false
//
// Unsteady and LeftOut can come with any row. ImageChanged is set only with Done. Neither StartRequested nor Done comes
// with LastStart.Live. A unit never has Done, ImageChanged, LeftOut, Early or Rollback.
type Note struct {
	// Hold is the reason why the part stays down, or "". A person's stop, an edit of the data and a failed migration
	// set it. A person's start clears it, and so does a boot or a time limit for some reasons.
	Hold Reason `json:"hold,omitempty"`
	// StartRequested means that a person's start has yet to be carried out. requestStart sets it. The next start of the
	// part clears it, and so does a stop of the part or of the service.
	StartRequested bool `json:"asked,omitempty"`
	// Unsteady means that the part has not run steadily since a person started it, so rule 2 keeps its failures on this
	// device. A person's start sets it. It is cleared when the part has been up for steadyRun, has finished its job,
	// proves to be periodic, or runs on without ever becoming healthy.
	Unsteady bool `json:"trial,omitempty"`
	// Done means that the part is a job, and has done its work. noteEnd sets it. It is cleared when the job is to run
	// again.
	Done bool `json:"done,omitempty"`
	// ImageChanged means that another part has got a new image since this job was done, so the job may no longer fit
	// the data. recordImage sets it, and clears it when the job itself runs again.
	ImageChanged bool `json:"passed,omitempty"`
	// LeftOut means that the part has come with adopted files, and has never had a container. Its dependents have run
	// without it, so it holds none of them back. noteContainer sets and clears it.
	LeftOut bool `json:"left_out,omitempty"`
	// Image is the image that has last run for the part. Only a person starts a container with another image.
	Image Image `json:"image,omitzero"`
	// Accepted is the ID of the part's last image that the accepted files have named. It is remembered because an `up
	// -d` for another part may change those files.
	Accepted string `json:"accepted,omitempty"`
	// Container is the Part.Container of the last call.
	Container string `json:"container,omitempty"`
	LastStart
}

// LastStart has the fields of a Note that change too often to be written to the card. A boot or a new container resets
// them.
type LastStart struct {
	// Start is the last Part.Start that has been noted.
	Start string `json:"start,omitempty"`
	// Live means that the part was active at the last call, or has started since, so that its end is still to be noted.
	Live bool `json:"live,omitempty"`
	// StopExplained means that a stop of the part must not be taken for a new stop by a person: edgeraft has caused it,
	// or has noted it already. It is cleared when a new start is noted.
	StopExplained bool `json:"explained,omitempty"`
	// OwnStart means that an action of edgeraft has caused the last start.
	OwnStart bool `json:"own,omitempty"`
	// Launched means that an action is about to start the part, so the next start is edgeraft's own. launch sets it
	// together with StopExplained. It is cleared by that start, or when the action has ended.
	Launched bool `json:"launched,omitempty"`
	// StopHeard means that a person has stopped the part while it was Live and its State was Unknown. The next call
	// that sees the State clears it.
	StopHeard bool `json:"stop_heard,omitempty"`
	// CheckPassed means that --check has passed since the part's last start. It outlasts the supervisor, because the
	// check may never pass again, and a person's container has no limit for its start.
	CheckPassed bool `json:"checked,omitempty"`
	// Early means that a person has made or started the container outside of a run (rule 6). It is cleared when a run
	// begins, or when the container is confined.
	Early bool `json:"early,omitempty"`
	// Rollback means that a person has started Note.Image although it is below the floor. It is cleared when the floor
	// is lowered, when a job migrates past that image, and between two runs unless the container is Early.
	Rollback bool `json:"rollback,omitempty"`

	restarts restartState
}

// SameAfterBoot reports whether two memories would be the same after a boot. The copy on the card then need not be
// written again.
func (m Memory) SameAfterBoot(other Memory) bool {
	return reflect.DeepEqual(m.lasting(), other.lasting())
}

// lasting returns the fields of the memory that matter after a boot.
func (m Memory) lasting() Memory {
	m.ThisBoot = ThisBoot{}
	notes := map[string]Note{}
	for key, n := range m.Notes {
		last := n.LastStart
		n.LastStart = LastStart{Early: m.wakesFor(n)}
		// A part with a hold keeps its last start, because an unknown start would pass for a person's and end the hold.
		if n.Hold != "" {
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

// wakesFor reports whether a person has started this part, and the cluster has yet to hear of that. Such a start
// outlasts a boot, as it does on a plain device.
func (m Memory) wakesFor(n Note) bool { return m.Waking && n.Early }

// Held returns the sorted keys of the parts that wait for a person.
func (m Memory) Held() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.Notes)), func(key string) bool { return !m.Notes[key].held() })
}

// held reports whether the part has a hold that a person must end. The package manager ends its own holds, and nothing
// waits for a job that is done.
func (n Note) held() bool {
	byPerson := n.Hold != "" && n.Hold != Packages
	return byPerson && !n.Done
}
