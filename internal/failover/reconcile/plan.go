package reconcile

import "time"

// Plan is the result of Decide.
type Plan struct {
	Memory  Memory
	Actions []Action
	Cancel  []Action      // of Facts.Busy
	Next    time.Duration // the time of the next call, or 0 if only a change matters

	// Early says that a person's containers wait for the next run. The driver freezes them, and calls for the lock.
	Early   bool
	Listen  []string // the units that are down, and whose stop must be heard
	Recount bool     // the edits of files up to now do not count for Facts.Edited

	Ready bool    // the gate may open
	End   *Ending // of the run, or nil
	// Kept has the images of the next run by the name of their part. It is nil if that run follows the tags.
	Kept map[string]Image
	// Unfit is a failover.OlderImageError if this device must not take the service, and otherwise nil.
	Unfit error

	// Why has a reason for each part that does not serve, by its key. Status comes from it.
	Why      map[string]Reason
	Status   Status
	Attended bool // a part waits for a person
	Dormant  bool // no other part runs meanwhile, or will start
	Resting  bool // a person has stopped so much that a run needs no data
	Changing bool // a part starts or may do so at any moment, so a freeze would block systemd

	Unhealthy []string // the keys of the parts that run on, although they have never passed their own health check
	Fallen    []Part   // that have just ended by themselves
	Log       []string
}

// Action is one step of a Plan.
type Action struct {
	Verb Verb
	// Parts has the part to start, restart or stop. For a restart, those that it Takes follow.
	Parts []Part
	// Bare says that a Start goes without Compose and its hooks, because that would also start a stopped replica.
	Bare bool
	// Images has the parts that Complete gives a container, by their name.
	Images map[string]Image
	Record Record // to Publish
	Why    error  // Confine stops what a person has started, or nil
}

// Verb is the kind of an Action.
type Verb uint8

// The verbs. Those from Confine on make containers, and start none.
const (
	Start    Verb = iota // with its hooks; a unit's start lasts until systemd's job has ended
	Restart              // whether it runs or not
	Stop                 // a part whose start has crossed a person's stop
	Publish              // write a Record into the definition
	Wake                 // end Cluster.Halted, without a new Order
	Check                // run --check once
	Confine              // stop the containers, adopt the files of Loose ones, and replace those by ones in the slice
	Complete             // make the containers that are missing
	Renew                // bring all containers up to the accepted files and their tags
	Upgrade              // like Renew, but Loose if the user's files are the accepted ones, so that `up -d` leaves them alone
)

// Makes reports whether an action of this kind makes containers.
func (v Verb) Makes() bool { return v >= Confine }

// Ending is the reason for which the whole service ends.
type Ending struct {
	Err error
	// Final says that a person has stopped a unit, and that this device stays out.
	Final bool
	// Restarts counts the restarts of a part that have not helped, in the time Looped.
	Restarts int
	Looped   time.Duration
}

// Status is the state of the service, which is that of its worst part.
type Status struct {
	Standing     Standing
	Detail       string
	AwaitsPerson bool
	Partial      bool // a part is broken, and the service stays here for the others
	Patient      bool // a person is behind a start, so the first health check may take any time
}

// Standing is what a part means for its service.
type Standing uint8

// The standings, the worst one last.
const (
	Serving Standing = iota
	Starting
	Failing
)

// Reason tells why a part does not serve.
type Reason string

// The reasons. The first five are also a Note.Hold.
const (
	WasStopped Reason = "stopped"
	NotMade    Reason = "not_made"  // a person has removed its container, or has made one and not started it
	WasEdited  Reason = "edited"    // the files have changed while it was down
	JobFailed  Reason = "failed"    // in a migration
	Packages   Reason = "packages"  // apt has stopped it
	HeldBack   Reason = "held_back" // by a part that waits for a person
	Outdated   Reason = "outdated"  // its image is below its floor
	Queued     Reason = "queued"    // behind another part, a person's command, or the cluster's record
	Crashed    Reason = "crashed"   // and is restarted
	Underway   Reason = "underway"  // it starts or ends
)
