package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const (
	// lockFreeFor is longer than a device needs to take over a lock with the usual TTL.
	lockFreeFor = time.Minute
	// lockAloneFor gives a user time to start the program on the other devices.
	lockAloneFor = 2 * time.Minute
)

// countLocks counts the locks whose program runs, and the others.
func (f *Facts) countLocks() (held, free int) {
	for _, s := range f.Services {
		if s.State == api.ServiceRunning {
			held++
		} else {
			free++
		}
	}
	for _, l := range f.Status.Locks {
		if _, counted := f.serviceOf(l.Name); counted {
			continue
		}
		switch l.State {
		case api.LockHeld:
			held++
		case api.LockFree:
			free++
		}
	}
	return held, free
}

// serving is what a device knows about the services as a whole.
type serving int

const (
	servesAsAsked     serving = iota // a service runs, or there is none
	servesNothing                    // on any device
	servesNothingHere                // without a leader, the other devices are unknown
	servesUnknown                    // only silent devices may still run a service
)

func (f *Facts) serving() serving {
	if !f.isMember() || len(f.Services) == 0 {
		return servesAsAsked
	}
	if f.Status.Cluster.Leader == "" {
		if f.runningHere() == 0 {
			return servesNothingHere
		}
		return servesAsAsked
	}
	held, _ := f.countLocks()
	switch {
	case held > 0:
		return servesAsAsked
	case slices.ContainsFunc(f.Services, func(s service.Status) bool { return s.State == api.ServiceUnknown }):
		return servesUnknown
	case slices.ContainsFunc(f.Services, func(s service.Status) bool { return s.Permanent || s.State == api.ServiceFailing }):
		return servesNothing
	}
	return servesAsAsked
}

func (f *Facts) runningHere() (n int) {
	for _, s := range f.Services {
		if s.State == api.ServiceRunning && s.Device == f.Status.Node.ID {
			n++
		}
	}
	return n
}

// services returns the number of running services as a sentence, for a device that hears a leader.
func (f *Facts) services() string {
	held, free := f.countLocks()
	switch {
	case f.serving() == servesNothing:
		return "No service runs."
	case f.serving() == servesUnknown:
		return "No service is known to run."
	case held == 0:
		return clusterWorks
	case free > 0:
		return fmt.Sprintf("%d of %d services run.", held, held+free)
	case held > 1:
		return "All " + run(held) + "."
	}
	return run(held) + "."
}

// run formats the number of running services.
func run(n int) string {
	if n == 1 {
		return "1 service runs"
	}
	return fmt.Sprintf("%d services run", n)
}

func lockFree(f *Facts) (all []found) {
	for _, l := range f.Status.Locks {
		if f.permanent(l.Name) || l.State != api.LockFree || len(l.Waiting) == 0 || milliseconds(l.SinceMS-l.TTLMS) < f.pace().Extend(lockFreeFor) || f.Status.Cluster.Leader == "" {
			continue
		}
		all = append(all, found{
			subject: l.Name,
			text:    fmt.Sprintf("%s runs on no device.", l.Name),
			detail:  fmt.Sprintf("Its program ends again and again, or cannot start. These devices wait to run it: %s.", list(l.Waiting)),
			next:    "journalctl --since=-10min   (on " + l.Waiting[0] + ")",
		})
	}
	return all
}

// lockAlone returns findings about locks that no other device would take over.
func lockAlone(f *Facts) (all []found) {
	for _, l := range f.Status.Locks {
		if f.permanent(l.Name) || l.State != api.LockHeld || len(l.Waiting) > 0 || milliseconds(l.SinceMS) < f.pace().Extend(lockAloneFor) || !f.AllTold || len(f.Status.Members) < 2 {
			continue
		}
		all = append(all, found{
			subject: l.Name,
			text:    fmt.Sprintf("Only %s can run %s.", l.OwnerName, l.Name),
			detail:  "No program on another device waits for this lock.",
			next:    format.Command("edgeraft lock %s -- COMMAND", l.Name) + "   (on another device)",
		})
	}
	return all
}

// lockAbandoned needs no person, because the lock does not tell whether its program was a job or was to go on.
func lockAbandoned(f *Facts) (all []found) {
	for _, l := range f.Status.Locks {
		isLost := l.State == api.LockFree && l.LostBy != ""
		isWanted := f.permanent(l.Name) || len(l.Waiting) > 0
		if !isLost || isWanted || !f.hasLeader() {
			continue
		}
		all = append(all, found{
			subject: l.Name,
			text:    fmt.Sprintf("%s no longer runs.", l.Name),
			detail:  fmt.Sprintf("%s has lost the lock, and no program waits for it. Start the program again, or end this note if it was a job.", l.LostBy),
			next:    "edgeraft lock dismiss -- true   (the release of any lock ends the note)",
		})
	}
	return all
}
