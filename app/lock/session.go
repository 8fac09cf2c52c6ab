package lock

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/raft"
)

// SessionPrefix begins the name of a session: a lock with a random name, which only shows that its program is
// alive. The prefix sorts after all other names, so the locks of a silent device are revoked before its sessions.
// Sessions need LevelQueues.
const SessionPrefix = "~"

// MaxSessions is apart from MaxLocks, so that sessions cannot keep a service from its lock. It is a constant of
// the format.
const MaxSessions = 512

var sessionNames = regexp.MustCompile(`^` + SessionPrefix + `[A-Za-z0-9_-]+$`)

// IsSession reports whether a valid name is that of a session.
func IsSession(name string) bool { return strings.HasPrefix(name, SessionPrefix) }

// CheckNameOrSession is CheckName for a name that may be that of a session.
func CheckNameOrSession(name string) error {
	if len(name) <= MaxNameBytes && sessionNames.MatchString(name) {
		return nil
	}
	return CheckName(name)
}

// HasRoom reports whether a lock or session of this name may be added.
func (s *State) HasRoom(name string) bool { return room(s.Locks(), name, s.Level()) > 0 }

// Room returns how many more locks may be added at a cluster time, or how many sessions if name is that of one.
func (s *State) Room(name string, now raft.Time) int {
	return room(withoutFree(slices.Clone(s.Locks()), now), name, s.Level())
}

func room(locks []Lock, name string, level int) int {
	firstSession, _ := find(locks, SessionPrefix)
	if IsSession(name) {
		return MaxSessionsAt(level) - (len(locks) - firstSession)
	}
	return MaxLocksAt(level) - firstSession
}

// Holds reports whether a lock is held with this token.
func (s *State) Holds(name string, token raft.Index) bool {
	l := s.Lock(name)
	return l.Owner != "" && l.Token == token
}

// OnEnd adds a function that gets the token of each lock that an entry frees, before the inner App gets that
// entry. It must be called before the first Apply.
func (a *App) OnEnd(ended func(token raft.Index)) { a.onEnd = append(a.onEnd, ended) }

func (a *App) reportEnded(before []Lock) {
	for i := range before {
		l := &before[i]
		if l.Owner == "" || a.Holds(l.Name, l.Token) {
			continue
		}
		for _, ended := range a.onEnd {
			ended(l.Token)
		}
	}
}

// EndSessions releases sessions whose programs can renew them no more.
func (a *Agent) EndSessions(ctx context.Context, sessions []Held) error {
	for some := range slices.Chunk(sessions, MaxRelease) {
		if err := a.release(ctx, some...); err != nil && !errors.Is(err, ErrLost) {
			return err
		}
	}
	return nil
}
