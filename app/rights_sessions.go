package app

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/lock"
)

// The session of a grant is stored under a name that has a hash of the grant's name, and one of the program's name
// for it. So the state tells whose a session is, in every release.
var scopedSessions = regexp.MustCompile(`^` + lock.SessionPrefix + `grant-([0-9a-f]{24})-[0-9a-f]{24}$`)

func nameHash(name string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(name))) }

// scopedSession returns the stored form of the name of a lock or session.
func (req *request) scopedSession(name string) string {
	grant := req.grant()
	if grant == nil || !lock.IsSession(name) {
		return name
	}
	return lock.SessionPrefix + "grant-" + nameHash(grant.Name) + "-" + nameHash(name)
}

// storedLock is heldLock with the name that the state has. Whoever knows the name and the token of a session may use it,
// at any socket.
func (g *gateway) storedLock(ctx context.Context, req *request, name string) (lock.Held, error) {
	held, err := req.heldLock(name)
	if err != nil || !lock.IsSession(name) {
		return held, err
	}
	if req.grant() != nil && g.storedName(held) == "" {
		// An agent that has just started may not know its sessions yet.
		if err := g.Node.Barrier(ctx); err != nil {
			return lock.Held{}, readFailure(err)
		}
	}
	// A change that is repeated after the end of its session must be the same command.
	held.Name = cmp.Or(g.storedName(held), req.scopedSession(name))
	return held, nil
}

// storedName returns "" for a session that the state lacks.
func (g *gateway) storedName(session lock.Held) string {
	for _, l := range g.Locks.State().Locks() {
		if l.Token != session.Token || !lock.IsSession(l.Name) {
			continue
		}
		if l.Name == session.Name || strings.HasSuffix(l.Name, nameHash(session.Name)) {
			return l.Name
		}
	}
	return ""
}

// EndOrphanedSessions ends this device's sessions whose grant is not among those that grants returns.
//
// A session with a job is left to its TTL, like a lock. Its program relies on that time, and would otherwise work
// beside its successor.
func (s *Server) EndOrphanedSessions(ctx context.Context, grants func() (names []string, known bool)) error {
	if len(s.orphanedSessions(grants)) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := s.Node.Barrier(ctx); err != nil { // an old state could lack a job
		return err
	}
	return s.Locks.EndSessions(ctx, s.orphanedSessions(grants))
}

func (s *Server) orphanedSessions(grants func() ([]string, bool)) (orphans []lock.Held) {
	locks := s.Locks.State().Locks() // first, so that no session is newer than the list of grants
	names, known := grants()
	if !known {
		return nil
	}
	granted := map[string]bool{}
	for _, name := range names {
		granted[nameHash(name)] = true
	}
	for _, l := range locks {
		if l.Owner != s.Locks.Self() {
			continue
		}
		if parts := scopedSessions.FindStringSubmatch(l.Name); parts != nil && !granted[parts[1]] {
			orphans = append(orphans, lock.Held{Name: l.Name, Token: l.Token})
		}
	}
	if len(orphans) == 0 || s.Queues == nil {
		return orphans
	}
	busy := s.Queues.Busy()
	return slices.DeleteFunc(orphans, func(h lock.Held) bool { return slices.Contains(busy, h.Token) })
}
