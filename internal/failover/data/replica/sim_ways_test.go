package replica_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
)

// ways is the judge of rule 2. It follows each saved state from its first listing to its end.
type ways struct {
	known  map[string]*way // by name
	owed   []soundCopy
	listed []*way // by the last look, oldest first
}

// way is a saved state that `data list` has shown.
type way struct {
	replica.Saved
	device   *device
	state    *state // nil until an export has succeeded
	lastSeen time.Time
	alone    bool // a listing has shown that it borrows nothing
	complete bool // state has all of its files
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
func (y *way) whole() bool { return y.complete && !y.Partial && y.Lacks == "" }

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
	for _, saved := range replica.AllSaved(copies) {
		name := fmt.Sprint(saved.DeviceName, saved.Number, saved.Time.Sub(w.began))
		y := w.ways.known[name]
		isNew := y == nil
		if isNew {
			y = &way{device: w.byID(saved.Device)}
			w.ways.known[name] = y
		}
		if y.missed {
			w.fail("rule 2: %v is listed, but its device says that it no longer exists", y)
		}
		if !isNew && saved.ID != y.ID {
			w.fail("rule 2: the ID of %v has changed from %d to %d", y, y.ID, saved.ID)
		}
		y.Saved = saved
		y.alone = y.alone || saved.StandsAlone()
		if !saved.StandsAlone() && len(y.device.historyFlips) == 0 && (y.alone || !y.device.mayBorrow()) {
			w.fail("rule 2: %v borrows %d bytes", y, y.Borrowed)
		}
		if y.Lacks != "" && !w.mayLoseBlocks(y) {
			w.fail("rule 2: %v is only for export", y)
		}
		y.lastSeen = now
		w.ways.listed = append(w.ways.listed, y)
		if isNew {
			w.examine(y)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.ways.known)) {
		y := w.ways.known[name]
		answered := slices.ContainsFunc(copies, func(c replica.DeviceCopy) bool { return c.Device == y.Device && (c.Error == "" || c.Broken != "") })
		if answered && y.lastSeen.Before(now) {
			delete(w.ways.known, name)
			w.judgeEnd(y)
		}
	}
	w.judgeSoundCopies()
	return w.ways.listed
}

// examine exports a saved state, which must have existed and must be the same each time.
func (w *world) examine(y *way) (lacking []string, exported bool) {
	var archive bytes.Buffer
	err := w.command(pick(w, w.where((*device).on)), func(ctx context.Context, a *agent) (err error) {
		lacking, err = replica.ExportSaved(ctx, a, origin, y.Saved, &archive)
		return err
	}, nil)
	if len(lacking) > 0 && !w.mayLoseBlocks(y) {
		w.fail("rule 2: the archive of %v lacks %q", y, lacking)
	}
	if err != nil {
		w.note("%v cannot be exported: %v", y, err)
		y.missed = strings.Contains(err.Error(), saved.ErrNoState.Error())
		if !y.missed && !w.mayLoseBlocks(y) {
			w.fail("rule 2: %v is listed, but cannot be exported: %v", y, err)
		}
		return nil, false
	}
	if slices.Contains(lacking, packstore.UnnamedFiles) {
		if len(y.device.historyFlips) < 2 {
			w.fail("rule 9: one flip has cost %v a part of its list", y)
		}
		return lacking, true
	}
	s, err := readArchive(archive.Bytes())
	w.must(err)
	if !y.complete {
		w.note("%v has %s", y, s.key)
	} else if wrong := exactly(y.without(lacking))(s); wrong != "" && len(lacking) < replica.MaxLeftOut {
		w.fail("rule 2: %v has changed: %s", y, wrong)
	}
	if !y.complete {
		y.state = s
		y.complete = len(lacking) == 0
	}
	// What a repair replaces is saved as it is, and so are the files of a holder that did not hand over.
	asFound := y.device.flipped && slices.Contains([]packstore.Reason{packstore.Damaged, packstore.Failover, packstore.Replaced, packstore.OwnData}, y.Reason)
	if damage := w.judge.inexcusable(s); damage != "" && !asFound {
		w.fail("rule 1: in %v, %s", y, damage)
	}
	if wrong := w.judge.unknown(y.state); wrong != "" && y.whole() {
		w.fail("rule 2: %v is wrong: %s", y, wrong)
	}
	return lacking, true
}

// mayBorrow reports whether anything keeps a device from having all blocks of its saved states in packs.
func (d *device) mayBorrow() bool {
	return d.w.copyBytes > 0 || !d.tightSince.IsZero() || len(d.historyFlips) > 0
}

// mayLoseBlocks reports whether something that the product cannot prevent has hit the places on which a state relies.
func (w *world) mayLoseBlocks(y *way) bool {
	d := y.device
	changed := d.runs() || d.ranUntil.After(y.Time) || d.editedAt.After(y.Time) || d.flipped
	crowded := !d.tightSince.IsZero()
	if !y.alone && (changed || (crowded && w.warnsSince(d, api.WarningDataHistory, w.began))) {
		return true
	}
	// A state from after the last flip was made from sound files, if the device had the room to copy them again.
	repairable := !d.badFiles && !crowded && w.copyBytes == 0
	if len(d.historyFlips) == 0 || (repairable && y.Time.After(d.flippedAt)) {
		return false
	}
	return w.warnsSince(d, api.WarningDataDamaged, w.began)
}

// hindered reports whether a device has refused a command because of its card, and has said so.
func (w *world) hindered(d *device, refusal error) bool {
	says := func(text string) bool { return strings.Contains(refusal.Error(), text) }
	if d.tight && (says(store.ErrFull.Error()) || says("and the import needs") || says(syscall.ENOSPC.Error())) {
		return true
	}
	d.refusals--
	return d.refusals >= 0 && says("damaged") && w.warnsSince(d, api.WarningDataDamaged, w.began)
}

// judgeEnd checks the reason why a saved state is no longer listed.
func (w *world) judgeEnd(y *way) {
	w.note("%v is gone", y)
	d := y.device
	switch {
	case y.dropped || y.Reason == packstore.Imported: // the import drops its own state
	case !y.Kept && !d.tightSince.IsZero() && w.warnsSince(d, api.WarningDataHistory, y.lastSeen):
	case d.flipsOf(fmt.Sprintf("%016d.state", y.Number)) > 1 && w.warnsSince(d, api.WarningDataDamaged, y.lastSeen): // both of its copies
	default:
		w.fail("rule 2: %v is gone, and no warning tells why", y)
	}
	w.ways.owed = slices.DeleteFunc(w.ways.owed, func(c soundCopy) bool { return c.device == d })
}

// soundCopy is a file that a standby had when the program started on a damaged copy of it.
type soundCopy struct {
	device *device
	name   string
	offset int
}

func (w *world) oweSoundCopies(holder *device, damaged *state) {
	for _, d := range w.where(func(d *device) bool { return d != holder && d.open() && slices.Contains(w.judge.claimed.Current, d.id) }) {
		s, _ := readFolder(d.folder, nil) // a replay may be under way
		for name, offsets := range damaged.damage {
			if s != nil && s.entries[name] == damaged.entries[name] && s.damage[name] == nil {
				w.ways.owed = append(w.ways.owed, soundCopy{d, name, offsets[0]})
			}
		}
	}
}

// judgeSoundCopies checks that such damage replaces no file before that is in a saved state.
func (w *world) judgeSoundCopies() {
	for _, c := range w.ways.owed {
		has := func(s *state) bool {
			return s != nil && s.entries[c.name].size > c.offset && !slices.Contains(s.damage[c.name], c.offset)
		}
		saved := slices.ContainsFunc(w.ways.listed, func(y *way) bool { return y.device == c.device && has(y.state) })
		if s, _ := readFolder(c.device.folder, nil); c.device.ready() && !c.device.mayBorrow() && !saved && !has(s) {
			w.fail("rule 1: %s has lost its sound copy of %q", c.device, c.name)
		}
	}
}
