package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
)

const (
	// AllFine is the verdict on a cluster in which nothing needs a person or a wait, and any one device may fail.
	AllFine = "Everything is fine."
	// clusterWorks is the verdict on a cluster that takes changes. It promises no redundancy.
	clusterWorks = "The cluster works."
)

// leading returns the position of the finding of which the answer tells, or -1.
func leading(all []api.Finding) int {
	if len(all) == 0 {
		return -1
	}
	switch all[0].Level {
	case api.LevelFine:
		return slices.IndexFunc(all, limitsVerdict)
	case api.LevelLook: // a lost quorum stops the services long before it needs a person
		return max(slices.IndexFunc(all, lacksQuorum), 0)
	}
	return 0
}

// limitsVerdict reports whether a finding of the level fine belongs into the answer.
func limitsVerdict(x api.Finding) bool {
	return slices.Contains([]string{"service_stopped", "service_pinned", "lock_abandoned"}, x.Code)
}

func lacksQuorum(x api.Finding) bool { return x.Code == "no_quorum" || x.Code == "awaiting_quorum" }

// answer returns the verdict, and the reason for it. Arrange relies on which texts of a finding it quotes.
func answer(f *Facts, all []api.Finding) api.Answer {
	first := leading(all)
	if first < 0 {
		return api.Answer{Level: api.LevelFine, Text: f.verdictWithoutTrouble(), Detail: f.about()}
	}
	reason := all[first]
	a := api.Answer{Level: all[0].Level, Detail: reason.Text}
	noneRuns := f.serving() == servesNothing || f.serving() == servesUnknown
	switch {
	case lacksQuorum(reason):
		a.Text = f.verdictWithoutQuorum()
		a.Detail = "No word from " + f.silentVoters() + "."
	case a.Level == api.LevelWait && noneRuns:
		a.Text = f.services()
		a.Detail = strings.TrimSpace(reason.Text + " " + reason.Detail)
	case a.Level == api.LevelWait:
		a.Text = reason.Text
		a.Detail = reason.Detail
	case a.Level == api.LevelNew:
		a.Text = "This device is new."
	case f.serving() == servesNothingHere:
		a.Text = nothingHere
	case a.Level == api.LevelDown:
		a.Text = "The cluster does not work here."
	case !f.isMember() || f.Status.Cluster.Leader == "":
		a.Text = "This device does not take part."
	default:
		a.Text = f.services()
	}
	return a
}

func (f *Facts) verdictWithoutTrouble() string {
	if f.weak.reason != noWeakness {
		return clusterWorks
	}
	return AllFine
}

// nothingHere claims nothing about the other devices, which may have a quorum among themselves.
const nothingHere = "No service runs here."

func (f *Facts) verdictWithoutQuorum() string {
	switch {
	case f.runningHere() > 0 && f.runningHere() == len(f.Services):
		return run(f.runningHere()) + " here, but too few devices answer."
	case f.runningHere() > 0:
		return fmt.Sprintf("%d of %d services run here, and too few devices answer.", f.runningHere(), len(f.Services))
	case f.serving() != servesNothingHere:
		return "The cluster does not work here."
	case f.mayRunAlone():
		return nothingHere + " Bring the others back, or pin this device's services."
	}
	return nothingHere + " Bring the other devices back."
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
			return fmt.Sprintf("%d devices, and %s.", n, run(held))
		}
		return fmt.Sprintf("%d devices, and %s leads.", n, Labelled(f.Status).Cluster.LeaderName)
	}
}
