package service

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
)

// Limits of a report, which all devices receive.
const (
	maxTextBytes = 300
	maxWarnings  = 4
)

// Clip returns a report within the limits, with each text in one line.
func Clip(r api.ProgramReport) api.ProgramReport {
	r.Detail = clip(r.Detail)
	r.Version = clip(r.Version)
	r.Warnings = slices.Clone(r.Warnings[:min(len(r.Warnings), maxWarnings)])
	for i, w := range r.Warnings {
		r.Warnings[i] = api.ServiceWarning{Code: clip(w.Code), Text: clip(w.Text), Next: clip(w.Next)}
	}
	return r
}

func clip(text string) string {
	const more = "..."
	text = strings.NewReplacer("\n", " ", "\r", "").Replace(strings.TrimSpace(text))
	if len(text) > maxTextBytes {
		text = text[:maxTextBytes-len(more)] + more
	}
	return strings.ToValidUTF8(text, "")
}
