package health

import (
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const (
	// unattendedAfter outlasts a reboot or an upgrade of a worker's device.
	unattendedAfter = 10 * time.Minute
	// stalledAfter is long, because nothing tells a worker that hangs from one with a long job.
	stalledAfter = time.Hour
)

// motion is whether a queue gets on with its jobs.
type motion int

const (
	moving     motion = iota // or it has nothing to do, or nothing is known
	unattended               // it has no worker
	stalled                  // a worker finishes nothing
)

// stillFor also sees one worker that hangs while others go on.
func stillFor(q api.Queue) time.Duration {
	return time.Duration(max(q.StillMS, q.RunningMS)) * time.Millisecond
}

func motionOf(q api.Queue) motion {
	switch {
	case q.Untracked:
		return moving
	case q.Workers == 0 && stillFor(q) >= unattendedAfter:
		return unattended
	case q.Running == 0 && q.Paused > 0: // a new worker waits for the end of the pause
		return moving
	case stillFor(q) >= stalledAfter:
		return stalled
	}
	return moving
}

// QueueIsFine reports whether a queue causes no finding.
func QueueIsFine(q api.Queue) bool {
	if q.Failed > 0 || q.Full || q.Behind || q.Stuck != 0 {
		return false
	}
	return motionOf(q) == moving
}

func queueUnattended(f *Facts) (all []found) {
	for _, q := range f.Status.Queues {
		if motionOf(q) != unattended {
			continue
		}
		all = append(all, found{
			subject: q.Name,
			text:    fmt.Sprintf("The queue %s has jobs, but no worker.", q.Name),
			detail: fmt.Sprintf("Its oldest job has waited for %s. Start a worker, or check whether one waits under another name.",
				format.Duration(time.Duration(q.OldestMS)*time.Millisecond)),
			next: "edgeraft queue list",
		})
	}
	return all[:min(len(all), maxFailedJobs)]
}

func queueStalled(f *Facts) (all []found) {
	for _, q := range f.Status.Queues {
		if motionOf(q) != stalled {
			continue
		}
		all = append(all, found{
			subject: q.Name,
			text:    fmt.Sprintf("A worker of the queue %s may hang.", q.Name),
			detail: fmt.Sprintf("It has not begun or finished a job for %s. If that is too long, restart it, and give it a limit such as --max-time.",
				format.Duration(stillFor(q))),
			next: format.Command("edgeraft queue list %s", q.Name),
		})
	}
	return all[:min(len(all), maxFailedJobs)]
}

func queueFailed(f *Facts) (all []found) {
	for _, q := range f.Status.Queues {
		if q.Failed == 0 {
			continue
		}
		all = append(all, found{
			subject: q.Name,
			text:    fmt.Sprintf("The queue %s has set jobs aside.", q.Name),
			detail:  fmt.Sprintf("Jobs that kept failing or were too late: %d. They stay until you type edgeraft queue retry, with the ID for a late one, or edgeraft queue drop.", q.Failed),
			next:    format.Command("edgeraft queue list %s failed", q.Name),
		})
	}
	return all[:min(len(all), maxFailedJobs)]
}

func queueFull(f *Facts) (all []found) {
	for _, q := range f.Status.Queues {
		if !q.Full || f.isCrowdedOut(q) {
			continue
		}
		if q.Subscribed {
			all = append(all, fullSubscription(q))
			continue
		}
		all = append(all, found{
			subject: q.Name,
			text:    fmt.Sprintf("The queue %s is full, or nearly.", q.Name),
			detail:  "A full queue refuses new jobs. Start a worker, or remove jobs or keys.",
			next:    format.Command("edgeraft queue list %s", q.Name),
		})
	}
	return all[:min(len(all), maxFailedJobs)]
}

func programRefused(f *Facts) []found {
	return f.when(f.Device.ProgramRefusal != "", "A program on "+f.self()+" was lately refused a call.",
		"The agent has answered: "+format.Printable(f.Device.ProgramRefusal)+".", f.Device.RefusalNext)
}
