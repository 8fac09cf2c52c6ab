package health

import (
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
	// Past belongs into the history.
	Past []api.Finding
}

// Arrange places the findings of a status, so that the text above the tables does not grow with them.
func Arrange(s api.Status) Layout {
	l := Layout{Reason: s.Answer.Detail}
	first := leading(s.Findings)
	if first >= 0 {
		l.lead(s.Findings[first], len(s.Members) > 0)
	}
	for i, x := range s.Findings {
		switch {
		case i == first:
		case slices.Contains(pastCodes, x.Code):
			l.Past = append(l.Past, x)
		default:
			l.Rest = append(l.Rest, x)
		}
	}
	return l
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
