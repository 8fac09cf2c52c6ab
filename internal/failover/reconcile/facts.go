package reconcile

import (
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Facts has all that is observed.
type Facts struct {
	Now  time.Duration // since the boot
	Boot string        // the ID of that boot

	Role  Role
	Token uint64 // of the run, from Preparing to Leaving
	// Successor is the last token under which another device is known to have taken the service.
	Successor uint64
	// Barred is the reason why no run here could continue containers that a person starts now, or nil.
	Barred error

	Cluster  *Cluster // nil before its first answer
	Added    string   // changes with each `service add` that restarts the supervisor
	Waits    bool     // --on-stop wait
	HasCheck bool     // --check
	HasData  bool     // without folders, no image is too old
	Meant    []string // --accept

	Parts    []Part    // the units in their order, and then the containers
	OneOffs  []OneOff  // that run, or that dockerd remembers
	Commands []Command // in the order of their beginning
	Busy     []Action
	Results  []Result // since the last call

	// Edited says that files have changed since the end of the last run, or since Plan.Recount. Chosen says that a
	// person has replaced them with `edgeraft data`. Each is given once, at the beginning of Preparing. Edited is also
	// given before the supervisor ends.
	Edited, Chosen bool
	// Mixed says that a person has applied an edit to only some parts. It only matters while Memory.Unfinished.
	Mixed bool
	// Settled says that no copy of the data from before Memory.RolledBack can take over.
	Settled          bool
	HasProcess       bool // in the fence
	PackagesChanging bool
	Healthy          bool // package lease reports that all parts serve, and that --check passes
}

// Role is what package lease allows.
type Role uint8

// The roles.
const (
	Down      Role = iota // no run is under way
	Preparing             // the device has the lock and the data, and the gate is closed
	Holding               // parts may start
	Paused                // they are frozen
	Leaving               // the driver stops or kills them
)

// Cluster has what counts of the service's definition.
type Cluster struct {
	Order  uint64 // counts the commands of edgeraft that ask for a start
	Halted bool   // by `edgeraft service stop`
	// Returns says that the service has left this device at a shutdown, and is to come back.
	Returns bool
	Record
}

// Record is what a device must know before it takes the data over.
type Record struct {
	Floors     []api.UsedImage `json:"floors,omitempty"`
	Unfinished bool            `json:"unfinished,omitempty"` // a migration has begun, and has not succeeded
}

// Part is one unit or container, with its settings.
type Part struct {
	Key    string // Name, with a suffix from the second replica on
	Name   string // of the unit, or in the Compose file
	Unit   bool
	Work   Work
	Policy Policy
	Needs  []Need
	Pulls  []string // the names of the parts that systemd starts with it; like Takes, it only matters during a run
	Takes  []string // the names of the parts that restart with it
	Hooked bool     // its start runs a hook with the image of its tag

	State State
	Words string // follow its name to describe that state, such as "ended with exit code 1"
	// Start tells its last start, even a refused one, from all others. It is empty if none is known.
	Start     string
	Exit      Exit // if it has Ended
	Signalled bool // by `docker kill`, since that start

	Container string // its ID
	Loose     bool   // it was made from the user's files, so it starts outside of the slice and without the lease
	// Image is that of the container. Without one it is Note.Image, if Docker still has that.
	Image Image
	// Tagged is the image that the accepted files name. It has no ID if it is missing.
	Tagged Image
}

// State is that of a Part.
type State uint8

// The states.
const (
	Unknown     State = iota // systemd or dockerd does not answer, and Words has the error
	Absent                   // it has no container
	Created                  // and never started
	Refused                  // its last start has failed before the program began
	Ended                    // by itself, by a kill or by a power cut
	Interrupted              // systemd has stopped it with another unit, which has crashed or which edgeraft has stopped
	Stopped                  // through systemd or dockerd, whoever has asked; also a unit that has never run
	Changing                 // it starts, or has not passed its health check yet, or ends
	Stopping                 // systemd carries out a stop that will leave it Stopped
	Unhealthy                // it fails its own health check
	Stranded                 // it runs in the network of a container that is gone
	Up                       // and healthy, if it has a check
	Idle                     // a unit that is active, and needs no process
)

// Active reports whether a part in this state runs, or is busy with its start or its end.
func (s State) Active() bool { return s >= Changing }

func (s State) hung() bool { return s == Unhealthy || s == Stranded }

// Exit tells how a Part has Ended.
type Exit uint8

// The exits.
const (
	Failure Exit = iota
	Success      // also a code with which a unit asks for its restart
	Killed       // as by the fence or a power cut
)

// Work tells what the settings of a Part say about an end with Success.
type Work uint8

// The kinds of work.
const (
	Serves   Work = iota // it is restarted, like each unit
	Awaited              // a job without which another part does not start
	Finishes             // a job, by its restart policy
	Unstated             // a job if it ends within failover.JobTime of its first start
)

// Policy is what systemd or Docker would do without edgeraft.
type Policy struct {
	Restarts bool
	Always   bool // also after a success
	AtBoot   bool // a boot undoes a person's stop
	Delay    time.Duration
}

// Need is a part that comes before another one.
type Need struct {
	Name  string
	Until Milestone
	// Optional says that it only gives an order, and holds nothing back while it is stopped.
	Optional bool
}

// Milestone is a condition of depends_on.
type Milestone uint8

// The milestones.
const (
	Started Milestone = iota
	Healthy
	Completed
)

// Image is an image on this device. Docker forgets most of this when the image loses its tag.
type Image struct {
	ID        string        `json:"id"`
	Reference string        `json:"reference,omitempty"` // the name under which the part has got it, without ":latest"
	Digest    string        `json:"digest,omitempty"`
	Used      api.UsedImage `json:"used,omitzero"`
}

// OneOff is a container of `docker compose run` that has been started.
type OneOff struct {
	Container string
	Name      string // of its part
	Image     Image
	Runs      bool
}

// Command is what a person has asked of systemd or Docker. It matters where it leaves no trace in a State. It is
// among the Facts from its beginning until the first call after its end, unless it is known to fail.
type Command struct {
	Wish Wish
	// Parts has keys. A Name also stands for all replicas that are down.
	Parts    []string
	Repeated bool // an earlier call has had it
	AtWork   bool
}

// Wish is the kind of a Command.
type Wish uint8

// The wishes.
const (
	WishStart Wish = iota
	WishStop
	WishRemove
)

// Result is the end of an Action.
type Result struct {
	Action
	Err error
	// Dropped says that it was cancelled, or that a person's command or a pause has come in between.
	Dropped bool
}
