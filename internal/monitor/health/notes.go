package health

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

// Notes are the lines that go with the row of a service.
type Notes struct {
	// Detail is the last error of the service, or what it waits for.
	Detail string
	// Standbys has the reasons for which standbys go last or are not ready.
	Standbys []string
}

// NotesOf leaves out what the rows of the devices and the shown findings say already.
func NotesOf(s api.Service, members []api.Member, shown []api.Finding) (n Notes) {
	isAway := func(id string) bool {
		return slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == id && m.State != api.MemberAlive })
	}
	isQuoted := func(text string) bool {
		return slices.ContainsFunc(shown, func(x api.Finding) bool {
			return slices.Contains(x.Hits(), s.Name) && strings.Contains(x.Detail, text)
		})
	}
	if !isAway(s.Device) && !isQuoted(s.Detail) {
		n.Detail = s.Detail
	}
	s.Standbys = slices.DeleteFunc(slices.Clone(s.Standbys), func(b api.Standby) bool { return isAway(b.Device) })
	n.Standbys = slices.DeleteFunc(service.Unequal(s), isQuoted)
	for _, g := range unreadyGroups(s) {
		if !isQuoted(g.sentence()) {
			n.Standbys = append(n.Standbys, g.note(s))
		}
	}
	return n
}

// unreadyGroup has the standbys of a service that are not ready for one reason.
type unreadyGroup struct {
	names  []string
	reason string
	failed bool
}

func unreadyGroups(s api.Service) (groups []unreadyGroup) {
	for _, b := range s.Standbys {
		if b.Ready {
			continue
		}
		i := slices.IndexFunc(groups, func(g unreadyGroup) bool { return g.reason == b.Reason })
		if i < 0 {
			i = len(groups)
			groups = append(groups, unreadyGroup{reason: b.Reason, failed: b.Failed})
		}
		groups[i].names = append(groups[i].names, b.DeviceName)
	}
	return groups
}

// sentence is the form for the detail of a finding.
func (g unreadyGroup) sentence() string { return list(g.names) + ": " + g.reason + "." }

// note is the form for the row of a service, whose last error it does not repeat.
func (g unreadyGroup) note(s api.Service) string {
	reason := g.reason
	hasSameError := s.Detail != "" && strings.HasSuffix(reason, ": "+s.Detail)
	if g.failed && hasSameError {
		reason = "it failed there with the same error"
	}
	if len(g.names) == 1 {
		return g.names[0] + " is not ready: " + reason
	}
	return list(g.names) + " are not ready: " + reason
}
