package health

import (
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/app/api"
)

// maxOnTop limits the characters of a detail above the tables to about four lines of a terminal.
const maxOnTop = 280

// continuation is the title of what did not fit above the tables.
const continuation = "More about the first finding:"

// pastCodes are the findings about something that is over.
var pastCodes = []string{"data_unsent", "data_kept", "storage_kept"}

// Layout tells the status screen and the web page where each finding goes.
type Layout struct {
	// Notice says that this device runs on older settings than its file, or is empty. It goes before all advice, which
	// may be about settings that are not in use.
	Notice api.Finding
	// Reason is the line below the verdict.
	Reason string
	// Advice follows it above the tables. It has no Text, because the answer tells of its finding.
	Advice api.Finding
	// Rest goes below the tables. It begins with what Advice had no room for.
	Rest []api.Finding
	// Continued is 1 if there is such a part, and otherwise 0.
	Continued int
	// Past belongs into the history.
	Past []api.Finding
}

// Arrange places the findings of a status, so that the text above the tables does not grow with them.
func Arrange(s api.Status) Layout {
	l := Layout{Reason: s.Answer.Detail}
	first := leading(s.Findings)
	if first >= 0 {
		x := s.Findings[first]
		if cause := causeOf(x, s.Findings); cause >= 0 {
			l.Reason = s.Findings[cause].Text + " " + l.Reason
		}
		l.lead(x, len(s.Members) > 0)
		l.Continued = len(l.Rest)
	}
	l.Notice, _ = OwnSettingsChanged(s)
	for _, i := range causesFirst(s.Findings) {
		switch x := s.Findings[i]; {
		case i == first:
		case isOwnSettingsChanged(s, x):
		case slices.Contains(pastCodes, x.Code):
			l.Past = append(l.Past, x)
		default:
			l.Rest = append(l.Rest, x)
		}
	}
	return l
}

// causesFirst returns the positions of findings in the order for people. A status sorts by urgency, and a device
// that has just fallen silent is less urgent than the services that wait for it.
func causesFirst(all []api.Finding) (order []int) {
	for i, x := range all {
		for _, next := range []int{causeOf(x, all), i} {
			if next >= 0 && !slices.Contains(order, next) {
				order = append(order, next)
			}
		}
	}
	return order
}

// causeOf returns the position of the finding about a device from which one about services follows, or -1.
func causeOf(effect api.Finding, all []api.Finding) int {
	if effect.Cause == "" || len(effect.Hits()) == 0 {
		return -1
	}
	return slices.IndexFunc(all, func(x api.Finding) bool { return x.SameCause(effect) && len(x.Hits()) == 0 })
}

// lead places the finding of which the answer tells. Each part of it stands either above the tables or below them.
func (l *Layout) lead(x api.Finding, hasTables bool) {
	l.Advice = api.Finding{Detail: x.Detail, Next: x.Next, Service: x.Service, Services: x.Services}
	if lacksQuorum(x) { // the verdict says it
		l.Advice.Detail = strings.TrimSuffix(x.Detail, " "+nothingHere)
	}
	answerHasDetail := x.Level == api.LevelWait && !lacksQuorum(x)
	staysOnTop := !hasTables || utf8.RuneCountInString(x.Detail) <= maxOnTop
	if answerHasDetail || !staysOnTop {
		l.Advice.Detail = ""
	}
	if !hasTables {
		l.Advice.Also = x.Also
		return
	}
	more := api.Finding{Text: continuation, Also: x.Also}
	if lacksQuorum(x) { // the answer has other words for it
		more.Text = x.Text
	}
	if !staysOnTop {
		more.Detail = x.Detail
		l.Reason = strings.TrimSpace(strings.TrimSuffix(l.Reason, x.Detail))
	}
	if more.Detail != "" || len(more.Also) > 0 {
		l.Rest = append(l.Rest, more)
	}
}

// ByName returns a copy of members in the order for people. A status has them in the order of their IDs.
func ByName(members []api.Member) []api.Member {
	return slices.SortedStableFunc(slices.Values(members), func(a, b api.Member) int {
		return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name))
	})
}

// AddressOf returns the IP address of a member for people, or "" if it is not known. A member that has not reported one
// has the broker's address if this device reaches it through MQTT.
func AddressOf(m api.Member) string {
	if m.IP != "" {
		return m.IP
	}
	if a, err := netip.ParseAddrPort(m.Address); err == nil {
		return a.Addr().Unmap().String()
	}
	if m.Transport == "mqtt" {
		return "via MQTT"
	}
	return ""
}
