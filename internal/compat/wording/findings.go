package wording

import (
	"regexp"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// subjects finds the subject in the text of each finding that a device reports about something other than itself.
var subjects = map[string]struct {
	pattern func() *regexp.Regexp
	subject string
}{
	"mqtt_connecting":    {lazy.Regexp(`MQTT broker (.*)\.$`), "$1"},
	"mqtt_disconnected":  {lazy.Regexp(`MQTT broker (.*)\.$`), "$1"},
	"second_cluster":     {lazy.Regexp(`exists: (.*)\.$`), "$1"},
	"former_cluster":     {lazy.Regexp(`is back: (.*)\.$`), "$1"},
	"wants_to_join":      {lazy.Regexp(`^(.*) wants to join`), "$1"},
	"copied_device":      {lazy.Regexp(`the data of (.*) was refused`), "$1"},
	"other_name":         {lazy.Regexp(`arrive from (.*)\.$`), "$1"},
	"stranger":           {lazy.Regexp(`arrive from (.*)\.$`), "$1"},
	"snapshot_too_large": {lazy.Regexp(`^The (state)`), "$1"},
	"packets_too_large":  {lazy.Regexp(`between (.*) and (.*)\.$`), "$2:$1"},
}

// SubjectOfFinding returns the subject of a finding that another device reports, or "" if that is the device.
func SubjectOfFinding(code, text string) string {
	s, known := subjects[code]
	if !known {
		return ""
	}
	match := s.pattern().FindStringSubmatchIndex(text)
	if match == nil {
		return ""
	}
	return string(s.pattern().ExpandString(nil, s.subject, text, match))
}

// StandsFor reports whether a finding in the alarm file of release 0.5, which has no causes, is a present one.
func StandsFor(stored, x api.Finding) bool {
	switch {
	case stored.Code == "member_missing" || stored.Code == "member_gone":
		return x.Cause == api.CauseAbsent && x.Subject == stored.Device
	case strings.HasPrefix(stored.Text, "The disk of ") && strings.HasSuffix(stored.Text, " full."):
		return x.Cause == api.CauseDiskFull && x.Subject == stored.Device
	case stored.Code != x.Code:
		return false
	case stored.Code == "service_address" || stored.Code == "files_restored": // their texts lack the subject
		return true
	case stored.Service != "":
		return warningStandsFor(stored, x)
	}
	// The text has the names that make up the subject.
	for name := range strings.SplitSeq(x.Subject, ":") {
		if name != stored.Device && !mentions(stored.Text, name) {
			return false
		}
	}
	return true
}

func warningStandsFor(stored, x api.Finding) bool {
	if !slices.Contains(x.Hits(), stored.Service) {
		return false
	}
	_, warning, _ := strings.Cut(strings.TrimSuffix(stored.Text, "."), ": ")
	cause := Derive(warning).Cause
	if cause == api.CauseOldSupervisor || x.Cause == api.CauseOldSupervisor {
		return cause == x.Cause
	}
	spansDevices := x.Code == api.WarningDataStuck || x.Cause == api.CauseOldDropIn
	return spansDevices || stored.Device == x.Device
}

// mentions does not find the queue 10 in a text about the queue 101.
func mentions(text, name string) bool {
	found, _ := regexp.MatchString(`(^|[^\w-])`+regexp.QuoteMeta(name)+`($|[^\w-])`, text) // a name that is not UTF-8 is not found
	return name == "" || found
}
