package systemd

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	maxUnitFileBytes = 1 << 20
	// defaultDelay is systemd's default of RestartSec=.
	defaultDelay = 100 * time.Millisecond
)

// policy returns the unit's own Restart= and RestartSec=. systemd tells only the values of the gate's
// drop-in, so they come from the other files that it has loaded. A file that cannot be read is left out:
// the unit is restarted in any case.
func (u *Unit) policy(ctx context.Context, s state) reconcile.Policy {
	p := u.Manager.properties(ctx, s.Path)
	var texts []string
	for _, path := range append([]string{property[string](p, "Unit", "FragmentPath")}, property[[]string](p, "Unit", "DropInPaths")...) {
		if text, err := smallfile.Read(path, maxUnitFileBytes); err == nil && path != service.GateDropIn(u.Name) {
			texts = append(texts, string(text))
		}
	}
	return parsePolicy(texts)
}

// restartCodes returns the exit codes of RestartForceExitStatus=, or none after an error.
func (u *Unit) restartCodes(ctx context.Context, s state) []int32 {
	var forced struct{ Codes, Signals []int32 }
	u.Manager.properties(ctx, s.Path).get("Service", "RestartForceExitStatus", &forced)
	return forced.Codes
}

// parsePolicy reads unit files, of which a later one overrides an earlier one.
func parsePolicy(texts []string) reconcile.Policy {
	policy := reconcile.Policy{Delay: defaultDelay}
	for _, text := range texts {
		var section string
		for line := range strings.Lines(text) {
			key, value, _ := strings.Cut(line, "=")
			key = strings.TrimSpace(key)
			value = strings.TrimSpace(value)
			switch {
			case strings.HasPrefix(key, "["):
				section = key
			case section != "[Service]":
			case key == "Restart":
				policy.Restarts = value == "always" || strings.HasPrefix(value, "on-")
				policy.Always = value == "always" || value == "on-success"
			case key == "RestartSec":
				if delay, ok := parseSpan(value); ok {
					policy.Delay = delay
				}
			}
		}
	}
	return policy
}

// spanUnits turns the units of systemd.time(7), up to hours, into those of Go.
var spanUnits = strings.NewReplacer(" ", "", "usec", "us", "msec", "ms", "seconds", "s", "second", "s", "sec", "s",
	"minutes", "m", "minute", "m", "min", "m", "hours", "h", "hour", "h", "hr", "h")

func parseSpan(text string) (time.Duration, bool) {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	span, err := time.ParseDuration(spanUnits.Replace(text))
	return span, err == nil && span >= 0
}
