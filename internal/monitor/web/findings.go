package web

import (
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
)

// The places of findings on the page.
const (
	placeTop  = "top"  // beside the answer
	placeRest = "rest" // below the tables
	placePast = "past" // in the history
)

// findings returns one element for each command.
func findings(l health.Layout) []Finding {
	out := append([]Finding{}, elements(l.Notice, placeTop)...)
	out = append(out, elements(l.Advice, placeTop)...)
	for _, x := range l.Rest {
		out = append(out, elements(x, placeRest)...)
	}
	for _, x := range l.Past {
		out = append(out, elements(x, placePast)...)
	}
	return out
}

func elements(x api.Finding, place string) (out []Finding) {
	next, note, _ := strings.Cut(x.Next, "   (")
	if next == "edgeraft status" { // the page shows the status already
		next = ""
		note = ""
	}
	if note = strings.TrimSuffix(note, ")"); note != "" {
		if note = strings.ToUpper(note[:1]) + note[1:]; !strings.HasSuffix(note, "?") {
			note += ":"
		}
	}
	text := strings.TrimSpace(x.Text + " " + strings.TrimSpace(x.Detail+" "+note))
	if text != "" || next != "" {
		out = append(out, Finding{Text: text, Next: next, Place: place, Title: x.Text, Urgent: x.NeedsPerson()})
	}
	for _, step := range x.Also {
		out = append(out, Finding{Text: step.Text, Next: step.Command, Place: place})
	}
	return out
}
