package fence

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// A run that may be frozen can outlast its supervisor. The guard then stays, until the guard of the next
// supervisor relieves it. It keeps showing that it is alive, because otherwise ExecStopPost= kills the run.

const (
	// signPoll is the pause between two looks for a guard's sign of life, in milliseconds.
	signPoll = raft.Time(25)
	// signTime is the time for which HandToGuard waits for such a sign. The run has its lease or is frozen meanwhile,
	// so a guard that a busy device keeps waiting costs no service. It is below the supervisor's TimeoutStopSec=.
	signTime = raft.Time(2_000)
	// orphanTime is the time after the end of lease and supervisor for which the guard waits for the next one. It is
	// short, because a frozen run keeps its connections.
	orphanTime = raft.Time(10_000)
)

// survivorFile has what the next supervisor needs to continue the run.
func (g Gate) survivorFile() string { return filepath.Join(string(g), "survivor") }

// guardFile has the process ID of the newest guard.
func (g Gate) guardFile() string { return filepath.Join(string(g), "guard") }

// orphanFile has the last sign of life of a guard without a supervisor, in the form of leaseFile.
func (g Gate) orphanFile() string { return filepath.Join(string(g), "orphan") }

// supervisorFile is empty. A supervisor has a lock on it for as long as it lives.
func (g Gate) supervisorFile() string { return filepath.Join(string(g), "supervisor") }

// Supervise keeps the guard of a survivor from giving it up, until the result is closed or this process ends. A slow
// device may need longer than orphanTime to start the next guard.
func (g Gate) Supervise() (io.Closer, error) {
	if err := os.MkdirAll(string(g), 0o755); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(g.supervisorFile(), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK}); err != nil {
		file.Close()
		return nil, fmt.Errorf("lock %s: %w", file.Name(), err)
	}
	return file, nil
}

// supervised is false after any error.
func (g Gate) supervised() bool {
	file, err := os.Open(g.supervisorFile())
	if err != nil {
		return false
	}
	defer file.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	return unix.FcntlFlock(file.Fd(), unix.F_OFD_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}

// KeepSurvivor lets the present run outlast its supervisor. Only root may read the record, which has the service's check.
func (g Gate) KeepSurvivor(record []byte) error { return smallfile.Replace(g.survivorFile(), record) }

// DropSurvivor undoes KeepSurvivor.
func (g Gate) DropSurvivor() error { return remove(g.survivorFile()) }

// Survivor returns the record of a run that may go on, or nil.
func (g Gate) Survivor() []byte {
	record, err := os.ReadFile(g.survivorFile())
	if err != nil || !g.freezesAt(held.Now()) {
		return nil
	}
	return record
}

// HandToGuard reports whether a guard looks after the run of a supervisor that has ended.
func HandToGuard(gate Gate, slice Slice) bool {
	began := held.Now()
	if gate.Survivor() == nil {
		return false
	}
	if gate.Deadline() <= began+signTime && slice.Freeze(true) != nil {
		return false
	}
	for readNumber(gate.orphanFile()) < uint64(began) {
		if held.Now() >= began+signTime || gate.Survivor() == nil {
			return false
		}
		sleep(signPoll)
	}
	return true
}

// reportForDuty relieves any earlier guard.
func (g Gate) reportForDuty() error {
	if err := os.MkdirAll(string(g), 0o755); err != nil {
		return err
	}
	return replace(g.guardFile(), strconv.Itoa(os.Getpid()))
}

func (g Gate) relieved() bool {
	newest := readNumber(g.guardFile())
	return newest != 0 && newest != uint64(os.Getpid())
}

// guardOrphan guards a run without a supervisor, and reports whether another guard has taken over. From the time end on,
// it stays only while a new supervisor lives.
func guardOrphan(gate Gate, slice Slice, end raft.Time) (relieved bool) {
	for !gate.relieved() {
		now := held.Now()
		if now >= end && !gate.supervised() {
			return false
		}
		if gate.Survivor() == nil || slice.Empty() {
			return false
		}
		if replace(gate.orphanFile(), strconv.FormatUint(uint64(now), 10)) != nil {
			return false
		}
		if gate.Deadline() > now && slice.Frozen() { // enforce leaves a slice with a lease alone
			slice.Unblock()
		}
		wait := guardPoll
		if next := enforce(gate, slice); next > now {
			wait = min(wait, next-now)
		}
		sleep(wait)
	}
	return true
}

func sleep(d raft.Time) { time.Sleep(time.Duration(d) * time.Millisecond) }
