package web

import (
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
)

// findings returns one element for each command. It leaves out the text that the answer already
// has.
func findings(s api.Status) []Finding {
	out := []Finding{}
	for i, x := range withoutRepeats(s) {
		if i > 0 && x.Service != "" && (x.Code == "standby_not_ready" || x.Level == api.LevelWait) {
			continue // the row of the service says it
		}
		var text []string
		if i > 0 || s.Answer.Level == api.LevelFine { // otherwise the answer has the text of this finding
			text = append(text, x.Text)
		}
		if x.Detail != "" && x.Detail != s.Answer.Detail {
			text = append(text, x.Detail)
		}
		next, note, _ := strings.Cut(x.Next, "   (")
		if next == "edgeraft status" { // the page shows the status already
			next = ""
			note = ""
		}
		if note = strings.TrimSuffix(note, ")"); note != "" {
			if note = strings.ToUpper(note[:1]) + note[1:]; !strings.HasSuffix(note, "?") {
				note += ":"
			}
			text = append(text, note)
		}
		if len(text) > 0 || next != "" {
			out = append(out, Finding{strings.Join(text, " "), next})
		}
		for _, step := range x.Also {
			out = append(out, Finding{step.Text, step.Command})
		}
	}
	return out
}

// resultsOfAbsence has the findings that one absent device can cause for many services, with their plural.
var resultsOfAbsence = map[string]string{
	"no_standby":   "%d services have no ready standby.",
	"service_down": "%d services run on no device.",
}

// withoutRepeats merges the findings that only follow from absent devices, which have findings of their own.
// The first finding stays, because the answer has its text.
func withoutRepeats(s api.Status) []api.Finding {
	var out []api.Finding
	position := map[string]int{} // in out, by code
	count := map[string]int{}
	for i, x := range s.Findings {
		plural, merges := resultsOfAbsence[x.Code]
		if i == 0 || !merges || x.Device != "" || !lacksOnlyAbsentStandbys(s, x.Service) {
			out = append(out, x)
			continue
		}
		count[x.Code]++
		if count[x.Code] == 1 {
			position[x.Code] = len(out)
			out = append(out, api.Finding{Code: x.Code, Level: x.Level, Text: x.Text})
		} else {
			out[position[x.Code]].Text = fmt.Sprintf(plural, count[x.Code])
		}
	}
	return out
}

// lacksOnlyAbsentStandbys reports whether a service has standbys, and all are on devices that are away.
func lacksOnlyAbsentStandbys(s api.Status, name string) bool {
	i := slices.IndexFunc(s.Services, func(x api.Service) bool { return x.Name == name })
	if i < 0 || len(s.Services[i].Standbys) == 0 || s.Services[i].Pinned {
		return false
	}
	return len(presentStandbys(s.Services[i], s.Members)) == 0
}

// presentStandbys leaves out the standbys whose devices are away.
func presentStandbys(s api.Service, members []api.Member) []api.Standby {
	return slices.DeleteFunc(slices.Clone(s.Standbys), func(b api.Standby) bool { return isAway(b.Device, members) })
}

func isAway(id string, members []api.Member) bool {
	return slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == id && m.State != api.MemberAlive })
}
