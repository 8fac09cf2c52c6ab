package lease

import (
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/raft"
)

// Action is an output of a Machine.
type Action interface{ action() }

// Term has the times until which the device may act for its lock, unless a renewal extends them.
type Term struct {
	// KillAt is when the guard kills the program.
	KillAt raft.Time
	// Deadline is when the virtual IP expires.
	Deadline raft.Time
	// Freeze makes the guard freeze the program at KillAt, instead of killing it.
	Freeze bool
}

// These actions are commands, which need no answer.
type (
	// Hold says that the device has a lock. The driver sends a Beat at the given period, until Cancel.
	Hold struct {
		Lock      api.Lock
		BeatEvery raft.Time
	}
	// Cancel ends the beats, and makes the open requests Renew, Prepare, Pin and Unpin fail soon.
	Cancel struct{}
	// Extend lets the program run longer, and keeps the virtual IP.
	Extend struct{ Term }
	// Silence comes before Terminate or Kill when the lease ends. It keeps the packets that the program has not
	// delivered yet from arriving after another device has taken over. The driver may block in it for Patience.
	Silence struct{ Patience raft.Time }
	// Terminate sends SIGTERM to the program.
	Terminate struct{}
	// Kill makes the guard kill all processes of the program.
	Kill struct{}
	// KillUnguarded kills the processes without the guard, which has not answered.
	KillUnguarded struct{}
	// Pause freezes the program.
	Pause struct{}
	// Resume gives the program its term and the virtual IP, and then thaws it. It comes after Watchdog.
	Resume struct{ Term }
	// Disconnect resets the connections of a paused program. Another device may start the program soon, and some peers
	// accept only one connection.
	Disconnect struct{}
	// DropAddress removes the virtual IP, if the device has it.
	DropAddress struct{}
	// Check starts or ends the health checks.
	Check struct{ On bool }
	// StopSending makes an open Send give up.
	StopSending struct{}
	// Reserve keeps the lock for this device if the driver is about to be started again.
	Reserve struct{}
	// Watchdog makes the service manager kill the driver and the program at a time, unless another Watchdog follows.
	// The time 0 only shows that the driver is alive.
	Watchdog struct{ At raft.Time }
	// Report tells the agent the state of the program. Token is 0 without the lock.
	Report struct {
		State, Detail string
		Token         uint64
		Why           reason.Reason
	}
	// Recovered tells the agent that the program runs well under a token, after it has failed on this device.
	Recovered struct{ Token uint64 }
	// Log writes a line for people.
	Log struct{ Text string }
	// Status sets the status line of the service manager.
	Status struct{ Text string }
	// Restarting tells people why the program has ended, and when it starts again.
	Restarting struct {
		Why string
		In  raft.Time
	}
	// ShowOwner puts the device that has the lock into the status line.
	ShowOwner struct{}
	// Finish is the last action. Code is the exit code of the program.
	Finish struct {
		Code int
		Err  error
	}
)

// These actions are requests. Each gets one event as its answer.
type (
	// Survey asks whether this device may take the lock. The driver may wait up to Wait for the data. Failed says that
	// the program has failed on this device.
	Survey struct {
		Wait   raft.Time
		Failed bool
	}
	// Acquire calls for the lock. The agent may wait up to Wait for it.
	Acquire struct {
		Wait     raft.Time
		Priority string
		DataID   string
	}
	// Renew asks whether the device still has the lock. It is concurrent.
	Renew struct {
		Timeout raft.Time
		// Late marks a renewal whose answer may come after the deadline. See lock.Agent.RenewLate.
		Late bool
	}
	// Prepare puts the data in place. It is concurrent. Again says that it was already in place under
	// this token. Survivor says that a paused program has them open. Pinned says that a pin stands in for the cluster.
	Prepare struct{ Again, Survivor, Pinned bool }
	// Start gives the device the virtual IP, and starts the program.
	Start struct {
		Term
		// Pinned says that the program must also start without a network.
		Pinned bool
	}
	// Assess asks whether another start on this device could succeed.
	Assess struct{}
	// Approach asks whether a device lacks so little of the data that the program may stop for a move to that device.
	Approach struct{ Device string }
	// ReadRevision asks for the revision under which the program has ended.
	ReadRevision struct{}
	// Send sends the last version of the data to the standbys. It is concurrent. Without Leased the driver must not
	// wait for the standbys, because one of them may already have the lock.
	Send struct{ Leased bool }
	// Pin asks the cluster to pin the lock. A Timeout of 0 sets no limit. It is concurrent.
	Pin struct {
		Token   uint64
		Timeout raft.Time
	}
	// StorePin writes the pin to the card. It is concurrent.
	StorePin struct{}
	// ForgetPin removes the pin from the card. It is concurrent.
	ForgetPin struct{}
	// Unpin asks the cluster to remove the pin with a number. It is concurrent.
	Unpin struct{ Number uint64 }
	// Record tells all devices that a cron job has run, and how long it took.
	Record struct{ Took raft.Time }
	// Release frees the lock. Once says not to wait for an agent that is away.
	Release struct {
		Token uint64
		Once  bool
	}
)

func (Hold) action()          {}
func (Cancel) action()        {}
func (Extend) action()        {}
func (Silence) action()       {}
func (Terminate) action()     {}
func (Kill) action()          {}
func (KillUnguarded) action() {}
func (Pause) action()         {}
func (Resume) action()        {}
func (Disconnect) action()    {}
func (DropAddress) action()   {}
func (Check) action()         {}
func (StopSending) action()   {}
func (Reserve) action()       {}
func (Watchdog) action()      {}
func (Report) action()        {}
func (Recovered) action()     {}
func (Log) action()           {}
func (Status) action()        {}
func (Restarting) action()    {}
func (ShowOwner) action()     {}
func (Finish) action()        {}
func (Survey) action()        {}
func (Acquire) action()       {}
func (Renew) action()         {}
func (Prepare) action()       {}
func (Start) action()         {}
func (Assess) action()        {}
func (Approach) action()      {}
func (ReadRevision) action()  {}
func (Send) action()          {}
func (Pin) action()           {}
func (StorePin) action()      {}
func (ForgetPin) action()     {}
func (Unpin) action()         {}
func (Record) action()        {}
func (Release) action()       {}
