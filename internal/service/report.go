package service

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
)

// SupervisorGeneration grows with each release whose supervisor follows options or avoids faults that the one
// before does not.
const SupervisorGeneration = 4

// Limits of a report, which all devices receive.
const (
	maxTextBytes = 300
	maxWarnings  = 4
)

// Clip returns a report within the limits, with each text in one line.
func Clip(r api.ProgramReport) api.ProgramReport {
	r.Detail = clip(r.Detail)
	r.Cause = clip(r.Cause)
	r.Subject = clip(r.Subject)
	r.Version = clip(r.Version)
	r.Differs = clip(r.Differs)
	r.NoLease = clip(r.NoLease)
	r.Warnings = clipWarnings(r.Warnings)
	if r.Data != nil {
		data := *r.Data
		data.NotReady = clip(data.NotReady)
		data.Cause = clip(data.Cause)
		data.Subject = clip(data.Subject)
		data.Warnings = clipWarnings(data.Warnings)
		if len(data.Standbys) > lock.MaxCopies {
			data.Standbys = nil
		}
		r.Data = &data
	}
	return r
}

func clipWarnings(all []api.ServiceWarning) []api.ServiceWarning {
	all = slices.Clone(all[:min(len(all), maxWarnings)])
	for i, w := range all {
		all[i] = api.ServiceWarning{Code: clip(w.Code), Text: clip(w.Text), Next: clip(w.Next), Full: w.Full, Cause: clip(w.Cause), Subject: clip(w.Subject)}
	}
	return all
}

func clip(text string) string {
	const more = "..."
	text = strings.ReplaceAll(strings.TrimSpace(text), "\n", " ")
	text = strings.ReplaceAll(text, "\r", "")
	if len(text) > maxTextBytes {
		text = text[:maxTextBytes-len(more)] + more
	}
	return strings.ToValidUTF8(text, "")
}
