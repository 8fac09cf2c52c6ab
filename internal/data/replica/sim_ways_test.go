package replica_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/data/replica"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
)

// ways is the judge of rule 2. It follows each saved state from its first listing to its end.
type ways struct {
	known  map[string]*way // by name
	listed []*way          // by the last look, oldest first
}

// way is a saved state that `data list` has shown.
type way struct {
	replica.Saved
	device   *device
	state    *state // nil until an export has succeeded
	lastSeen time.Time
	dropped  bool // by a person
	missed   bool // it has ended between a listing and its export, so no later listing may have it
}

func newWays() ways { return ways{known: map[string]*way{}} }

func (y *way) String() string {
	text := fmt.Sprintf("point %d of %s (%s)", y.Number, y.device, y.Reason)
	if y.Partial {
		text += ", partial"
	}
	if y.Lacks != "" {
		text += ", without " + y.Lacks
	}
	return text
}

// whole reports whether the way leads to a state of all files.
func (y *way) whole() bool { return y.state != nil && !y.Partial && y.Lacks == "" }

// without returns the state of the way without the files that an export has named as left out.
func (y *way) without(lacking []string) *state {
	rest := newState()
	rest.entries = maps.Clone(y.state.entries)
	for _, abs := range lacking {
		delete(rest.entries, strings.TrimPrefix(abs, y.device.folder+"/"))
	}
	return rest.seal()
}

// look types `data list`, exports what is new in it, and checks what is gone.
func (w *world) look() []*way {
	w.ways.listed = nil
	on := pick(w, w.where((*device).on))
	var copies []replica.DeviceCopy
	list := func(ctx context.Context, a *agent) (err error) {
		copies, err = replica.Copies(ctx, a, lockName)
		return err
	}
	if on == nil {
		return nil
	}
	w.must(w.command(on, list, nil))
	now := time.Now()
	for _, saved := range replica.History(copies) {
		name := fmt.Sprint(saved.DeviceName, saved.Number, saved.Time.Sub(w.began), saved.Lacks)
		y := w.ways.known[name]
		isNew := y == nil
		if isNew {
			y = &way{device: w.byID(saved.Device)}
			w.ways.known[name] = y
		}
		if y.missed {
			w.fail("rule 2: %v is listed, but its device says that it no longer exists", y)
		}
		y.Saved = saved
		y.lastSeen = now
		w.ways.listed = append(w.ways.listed, y)
		if isNew {
			w.examine(y)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.ways.known)) {
		y := w.ways.known[name]
		answered := slices.ContainsFunc(copies, func(c replica.DeviceCopy) bool { return c.Device == y.Device && c.Error == "" })
		if answered && y.lastSeen.Before(now) {
			delete(w.ways.known, name)
			w.judgeEnd(y)
		}
	}
	return w.ways.listed
}

// examine exports a saved state, which must have existed and must be the same each time.
func (w *world) examine(y *way) {
	var archive bytes.Buffer
	var lacking []string
	err := w.command(pick(w, w.where((*device).on)), func(ctx context.Context, a *agent) (err error) {
		lacking, err = replica.ExportSaved(ctx, a, lockName, y.Saved, &archive)
		return err
	}, nil)
	if err == nil && len(lacking) > 0 && y.Lacks == "" {
		err = fmt.Errorf("the archive lacks %q", lacking)
	}
	if err != nil {
		w.note("%v cannot be exported: %v", y, err)
		y.missed = strings.Contains(err.Error(), store.ErrNoPoint.Error())
		if !y.missed && !w.admitsDamage(y.device) {
			w.fail("rule 2: %v is listed, but cannot be exported: %v", y, err)
		}
		return
	}
	s, err := readArchive(archive.Bytes())
	w.must(err)
	if y.state == nil {
		w.note("%v has %s", y, s.key)
	} else if wrong := exactly(y.without(lacking))(s); wrong != "" {
		w.fail("rule 2: %v has changed: %s", y, wrong)
	}
	y.state = s
	// What a repair replaces is saved as it is, and so are the files of a holder that did not hand over.
	asFound := y.device.flipped && slices.Contains([]store.Reason{store.Damaged, store.Failover, store.Replaced, store.OwnData}, y.Reason)
	if damage := w.judge.inexcusable(s); damage != "" && !asFound {
		w.fail("rule 1: in %v, %s", y, damage)
	}
	if wrong := w.judge.unknown(s); wrong != "" && y.whole() {
		w.fail("rule 2: %v is wrong: %s", y, wrong)
	}
}

// hindered reports whether its card is a reason why a device cannot carry out a command.
func (w *world) hindered(d *device) bool { return d.tight || w.admitsDamage(d) }

func (w *world) admitsDamage(d *device) bool {
	return d.flipped && w.warnsSince(d, api.WarningDataDamaged, w.began)
}

// judgeEnd checks the reason why a saved state is no longer listed.
func (w *world) judgeEnd(y *way) {
	w.note("%v is gone", y)
	if y.dropped || y.state == nil || y.Lacks != "" || y.state.key == w.judge.last.state.key {
		return
	}
	for _, other := range w.ways.known {
		if other.state != nil && other.state.key == y.state.key && other.Lacks == "" {
			return
		}
	}
	d := y.device
	switch {
	case !d.tightSince.IsZero() && w.warnsSince(d, api.WarningDataHistory, y.lastSeen):
	case d.flipped && w.warnsSince(d, api.WarningDataDamaged, y.lastSeen):
	default:
		w.fail("rule 2: %v with the state %s is gone, and no warning tells why", y, y.state.key)
	}
}
