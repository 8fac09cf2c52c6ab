package reconcile

import (
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Facts is all that the driver has observed for one call of Decide.
type Facts struct {
	// Now is the time since the boot, and Boot is the ID of that boot.
	Now  time.Duration
	Boot string

	Role Role
	// Token is the fencing token of the run. It is set in all roles but Down.
	Token uint64
	// Successor is the last token under which another device is known to have taken the service.
	Successor uint64
	// Barred is the reason why no run on this device could continue the containers that a person starts now, or nil.
	Barred error

	// Cluster is nil until the cluster has answered for the first time.
	Cluster *Cluster
	// AddRequest changes with each `service add` that restarts the supervisor.
	AddRequest string
	// OnStopWait means that the service has --on-stop wait.
	OnStopWait bool
	// HasCheck means that the service has --check.
	HasCheck bool
	// HasData means that the service has --data. Without data there are no floors, and no image is too old.
	HasData bool
	// AcceptNames has the names that were given to --accept.
	AcceptNames []string

	// Parts has the units in the order of their start, and then the containers.
	Parts []Part
	// ComposeRuns has the containers of `docker compose run` that are running, or that dockerd still remembers.
	ComposeRuns []ComposeRun
	// Commands has the commands of persons, in the order in which they began.
	Commands []Command
	// Busy has the actions that are under way.
	Busy []Action
	// Results has the actions that have ended since the last call.
	Results []Result

	// DataEdited means that the data has changed since the end of the last run, or since Plan.ResetEdits. DataChosen
	// means that a person has replaced the data with `edgeraft data`. The driver sets each of them once, at the
	// beginning of Preparing. It also sets DataEdited before the supervisor ends.
	DataEdited, DataChosen bool
	// PartlyApplied means that a person has applied an edit of the Compose files to only some parts. It matters only
	// while Record.Unfinished is set.
	PartlyApplied bool
	// RollbackReplicated means that no standby can take over with data from before Memory.RolledBack.
	RollbackReplicated bool
	// HasProcess means that the service's slice has a process.
	HasProcess bool
	// PackagesChanging means that the package manager is at work.
	PackagesChanging bool
	// ServiceHealthy means that package lease reports the service as running: all parts serve, and --check passes.
	ServiceHealthy bool
}

// Role says what package lease allows at the moment.
type Role uint8

// The package comment shows how the roles follow one another.
const (
	// Down means that no run is under way.
	Down Role = iota
	// Preparing means that the device has the lock and the data, and that the gate is still closed.
	Preparing
	// Holding means that parts may start.
	Holding
	// Paused means that the parts are frozen.
	Paused
	// Leaving means that the driver stops or kills the parts.
	Leaving
)

// Cluster has the fields of the service's definition that Decide needs.
type Cluster struct {
	// StartRequests counts the commands of edgeraft that ask for a start, such as `service start` and `service
	// restart`.
	StartRequests uint64
	// Halted means that a person has typed `edgeraft service stop`.
	Halted bool
	// Returns means that the service has left this device at a shutdown, and is to come back.
	Returns bool
	Record
}

// Record is what a device must know about the data before it takes the data over. The last holder publishes it.
type Record struct {
	// Floors has the floor of each part (rule 4).
	Floors []api.UsedImage `json:"floors,omitempty"`
	// Unfinished means that a migration has begun and has not succeeded. It is set when an awaited job starts at a
	// person's command or after an Upgrade, and is cleared when all awaited jobs are done.
	Unfinished bool `json:"unfinished,omitempty"`
}

// Part is one unit or container, with its settings and its observed state.
type Part struct {
	// Key identifies the part. It is the Name, with a suffix from the second replica on.
	Key string
	// Name is the name of the unit, or the name in the Compose file.
	Name string
	// Unit is true for a unit, and false for a container.
	Unit   bool
	Work   Work
	Policy Policy
	Needs  []Need
	// PullsIn names the parts that systemd starts together with this one. It matters only during a run.
	PullsIn []string
	// RestartsAlong names the parts that restart together with this one. It matters only during a run.
	RestartsAlong []string
	// Hooked means that the start of the part runs a hook, which uses the image that the part's tag names.
	Hooked bool

	State State
	// StateText describes the state in words that follow the part's name, such as "ended with exit code 1".
	StateText string
	// Start identifies the part's last start, even a refused one. It is empty if no start is known.
	Start string
	// Exit is valid only in the state Ended.
	Exit Exit
	// Signalled means that the part has got a signal from `docker kill` since its last start.
	Signalled bool

	// Container is the ID of the part's container, or "".
	Container string
	// Loose means that the container was made from the user's own files, as by `docker compose up`. Such a container
	// starts outside of the service's slice, and needs no lease to start.
	Loose bool
	// Image is the image of the container. If there is no container, it is Note.Image, provided that Docker still has
	// that image.
	Image Image
	// Tagged is the image that the tag in the accepted files names now. It has no ID if that image is missing.
	Tagged Image
}

// State is the observed state of a Part.
type State uint8

// The states from Changing on are the active ones.
const (
	// Unknown means that systemd or dockerd does not answer. Part.StateText has the error.
	Unknown State = iota
	// Absent means that the part has no container.
	Absent
	// Created means that the container exists, and has never been started.
	Created
	// Refused means that the last start has failed before the program began.
	Refused
	// Ended means that the program has ended by itself, by a kill or by a power cut.
	Ended
	// Interrupted means that systemd has stopped the unit along with another unit, which has crashed or which edgeraft
	// has stopped.
	Interrupted
	// Stopped means that the part was stopped through systemd or dockerd, by anyone. A unit that has never run is also
	// Stopped.
	Stopped
	// Changing means that the part is starting, has not passed its own health check yet, or is ending.
	Changing
	// Stopping means that systemd is carrying out a stop, after which the unit will be Stopped.
	Stopping
	// Unhealthy means that the part runs, and fails its own health check.
	Unhealthy
	// Stranded means that the part runs in the network of a container that is gone.
	Stranded
	// Up means that the part runs, and passes its own health check if it has one.
	Up
	// Idle means that the unit is active, and needs no process.
	Idle
)

// Active reports whether a part in this state runs, or is busy with its start or its end.
func (s State) Active() bool { return s >= Changing }

func (s State) hung() bool { return s == Unhealthy || s == Stranded }

// Exit tells how a Part has Ended.
type Exit uint8

const (
	Failure Exit = iota
	// Success is the exit code 0, or a code with which a unit asks for its restart.
	Success
	// Killed is the end by a kill, as through the fence or a power cut.
	Killed
)

// Work says whether a Part that ends with Success is a finished job, or has to be restarted.
type Work uint8

const (
	// Serves marks a part that is always restarted. Each unit is of this kind.
	Serves Work = iota
	// Awaited marks a job that must complete before another part starts, such as a migration.
	Awaited
	// Finishes marks a part that its restart policy shows to be a job.
	Finishes
	// Unstated marks a part that counts as a job if it ends within failover.JobTime of its first start.
	Unstated
)

// Policy is the restart policy that systemd or Docker would apply without edgeraft.
type Policy struct {
	// Restarts means that the part is restarted after a failure.
	Restarts bool
	// Always means that it is also restarted after a success.
	Always bool
	// AtBoot means that a boot undoes a person's stop.
	AtBoot bool
	// Delay is the pause before a restart.
	Delay time.Duration
}

// Need names a part that must reach a milestone before another part starts.
type Need struct {
	Name  string
	Until Milestone
	// Optional means that the need only orders the starts. The needed part holds nothing back while it is stopped.
	Optional bool
}

// Milestone is a condition of depends_on.
type Milestone uint8

const (
	Started Milestone = iota
	Healthy
	Completed
)

// Image is an image on this device. The memory stores all of it, because Docker forgets most of it when the image loses
// its tag.
type Image struct {
	ID string `json:"id"`
	// Reference is the name under which the part has got the image, without ":latest".
	Reference string `json:"reference,omitempty"`
	Digest    string `json:"digest,omitempty"`
	// Used has the versions by which images are compared.
	Used api.UsedImage `json:"used,omitzero"`
}

// ComposeRun is a container that `docker compose run` has started.
type ComposeRun struct {
	Container string
	// Name is the name of the part from which the container was made.
	Name  string
	Image Image
	Runs  bool
}

// Command is what a person has asked of systemd or Docker. It matters where it leaves no trace in a State. A command is
// among the Facts from its beginning until the first call after its end, unless it is known to fail.
type Command struct {
	Wish Wish
	// Parts has the keys of the parts. A Name also stands for all replicas of that name that are down.
	Parts []string
	// Repeated means that an earlier call of Decide has had this command.
	Repeated bool
	// AtWork means that the command has not ended yet.
	AtWork bool
}

// Wish is the kind of a Command.
type Wish uint8

const (
	WishStart Wish = iota
	WishStop
	WishRemove
)

// Result is the outcome of an Action.
type Result struct {
	Action
	Err error
	// Dropped means that the action was cancelled, or was overtaken by a person's command or by a pause. That is no
	// failure.
	Dropped bool
}
