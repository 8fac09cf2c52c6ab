package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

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

// replace writes to the card only after a change.
func (l *leftData) replace(spec service.Spec, lost []places.Decision) {
	var found []leftPlace
	for _, d := range lost {
		if service.Meant(spec, d.Label()) || service.Meant(spec, d.Newest) || len(found) == maxLeftPlaces {
			continue
		}
		place := leftPlace{Label: d.Label()}
		if d.Verdict == places.Strands {
			place.Why = d.Why
		}
		found = append(found, place)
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
	left := slices.DeleteFunc(slices.Clone(l.places), func(p leftPlace) bool {
		return service.Meant(spec, p.Label) || fspath.WithinAny(p.Label, spec.Data...)
	})
	if len(left) == 0 {
		return nil
	}
	p := left[0]
	where := p.Label
	if len(left) > 1 {
		where += fmt.Sprintf(" and %d more", len(left)-1)
	}
	w := api.ServiceWarning{Cause: api.CauseStaysBehind, Subject: p.Label, Text: fmt.Sprintf("data in %s stays behind at a failover", where)}
	switch {
	case formerHolder != nil:
		w.Text = fmt.Sprintf("data in %s has stayed on this device, and the service runs without it", where)
		w.Next = format.Command("sudo edgeraft service move %s %s   or, if that is meant: sudo edgeraft service add %[1]s --accept %[3]s",
			spec.Name, formerHolder(), p.Label)
	case len(left) > 1:
		w.Next = format.Command("sudo edgeraft service add %s --dry-run   to see each place and its cure", spec.Name)
	case p.Why != "":
		w.Text += "; " + p.Why
		w.Next = format.Command("sudo edgeraft service add %s --accept %s   if that is meant", spec.Name, p.Label)
	default:
		w.Next = format.Command("sudo edgeraft service add %s --data %s"+onStopAdvice(spec)+"   or, if that is meant: --accept %s", spec.Name, p.Label, p.Label)
	}
	return []api.ServiceWarning{w}
}
