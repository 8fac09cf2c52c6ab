package health

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
)

// answer returns the two-line answer: whether the cluster is healthy, and the most urgent finding.
func answer(f *Facts, all []api.Finding) api.Answer {
	reason := api.Finding{Level: api.LevelFine}
	if len(all) > 0 {
		reason = all[0]
	}
	a := api.Answer{Level: reason.Level, Detail: reason.Text}
	switch a.Level {
	case api.LevelFine:
		a.Text, a.Detail = "Everything is fine.", f.about()
		if slices.Contains([]string{"service_stopped", "service_pinned", codeRedundancyUnknown}, reason.Code) { // on purpose, so no alarm
			a.Text, a.Detail = f.services("The cluster works."), reason.Text
		}
	case api.LevelWait:
		a.Text, a.Detail = reason.Text, reason.Detail
		if reason.Code == "awaiting_quorum" {
			a.Text, a.Detail = "No word from "+f.silentVoters()+".", "They may be restarting."
			if len(f.Status.Members) == 2 {
				a.Detail = "It may be restarting."
			}
		}
	case api.LevelNew:
		a.Text = "This device is new."
	case api.LevelLook:
		a.Text = f.services("The cluster works.")
		if f.Status.Cluster.Leader == "" {
			a.Text = "This device does not take part."
		}
	case api.LevelDown:
		a.Text = "The cluster does not work here."
		pinnedHere := func(l api.Lock) bool { return l.Pin != 0 && l.Owner == f.Status.Node.ID }
		if len(f.Status.Locks) > 0 && f.Status.Cluster.Leader == "" && !slices.ContainsFunc(f.Status.Locks, pinnedHere) {
			a.Text = "No service runs here."
		}
		if reason.Code == "no_quorum" {
			a.Detail = "No word from " + f.silentVoters() + "."
		}
	}
	return a
}

// about describes a healthy cluster.
func (f *Facts) about() string {
	switch n := len(f.Status.Members); n {
	case 0:
		return ""
	case 1:
		return "This is the only device."
	case 2:
		return "But neither of the 2 devices may fail."
	default:
		if held, _ := f.countLocks(); held > 0 {
			return fmt.Sprintf("%s on %d devices.", run(held), n)
		}
		if f.Status.Cluster.LeaderName == "" { // for a moment
			return fmt.Sprintf("%d devices.", n)
		}
		return fmt.Sprintf("%d devices, and %s leads.", n, Labelled(f.Status).Cluster.LeaderName)
	}
}
