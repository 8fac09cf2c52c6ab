package reconcile

import "time"

// Plan is the result of Decide.
type Plan struct {
	// Memory is to be stored, and passed to the next call.
	Memory  Memory
	Actions []Action
	// Cancel has the actions of Facts.Busy that the driver must cancel.
	Cancel []Action
	// Next is the time of the next call, or 0 if only a change of the facts needs one.
	Next time.Duration

	// Early means that a person's containers wait for the next run. The driver freezes them, and calls for the lock.
	Early bool
	// Listen has the units that are down, and for which the driver must listen for commands.
	Listen []string
	// ResetEdits means that the changes of the data up to now must not count for Facts.DataEdited.
	ResetEdits bool

	// Ready means that the gate may open.
	Ready bool
	// End is the reason why the run must end, or nil.
	End *Ending
	// KeptImages has the images of the next run, by the name of their part. It is nil if that run follows the tags.
	KeptImages map[string]Image
	// Unfit is a failover.OlderImageError if this device must not take the service, and otherwise nil.
	Unfit error

	// Why has a reason for each part that does not serve, by the part's key.
	Why    map[string]Reason
	Status Status
	// AwaitsPerson means that at least one part waits for a person.
	AwaitsPerson bool
	// Dormant means that a part waits for a person, and that no other part runs or will start meanwhile.
	Dormant bool
	// Resting means that a person has stopped a part, and that no container runs or will start. A run then needs no
	// data.
	Resting bool
	// PartsChanging means that a part is starting or stopping, or that a unit may start at any moment. A freeze would then
	// block systemd.
	PartsChanging bool

	// NeverHealthy has the keys of the parts that keep running although they have never passed their own health check.
	NeverHealthy []string
	// JustFailed has the parts whose crash or failed migration this call has found.
	JustFailed []Part
	Log        []string
}

// Action is one step of a Plan.
type Action struct {
	Verb Verb
	// Parts has the part to start, restart or stop. For a Restart, the parts of its RestartsAlong follow.
	Parts []Part
	// Bare means that a Start bypasses Compose and its hooks, because Compose would also start a stopped replica.
	Bare bool
	// Images has the parts for which MakeMissing makes a container, by their name.
	Images map[string]Image
	// Record is what a Publish writes.
	Record Record
	// Why is the reason why a Confine stops what a person has started, or nil.
	Why error
}

// Verb is the kind of an Action.
type Verb uint8

// The verbs from Confine on make containers, and start none.
const (
	// Start starts a part, with its hooks. For a unit, the action lasts until systemd's job has ended.
	Start Verb = iota
	// Restart restarts a part, whether it runs or not.
	Restart
	// Stop stops a part that edgeraft has started just as a person stopped it.
	Stop
	// Publish writes a Record into the service's definition.
	Publish
	// Wake clears Cluster.Halted, without raising Cluster.StartRequests.
	Wake
	// Check runs --check once.
	Check
	// Confine stops the containers, adopts the files of the loose ones, and replaces those by containers in the slice.
	Confine
	// MakeMissing makes the containers that are missing.
	MakeMissing
	// Recreate brings all containers up to the accepted files and their tags.
	Recreate
	// Upgrade is like Recreate, but makes loose containers if the user's files are the accepted ones. A person's `up
	// -d` then leaves them alone, and does not interrupt a migration.
	Upgrade
)

// MakesContainers reports whether an action of this kind makes containers.
func (v Verb) MakesContainers() bool { return v >= Confine }

// Ending is the reason for which a run ends.
type Ending struct {
	Err error
	// Final means that a person has stopped a unit, or the package manager has kept one stopped for too long, so that
	// this device must not take the service again by itself.
	Final bool
	// Restarts counts the restarts of a part that have not helped, and Looped is the time that they took. Package lease
	// counts them like restarts of the whole service.
	Restarts int
	Looped   time.Duration
}

// Status is the status of the service, which is that of its worst part.
type Status struct {
	Standing     Standing
	Detail       string
	AwaitsPerson bool
	// Partial means that a part is broken, and that the service stays here for the sake of the other parts.
	Partial bool
	// Patient means that a person has started a part, or an Upgrade has made it, so the first health check may take any
	// time.
	Patient bool
}

// Standing is what a part means for its service.
type Standing uint8

// The standings are ordered from best to worst.
const (
	Serving Standing = iota
	Starting
	Failing
)

// Reason tells why a part does not serve.
type Reason string

// The first five reasons are also values of Note.Hold.
const (
	// WasStopped means that a person has stopped the part.
	WasStopped Reason = "stopped"
	// NotMade means that a person has removed the part's container, or has made one and not started it.
	NotMade Reason = "not_made"
	// WasEdited means that the data has changed while the part was down.
	WasEdited Reason = "edited"
	// JobFailed means that the part is a migration that has failed.
	JobFailed Reason = "failed"
	// Packages means that the package manager has stopped the unit.
	Packages Reason = "packages"
	// HeldBack means that the part needs another part, which waits for a person.
	HeldBack Reason = "held_back"
	// Outdated means that the part's image may be too old for the data.
	Outdated Reason = "outdated"
	// Queued means that the part waits for another part, for a person's command, or for the cluster to have the record.
	Queued Reason = "queued"
	// Crashed means that the part has failed, and is being restarted.
	Crashed Reason = "crashed"
	// Underway means that the part is starting or ending.
	Underway Reason = "underway"
)
