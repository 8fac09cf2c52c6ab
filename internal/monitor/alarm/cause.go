package alarm

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/compat/wording"
)

// harm is what a finding says about its services. An earlier alarm for the same cause does not hide an outage.
type harm int

const (
	noHarm harm = iota
	noStandby
	crashLoop
	outage
)

func harmOf(x api.Finding) harm {
	switch x.Code {
	case "no_standby":
		return noStandby
	case "service_failing":
		return crashLoop
	case "service_down", "data_outdated":
		return outage
	}
	return noHarm
}

func (h harm) stopsService() bool { return h >= crashLoop }

func shareService(a, b api.Finding) bool {
	return slices.ContainsFunc(a.Hits(), func(name string) bool { return slices.Contains(b.Hits(), name) })
}

// continues reports whether x needs no alarm after the one for before. The code does not count, because a member that is
// missing for longer gets another one. A harm lasts while its reasons change, as when devices return one by one.
func continues(before, x api.Finding) bool {
	if harmOf(before) != harmOf(x) {
		return false
	}
	if x.SameCause(before) {
		return true
	}
	return harmOf(x) != noHarm && shareService(before, x)
}

// restates reports whether x may be before, as another release tells it.
func restates(before, x api.Finding) bool {
	switch {
	case harmOf(before) != harmOf(x):
		return false
	case before.Cause == "":
		return wording.StandsFor(before, x)
	case (before.Cause == api.CauseUnstated) == (x.Cause == api.CauseUnstated):
		return false
	}
	samePlace := before.Device == x.Device && shareService(before, x)
	return samePlace && before.Code == x.Code
}

// assignment has the findings of one status that need an alarm.
type assignment struct {
	findings []api.Finding
	taken    []bool
}

// take returns the findings that are related to those of k, up to a limit.
func (a assignment) take(k *knownFinding, related func(before, x api.Finding) bool, shares bool, limit int) (all []api.Finding) {
	for i, x := range a.findings {
		if len(all) == limit {
			break
		}
		available := shares || !a.taken[i]
		if available && slices.ContainsFunc(k.Covers, func(before api.Finding) bool { return related(before, x) }) {
			a.taken[i] = true
			all = append(all, x)
		}
	}
	return all
}

// assign gives each finding to the alarms that were raised for it, or else to one that waits, or else to a new one.
// It returns those that have a finding.
func (c *choice) assign(findings []api.Finding, at time.Time) map[*knownFinding]bool {
	findings = slices.DeleteFunc(slices.Clone(findings), func(x api.Finding) bool { return !raisesAlarm(x) })
	a := assignment{findings, make([]bool, len(findings))}
	present := map[*knownFinding]bool{}
	for _, k := range c.known {
		if k.lasted {
			present[k] = k.cover(a.take(k, continues, true, len(findings)))
		}
	}
	for _, k := range c.known {
		if k.lasted && !present[k] {
			present[k] = k.cover(a.take(k, restates, false, 1))
		}
		if k.Covers[0].Cause == "" { // release 0.5 has raised an alarm for each service
			present[k] = k.cover(a.take(k, restates, true, 1))
		}
	}
	// An alarm that waits keeps to one cause, because it has told nobody of the others.
	gather := func(k *knownFinding) {
		present[k] = k.cover(a.take(k, continues, false, 1))
		if present[k] {
			k.Covers = append(k.Covers, withoutTexts(a.take(k, continues, false, len(findings)))...)
		}
	}
	for _, k := range c.known {
		if !k.lasted {
			gather(k)
		}
	}
	for i, x := range findings {
		if !a.taken[i] {
			k := &knownFinding{began: at, announced: announced{Covers: []api.Finding{x}}}
			c.known = append(c.known, k)
			gather(k)
		}
	}
	return present
}

// cover notes the present findings of an alarm, and reports whether there are any.
func (k *knownFinding) cover(all []api.Finding) bool {
	if len(all) == 0 {
		return false
	}
	if !k.lasted {
		k.Finding = all[0]
	}
	k.Covers = withoutTexts(all)
	return true
}

// withoutTexts keeps a changing figure from causing a write to the card.
func withoutTexts(all []api.Finding) (bare []api.Finding) {
	for _, x := range all {
		bare = append(bare, api.Finding{Code: x.Code, Level: x.Level, Cause: x.Cause, Subject: x.Subject, Device: x.Device, Services: x.Hits()})
	}
	return bare
}
