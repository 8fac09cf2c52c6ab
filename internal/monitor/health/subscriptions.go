package health

import (
	"fmt"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

func subscriptionStuck(f *Facts) (all []found) {
	for _, q := range f.Status.Queues {
		if q.Stuck == 0 {
			continue
		}
		all = append(all, found{
			subject: q.Name,
			text:    fmt.Sprintf("A command keeps failing in the queue %s.", q.Name),
			detail: fmt.Sprintf("All later commands wait for it. Mend the worker and type %s, or give the command up with %s.",
				format.Command("edgeraft queue retry %s", q.Name), format.Command("edgeraft queue drop %s %s", q.Name, strconv.FormatUint(q.Stuck, 10))),
			next: format.Command("edgeraft queue list %s | head -2", q.Name),
		})
	}
	return all[:min(len(all), maxFailedJobs)]
}

func subscriptionBehind(f *Facts) (all []found) {
	for _, q := range f.Status.Queues {
		if !q.Behind || q.Full {
			continue
		}
		all = append(all, found{
			subject: q.Name,
			text:    fmt.Sprintf("The subscription %s falls behind.", q.Name),
			detail:  "It has used half of its room. When it is full, no program can propose a command. " + subscriptionCure(q),
			next:    "edgeraft queue list",
		})
	}
	return all[:min(len(all), maxFailedJobs)]
}

func fullSubscription(q api.Queue) found {
	return found{
		subject: q.Name,
		text:    fmt.Sprintf("The subscription %s is full, or nearly.", q.Name),
		detail:  "While it is full, no program can propose a command. " + subscriptionCure(q),
		next:    "edgeraft queue list",
	}
}

func subscriptionCure(q api.Queue) string {
	cure := "Let its worker take batches"
	if q.Workers == 0 {
		cure = "Start its worker"
	}
	return fmt.Sprintf("%s, or end it with %s.", cure, format.Command("edgeraft queue unsubscribe %s", q.Name))
}

func watchOutrun(f *Facts) []found {
	return f.when(f.Device.WatchOutrun, "A watch on "+f.self()+" has missed commands or changes.",
		"Its reader was away or too slow, and was told so. A program that must get every command needs a subscription.", "edgeraft help queue subscribe")
}
