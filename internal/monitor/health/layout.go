package health

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
)

// maxOnTop limits the characters of each text above the tables to about two lines of a terminal.
const maxOnTop = 150

// pastCodes are the findings about something that is over.
var pastCodes = []string{"data_unsent", "data_kept", "storage_kept"}

// Layout tells the status screen and the web page where each finding goes.
type Layout struct {
	// Reason is the line below the verdict.
	Reason string
	// Advice follows it above the tables. It has no Text, because the answer tells of its finding.
	Advice api.Finding
	// Rest goes below the tables. It begins with the finding of Advice, if that did not fit above them.
	Rest []api.Finding
	// Repeated is 1 in that case, and otherwise 0.
	Repeated int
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
		l.Repeated = len(l.Rest)
	}
	for _, i := range causesFirst(s.Findings) {
		switch x := s.Findings[i]; {
		case i == first:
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
	if effect.Cause == "" || len(effect.Hits()) == 0 { // agents up to release 0.5 state no causes
		return -1
	}
	return slices.IndexFunc(all, func(x api.Finding) bool { return x.SameCause(effect) && len(x.Hits()) == 0 })
}

// lead places the finding of which the answer tells.
func (l *Layout) lead(x api.Finding, hasTables bool) {
	l.Advice = api.Finding{Detail: x.Detail, Next: x.Next}
	if x.Level == api.LevelWait && !lacksQuorum(x) { // the answer has the detail, too
		l.Advice.Detail = ""
	}
	if !hasTables {
		l.Advice.Also = x.Also
		return
	}
	reason, reasonCut := shorten(l.Reason)
	detail, detailCut := shorten(l.Advice.Detail)
	l.Reason = reason
	l.Advice.Detail = detail
	switch {
	case reasonCut || detailCut:
		l.Rest = append(l.Rest, x)
	case len(x.Also) > 0:
		x.Detail = ""
		x.Next = ""
		l.Rest = append(l.Rest, x)
	}
}

// shorten ends a long text after a word.
func shorten(text string) (short string, cut bool) {
	letters := []rune(text)
	if len(letters) <= maxOnTop {
		return text, false
	}
	short = string(letters[:maxOnTop])
	if i := strings.LastIndex(short, " "); i > 0 {
		short = short[:i]
	}
	return short + " …", true
}

// WithoutAbsences leaves out of a service what the rows of the devices say already.
func WithoutAbsences(s api.Service, members []api.Member) api.Service {
	isAway := func(id string) bool {
		return slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == id && m.State != api.MemberAlive })
	}
	if isAway(s.Device) {
		s.Detail = ""
	}
	s.Standbys = slices.DeleteFunc(slices.Clone(s.Standbys), func(b api.Standby) bool { return isAway(b.Device) })
	return s
}

// ByName returns a copy of members in the order for people. A status has them in the order of their IDs.
func ByName(members []api.Member) []api.Member {
	return slices.SortedStableFunc(slices.Values(members), func(a, b api.Member) int {
		return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name))
	})
}

// AddressOf returns the IP address of a member for people, or "" if it is not known. A status has the broker's
// address for a member that this device reaches through MQTT.
func AddressOf(m api.Member) string {
	if a, err := netip.ParseAddrPort(m.Address); err == nil {
		return a.Addr().Unmap().String()
	}
	if m.Transport == "mqtt" {
		return "via MQTT"
	}
	return ""
}
