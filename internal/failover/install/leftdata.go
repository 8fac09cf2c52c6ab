package install

import (
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// refuseLeftData refuses a definition with which a standby would start without some of the data. typed has the
// arguments of this command.
func (d *draft) refuseLeftData(typed []string) error {
	if d.standby() || !d.redefines() {
		return nil
	}
	left := slices.DeleteFunc(places.Decide(d.observed, d.Spec), func(c places.Decision) bool {
		return !c.AtRisk() || service.Meant(d.Spec, c.Label())
	})
	if len(left) == 0 {
		return nil
	}
	var text strings.Builder
	var copying, leaving []string
	for _, c := range left {
		fmt.Fprintf(&text, "\n%s", c.LossText())
		leaving = appendOption(leaving, "--accept", c.Label())
		switch {
		case c.Verdict == places.Strands:
			copying = appendOption(copying, "--accept", c.Label())
		case c.Verdict == places.Take && c.Proven():
			copying = appendOption(copying, "--data", AutoData)
		default:
			copying = appendOption(copying, "--data", c.Path)
		}
	}
	offer := func(purpose string, options []string) {
		fmt.Fprintf(&text, "\n%s: sudo edgeraft %s %s", purpose, format.Words(typed), strings.Join(options, " "))
	}
	switch {
	case slices.Equal(copying, leaving):
	case slices.ContainsFunc(left, func(c places.Decision) bool { return c.Verdict == places.Strands }):
		offer("To copy the folders, and do without the rest", copying)
	default:
		offer("To copy it", copying)
	}
	offer("If the program can do without all of it", leaving)
	return fmt.Errorf("%s would fail over without data.%s\nIf another device has the data, begin there", d.Spec.Name, &text)
}

func appendOption(options []string, name, value string) []string {
	if option := name + " " + format.Word(value); !slices.Contains(options, option) {
		return append(options, option)
	}
	return options
}
