package health

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// outboxWaiting needs no person, because a missing quorum has its own finding.
func outboxWaiting(f *Facts) []found {
	jobs := 0
	for _, q := range f.Status.Outbox.Queues {
		if !isStuck(q) {
			jobs += q.Jobs
		}
	}
	return f.when(jobs > 0, "Jobs wait in the outbox of "+f.self()+".",
		fmt.Sprintf("Jobs that only this device has: %d. It forwards them while it reaches a quorum.", jobs), "edgeraft status")
}

func isStuck(q api.OutboxQueue) bool { return q.Obstacle != nil && q.Obstacle.Code != api.CodeNoLeader }

func outboxStuck(f *Facts) (all []found) {
	for _, q := range f.Status.Outbox.Queues {
		if !isStuck(q) {
			continue
		}
		stuck := f.one(fmt.Sprintf("Jobs for %s are stuck in the outbox of %s.", q.Name, f.self()),
			fmt.Sprintf("Jobs that only this device has: %d. It keeps trying. The last answer was: %s.", q.Jobs, format.Printable(q.Obstacle.Message)),
			format.Command("edgeraft queue list %s outbox", q.Name))[0]
		stuck.subject = q.Name
		all = append(all, stuck)
	}
	return all[:min(len(all), maxFailedJobs)]
}

func outboxFull(f *Facts) []found {
	full := f.Status.Outbox.Full
	if full == nil {
		return nil
	}
	text := "The outbox of " + f.self() + " refuses jobs."
	if full.Card {
		return f.one(text, "The card had no room for a job of the queue "+full.Queue+". The outbox leaves a tenth of the card free, and some more for other queues.", format.Command("df -h %s", f.Device.DataDir))
	}
	return f.one(text, "It had no room for a job of the queue "+full.Queue+". Room returns when jobs are forwarded or dropped.", "edgeraft status")
}

func outboxFailed(f *Facts) []found {
	failure := f.Status.Outbox.Failure
	return f.when(failure != "", "The outbox of "+f.self()+" cannot use its files.",
		"It takes no jobs until the agent restarts, and the card may be failing or full. The error is: "+format.Printable(failure)+".", "sudo systemctl restart edgeraft")
}

func outboxDamaged(f *Facts) []found {
	path := f.Status.Outbox.Damaged
	return f.when(path != "", "The outbox of "+f.self()+" was damaged, and may have lost jobs.",
		"It forwards all jobs that lie outside the damaged bytes. The card may be failing. The note "+format.Printable(path)+
			" says what was hit, and holds no jobs. Read it, and remove it to end this finding.",
		format.Command("sudo rm %s", path))
}
