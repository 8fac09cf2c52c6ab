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

// scopedSessions matches the stored name of a grant's session. That name has a hash of the grant's name, and a hash of
// the name that the program chose. So in every release the state tells which grant a session belongs to.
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

// storedLock returns the lock or session of a request, under the name that the state has for it. Whoever knows the name
// and the token of a session may use the session, at any socket.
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
	// A session that has ended gets its scoped name, because a repeated change must be the same command as before.
	held.Name = cmp.Or(g.storedName(held), req.scopedSession(name))
	return held, nil
}

// storedName returns the name under which the state has a session, or "" if the state lacks the session.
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

// EndOrphanedSessions ends this device's sessions whose grant no longer exists. grants returns the present grants.
//
// A session with a job is left to its TTL, like a lock. Its program relies on that time, and would otherwise work
// beside its successor.
func (s *Server) EndOrphanedSessions(ctx context.Context, grants func() (names []string, known bool)) error {
	if len(s.orphanedSessions(grants)) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	// An old state could lack the job of a session.
	if err := s.Node.Barrier(ctx); err != nil {
		return err
	}
	return s.Locks.EndSessions(ctx, s.orphanedSessions(grants))
}

func (s *Server) orphanedSessions(grants func() ([]string, bool)) (orphans []lock.Held) {
	// The locks are read before the grants. Otherwise the session of a brand-new grant could look orphaned.
	locks := s.Locks.State().Locks()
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
