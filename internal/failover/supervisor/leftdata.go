package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	maxLeftPlaces = 16
	maxLeftBytes  = 256 << 10
)

// leftPlace is a place with data that does not follow the service.
type leftPlace struct {
	Label string `json:"label"`
	// Why is the reason why it cannot be copied, or "" if it can.
	Why string `json:"why,omitempty"`
	// OfUnit means that a later look may miss the place, because a unit does not declare its files as a container does.
	OfUnit bool `json:"of_unit,omitempty"`
}

// leftData has the places that this device found when it last ran the service. It is kept on the card, because it
// matters most after a failover, when the next holder may find nothing in those places.
type leftData struct {
	path   string
	places []leftPlace
}

func loadLeftData(path string) leftData {
	l := leftData{path: path}
	if err := smallfile.ReadJSON(path, maxLeftBytes, &l.places); err != nil && !errors.Is(err, fs.ErrNotExist) {
		logf("data that has stayed behind is not reported until the service runs here: %v", err)
	}
	return l
}

func (p leftPlace) settled(spec service.Spec) bool {
	return service.Meant(spec, p.Label) || fspath.WithinAny(p.Label, spec.Data...)
}

// update keeps the place of a unit for as long as it exists. It writes to the card only after a change.
func (l *leftData) update(spec service.Spec, lost []places.Decision) {
	found := slices.DeleteFunc(slices.Clone(l.places), func(p leftPlace) bool {
		_, err := os.Lstat(p.Label)
		return !p.OfUnit || err != nil || p.settled(spec)
	})
	for _, d := range lost {
		place := leftPlace{Label: d.Label(), OfUnit: d.Target == ""}
		if d.Verdict == places.Strands {
			place.Why = d.Why
		}
		known := slices.ContainsFunc(found, func(p leftPlace) bool { return p.Label == place.Label })
		if !known && !place.settled(spec) && !service.Meant(spec, d.Newest) && len(found) < maxLeftPlaces {
			found = append(found, place)
		}
	}
	if slices.Equal(found, l.places) {
		return
	}
	l.places = found
	if err := smallfile.ReplaceJSON(l.path, found); err != nil {
		logf("data that stays behind is reported only until this supervisor ends: %v", err)
	}
}

// warnings has one warning for all places that are neither copied nor accepted, because a report has room for few.
// While the service runs elsewhere, formerHolder returns the name of this device. Otherwise it is nil.
func (l *leftData) warnings(spec service.Spec, formerHolder func() string) []api.ServiceWarning {
	left := slices.DeleteFunc(slices.Clone(l.places), func(p leftPlace) bool { return p.settled(spec) })
	if len(left) == 0 {
		return nil
	}
	var labels []string
	for _, p := range left {
		labels = append(labels, p.Label)
	}
	where := strings.Join(labels, ", ")
	p := left[0] // `service add` names the options for the others
	w := api.ServiceWarning{Cause: api.CauseStaysBehind, Subject: p.Label, Text: fmt.Sprintf("data in %s stays behind at a failover", where)}
	switch {
	case formerHolder != nil:
		w.Text = fmt.Sprintf("data in %s has stayed on this device, and the service runs without it", where)
		w.Next = format.Command("sudo edgeraft service move %s %s   and add --data there; or, if that is meant: sudo edgeraft service add %[1]s --accept %[3]s",
			spec.Name, formerHolder(), p.Label)
	case p.Why != "":
		w.Text += "; " + p.Label + " does so because " + p.Why
		w.Next = format.Command("sudo edgeraft service add %s --accept %s   if that is meant", spec.Name, p.Label)
	default:
		w.Next = format.Command("sudo edgeraft service add %s --data %s"+onStopAdvice(spec)+"   or, if that is meant: --accept %s", spec.Name, p.Label, p.Label)
	}
	return []api.ServiceWarning{w}
}
