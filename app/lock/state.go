package lock

import (
	"slices"
	"strings"
	"sync"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	// moveWindow is the time in which a device may answer that a program waits there for a lock, and in
	// which only the successor may take a lock that was freed for it. An owner that restarts its program
	// reserves the lock for the same time. It is in milliseconds of cluster time.
	moveWindow = raft.Time(5000)
	// A device that lost a lock by its silence may not take it again for a quarter of the TTL.
	othersFirst = 4
	// A device that lost a lock by its silence may not claim it from the next owner for this time,
	// in milliseconds of cluster time.
	claimPause = raft.Time(10 * 60 * 1000)
)

// Lock is one lock. It is immutable.
type Lock struct {
	Name    string      `cbor:"1,keyasint"`
	Owner   raft.NodeID `cbor:"2,keyasint,omitempty"` // "": free
	Token   raft.Index  `cbor:"3,keyasint,omitempty"` // token of the present or last owner
	TTL     raft.Time   `cbor:"4,keyasint,omitempty"`
	Address string      `cbor:"5,keyasint,omitempty"`
	Since   raft.Time   `cbor:"6,keyasint,omitempty"` // cluster time of the last change
	// Successor is the device to which the owner must hand the lock over. A program waits there.
	// When the lock is free, only the successor may take it before Until. The owner is its own
	// successor while its service restarts.
	Successor raft.NodeID `cbor:"7,keyasint,omitempty"`
	// Lost is the device that lost the lock by its silence. It may take the lock again from Until
	// on, so that a device with a poor link does not win the lock back each time. The field remains
	// while the next owner has the lock.
	Lost raft.NodeID `cbor:"8,keyasint,omitempty"`
	// Until is cluster time.
	Until raft.Time `cbor:"9,keyasint,omitempty"`
	// Asked is the device that may answer before AskedUntil that a program waits there.
	Asked      raft.NodeID `cbor:"10,keyasint,omitempty"`
	AskedUntil raft.Time   `cbor:"13,keyasint,omitempty"` // cluster time
	// Boot and Agent are the Start of the owner that took the lock.
	Boot  uint64 `cbor:"11,keyasint,omitempty"`
	Agent uint64 `cbor:"12,keyasint,omitempty"`
	// Pin is the index of the entry that pinned the lock, or 0. No release frees a pinned lock.
	Pin raft.Index `cbor:"14,keyasint,omitempty"`
	// Lease, if not 0, takes the place of the TTL in the times of the owner's program, and when the owner seems to be off.
	Lease raft.Time `cbor:"15,keyasint,omitempty"`
}

// FreeFor reports whether a device may take the lock at this cluster time.
func (l *Lock) FreeFor(device raft.NodeID, now raft.Time) bool {
	switch {
	case l.Owner != "":
		return false
	case now >= l.Until:
		return true
	case l.Successor != "":
		return l.Successor == device
	}
	return l.Lost != device
}

// claimableBy reports whether a waiting device may ask the owner to hand the lock over.
func (l *Lock) claimableBy(device raft.NodeID, now raft.Time) bool {
	return l.Owner != device && l.Pin == 0 && (l.Lost != device || now >= l.Since+claimPause)
}

// Outcome is the result of a command of this package. Apply returns it as one byte.
type Outcome uint8

// The outcomes. A command changes the state only with Done.
const (
	Done      Outcome = 0
	Malformed Outcome = 1 // this version cannot read the command
	NotFree   Outcome = 2 // another device holds the lock, or may take it first
	NotHeld   Outcome = 3 // no lock has this name and token
	TooMany   Outcome = 4 // MaxLocksAt, MaxSessionsAt or MaxSettings is reached
	Changed   Outcome = 5 // the setting has another version
)

// ParseOutcome decodes the result of Apply for a command of this package.
func ParseOutcome(result []byte) (Outcome, bool) {
	if len(result) != 1 || Outcome(result[0]) > Changed {
		return 0, false
	}
	return Outcome(result[0]), true
}

// State is the replicated state. Any goroutine may call its methods. Only one goroutine may call
// the methods of App that change it.
type State struct {
	mu         sync.RWMutex
	locks      []Lock                // by name; the slice is replaced, and its elements never change
	term       raft.Term             // term of the last applied entry
	settings   []Setting             // by key; replaced like locks
	level      int                   // of the applied commands; 0 stands for LevelLocks
	precedence map[string]precedence // by the name of a free lock; not replicated
	changed    chan struct{}         // closed with the next change
}

// Locks returns all locks in order of their names. The result includes free locks that are
// reserved. The caller must not change it.
func (s *State) Locks() []Lock {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.locks
}

// Lock returns the lock with this name. A lock that is not in the state is free.
func (s *State) Lock(name string) Lock {
	locks := s.Locks()
	if i, ok := find(locks, name); ok {
		return locks[i]
	}
	return Lock{Name: name}
}

// Changed returns a channel that is closed when a lock, a setting or the level changes after this call.
func (s *State) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// lastTerm returns the term of the last applied entry.
func (s *State) lastTerm() raft.Term {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.term
}

func find(locks []Lock, name string) (int, bool) {
	return slices.BinarySearchFunc(locks, name, func(l Lock, name string) int { return strings.Compare(l.Name, name) })
}

// set replaces the locks and closes the channel of Changed. The caller holds mu.
func (s *State) set(locks []Lock) {
	s.locks = locks
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// apply carries out a command.
func (s *State) apply(e raft.Entry) Outcome {
	r, ok := decode(e.Data)
	if !ok {
		return Malformed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Kind >= kindSet {
		s.level = max(s.level, LevelServices)
	}
	switch r.Kind {
	case kindLevel:
		s.level = max(s.level, r.Level)
		s.set(s.locks)
		return Done
	case kindSet:
		return s.store(*r.Setting, e.Index)
	case kindData:
		return s.changeData(r, e.Index)
	case kindPin:
		return s.pin(r, e)
	case kindUnpin, kindEvict:
		return s.unpin(r)
	case kindAcquire:
		return s.acquire(r, e)
	case kindRelease:
		return s.release(r, e)
	}
	return s.move(r, e.Time)
}

func (s *State) acquire(r record, e raft.Entry) Outcome {
	locks := withoutFree(slices.Clone(s.locks), e.Time)
	i, there := find(locks, r.Name)
	switch {
	case there && !locks[i].FreeFor(r.Device, e.Time):
		return NotFree
	case !s.data(r.Name).Admits(r.Device, r.DataID):
		return NotFree
	case !there && room(locks, r.Name, s.level) <= 0:
		return TooMany
	case !there:
		locks = slices.Insert(locks, i, Lock{})
	}
	delete(s.precedence, r.Name)
	locks[i] = Lock{
		Name: r.Name, Owner: r.Device, Token: e.Index, TTL: r.TTL, Address: r.Address, Since: e.Time, Boot: r.Boot, Agent: r.Agent, Lost: locks[i].Lost,
		Lease: r.Lease,
	}
	s.set(locks)
	return Done
}

func (s *State) release(r record, e raft.Entry) Outcome {
	if r.Term != 0 && r.Term != e.Term {
		return NotHeld
	}
	locks, outcome := slices.Clone(s.locks), NotHeld
	for _, held := range r.Release {
		i, there := find(locks, held.Name)
		if !there || locks[i].Owner == "" || locks[i].Token != held.Token {
			continue
		}
		l := &locks[i]
		if l.Pin != 0 {
			continue
		}
		switch {
		case IsSession(l.Name): // nobody else wants it, so it is not reserved
		case r.Term != 0:
			s.notePrecedence(l, e.Time)
			l.Lost, l.Successor, l.Until = l.Owner, "", e.Time+l.TTL/othersFirst
		case l.Successor != "" && l.Successor != l.Owner:
			l.Until = e.Time + moveWindow
		}
		l.Owner, l.Address, l.Asked, l.Since = "", "", "", e.Time
		outcome = Done
	}
	if outcome == Done {
		s.set(withoutFree(locks, e.Time))
	}
	return outcome
}

// withoutFree removes free locks that are not reserved any more.
func withoutFree(locks []Lock, now raft.Time) []Lock {
	return slices.DeleteFunc(locks, func(l Lock) bool { return l.Owner == "" && now >= l.Until })
}

func (s *State) move(r record, now raft.Time) Outcome {
	locks := slices.Clone(s.locks)
	i, there := find(locks, r.Name)
	if !there || locks[i].Owner == "" || locks[i].Token != r.Token {
		return NotHeld
	}
	l := &locks[i]
	switch {
	case l.Pin != 0:
		return NotHeld
	case r.Kind == kindAsk && l.Owner == r.Device:
		l.Asked = ""
	case r.Kind == kindAsk:
		l.Asked, l.AskedUntil = r.Device, now+moveWindow
	case l.Owner == r.Device:
		if l.Successor == "" || l.Successor == l.Owner { // a move to another device goes on
			l.Successor, l.Until = l.Owner, now+moveWindow
		}
	case l.Asked == r.Device && now < l.AskedUntil:
		l.Successor, l.Asked = r.Device, ""
	default:
		return NotHeld // the answer is too late
	}
	s.set(locks)
	return Done
}
