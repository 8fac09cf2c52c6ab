package health

import (
	"fmt"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

func queueFailed(f *Facts) (all []found) {
	for _, q := range f.Status.Queues {
		if q.Failed == 0 {
			continue
		}
		all = append(all, found{
			subject: q.Name,
			text:    fmt.Sprintf("The queue %s has set jobs aside, because they kept failing.", q.Name),
			detail:  fmt.Sprintf("Failed jobs: %d. They stay until you type edgeraft queue retry or edgeraft queue drop.", q.Failed),
			next:    format.Command("edgeraft queue list %s failed", q.Name),
		})
	}
	return all[:min(len(all), maxFailedJobs)]
}

func queueFull(f *Facts) (all []found) {
	for _, q := range f.Status.Queues {
		if !q.Full {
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
