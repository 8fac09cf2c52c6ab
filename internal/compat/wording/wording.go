// Package wording derives the causes that releases up to 0.5 do not send, and drop from the reports that they relay. It is the
// only code that reads the text of a report. Its phrases are copies of the released ones, and must not follow a change of a message.
package wording

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// phrases has a part of each text whose cause decides something. The first match counts.
var phrases = []struct{ part, cause string }{
	{"waits for `", api.CauseAwaitsPerson},
	{" has not stopped yet; ", api.CauseSlowStop},
	{"the cluster has no such service", api.CauseUndefined},
	{"its supervisor starts", api.CauseSupervisorStarts},
	{"its supervisor is of an earlier release", api.CauseOldSupervisor},
	{"dockerd does not answer", api.CauseDockerOff},
	{"the device is drained", api.CauseDrained},
	{"the program was stopped without a recent snapshot", api.CauseProgramStopped},
	{"the program was stopped; ", api.CauseProgramStopped},
	{"only the MQTT broker leads to the holder", api.CauseOnlyMQTT},
	{"the cluster runs the packaged agent", api.CauseOtherProgram},
	{"the cluster runs a Go program", api.CauseOtherProgram},
	{"the cluster uses a newer version of the program", api.CauseOtherProgram},
	{"the cluster needs a newer version of edgeraft", api.CauseOldRelease},
}

var (
	// preamble matches the words with which different reports introduce one error.
	preamble      = lazy.Regexp(`^.*(the data is not copied|the data is not in place|anew for a fresh copy): `)
	missingFolder = lazy.Regexp(`^\w+ (/.*): no such file or directory$`)
	// quantity matches a number that stands by itself, with its unit. The digits in a name do not match.
	quantity = lazy.Regexp(`(^|[ (])\d[\d.:-]*( ?(%|([KMGT]i)?B\b|bytes?\b|(ms|s|min|m|h|d|days?)\b))?`)
)

// Derive returns the reason for which an earlier release sends a text.
func Derive(text string) reason.Reason {
	if text == "" {
		return reason.Reason{}
	}
	for _, p := range phrases {
		if strings.Contains(text, p.part) {
			return reason.Reason{Cause: p.cause}
		}
	}
	text = preamble().ReplaceAllString(text, "")
	if match := missingFolder().FindStringSubmatch(text); match != nil {
		return reason.Reason{Cause: api.CauseFolderMissing, Subject: match[1]}
	}
	sum := crc32.ChecksumIEEE([]byte(quantity().ReplaceAllString(text, " #")))
	return reason.Reason{Cause: api.CauseUnstated, Subject: fmt.Sprintf("%08x", sum)}
}

// complete leaves a cause alone that the sender has stated.
func complete(cause, subject *string, text string) {
	if *cause == "" {
		why := Derive(text)
		*cause = why.Cause
		*subject = why.Subject
	}
}

// Report returns the report of a wrapper or supervisor with all causes.
func Report(r api.ProgramReport) api.ProgramReport { return withEachCause(r, complete) }

// Unread gives a cause to each text that lacks one, so that no agent takes it for the text of an earlier release.
func Unread(r api.ProgramReport) api.ProgramReport {
	return withEachCause(r, func(cause, _ *string, text string) {
		if text != "" {
			*cause = cmp.Or(*cause, api.CauseOther)
		}
	})
}

// WithoutCauses returns a report for an agent up to release 0.5, which refuses unknown fields.
func WithoutCauses(r api.ProgramReport) api.ProgramReport {
	return withEachCause(r, func(cause, subject *string, _ string) {
		*cause = ""
		*subject = ""
	})
}

// withEachCause returns a changed copy.
func withEachCause(r api.ProgramReport, change func(cause, subject *string, text string)) api.ProgramReport {
	changed := func(all []api.ServiceWarning) []api.ServiceWarning {
		all = slices.Clone(all)
		for i := range all {
			change(&all[i].Cause, &all[i].Subject, all[i].Text)
		}
		return all
	}
	change(&r.Cause, &r.Subject, r.Detail)
	r.Warnings = changed(r.Warnings)
	if r.Data != nil {
		data := *r.Data
		change(&data.Cause, &data.Subject, data.NotReady)
		data.Warnings = changed(data.Warnings)
		r.Data = &data
	}
	return r
}

// CompleteServices adds the causes by which commands decide to the status of an agent.
func CompleteServices(all []api.Service) {
	for i := range all {
		s := &all[i]
		complete(&s.Cause, &s.Subject, s.Detail)
		for j := range s.Standbys {
			b := &s.Standbys[j]
			if b.Cause == "" && strings.HasPrefix(b.Reason, "it failed here: ") {
				b.Failed = true
			}
			complete(&b.Cause, &b.Subject, b.Reason)
		}
	}
}
