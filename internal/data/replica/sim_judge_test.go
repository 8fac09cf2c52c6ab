package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

const (
	// noticeWithin is the time that a device gets to notice a change of its card and to report it.
	noticeWithin = 15 * time.Second
	// recordWithin is the time that a holder gets to store that the program has removed a file.
	recordWithin = 3 * time.Second
)

// judge knows each state that the folder ever had, and decides on which of them a program may start.
type judge struct {
	existed map[string]*state // by key
	last    *run              // the present or last run of the program
	// excused has the offsets of the damage that the product cannot keep from the program. An offset names
	// one damaged byte, also after its file was renamed.
	excused map[int]bool
	// intent is what the person's last command asks for. It becomes chosen when the data gets a new ID.
	intent, chosen wish
	// claimed is the set that the last holder found, with the ID that it started on. A choice may come after the acquire.
	claimed api.DataSet
	// likeFsck: a run has ended with removals that its device could not record.
	likeFsck bool
	// owed is the device that has met damage at a takeover, and must say so.
	owed   *device
	owedAt time.Time
}

// wish returns the reason why a state is not the one that a person has asked for, or "".
type wish func(*state) string

// run is the time from one start of the program to its end.
type run struct {
	device   *device
	dataID   string
	began    time.Time
	ended    time.Time            // zero while the program runs
	state    *state               // the newest
	replaced map[string]time.Time // when each earlier state ended, by key
	removed  time.Time            // when a file last lost its name or all of its content
	handed   bool                 // the handover has had all the time that it wanted
}

// takeover is what a person could see just before a device got the lock.
type takeover struct {
	set   api.DataSet
	ready bool
}

func newJudge() judge { return judge{existed: map[string]*state{}, excused: map[int]bool{}} }

func (j *judge) running() *device {
	if j.last == nil || !j.last.ended.IsZero() {
		return nil
	}
	return j.last.device
}

// record notes a state that the running program has made.
func (j *judge) record(s *state) {
	j.last.replaced[j.last.state.key] = time.Now()
	for name, old := range j.last.state.entries {
		if old.size > 0 && s.entries[name].size == 0 {
			j.last.removed = time.Now()
		}
	}
	j.last.state = s
	j.existed[s.key] = s
}

// unknown is the wish for any state that has existed.
func (j *judge) unknown(s *state) string {
	if j.existed[s.key] != nil {
		return ""
	}
	var nearest []string
	for _, other := range j.existed {
		if d := s.differences(other); nearest == nil || len(d) < len(nearest) {
			nearest = d
		}
	}
	return "that state never existed; compared with the nearest, " + strings.Join(nearest, ", ")
}

func exactly(want *state) wish {
	return func(s *state) string { return strings.Join(s.differences(want), ", ") }
}

// inexcusable describes the damage in a state that the product should have kept out of it, or returns "".
func (j *judge) inexcusable(s *state) string {
	for _, name := range s.names() {
		if i := slices.IndexFunc(s.damage[name], func(offset int) bool { return !j.excused[offset] }); i >= 0 {
			return fmt.Sprintf("byte %d of %q is damaged", s.damage[name][i], name)
		}
	}
	return ""
}

func (j *judge) excuse(s *state) {
	for _, offsets := range s.damage {
		for _, offset := range offsets {
			j.excused[offset] = true
		}
	}
}

// tooOld returns the reason why a state must not follow the run r at an instant, or "".
func (r *run) tooOld(s *state, at time.Time) string {
	replaced, ok := r.replaced[s.key]
	switch {
	case s.key == r.state.key:
		return ""
	case !ok:
		return fmt.Sprintf("the last run, on %s, never had that state: %s", r.device, exactly(r.state)(s))
	case r.handed:
		return fmt.Sprintf("the handover by %s has lost changes: %s", r.device, exactly(r.state)(s))
	case at.Sub(replaced) > maxLoss+ttl:
		return fmt.Sprintf("it lacks the last %v of the run on %s", at.Sub(replaced), r.device)
	}
	return ""
}

func (w *world) beforeTakeover(d *device) takeover { return takeover{set: w.set(""), ready: d.ready()} }

// judgeStart checks rules 1 and 4.
func (w *world) judgeStart(d *device) {
	j := &w.judge
	s, err := readFolder(d.folder, nil)
	if err != nil {
		w.violate("%v", err)
	}
	w.note("%s: START on %s", d, s.key)
	var wrong string
	switch {
	case j.last == nil:
		wrong = j.unknown(s)
	case j.claimed.ID == j.last.dataID:
		wrong = j.last.tooOld(s, j.last.ended)
	case j.chosen == nil:
		wrong = "the data has a new ID, which nobody has asked for"
	default:
		wrong = j.chosen(s)
	}
	if wrong != "" {
		w.violate("rule 4: the program starts on the wrong state on %s: %s", d, wrong)
	}
	switch damage := j.inexcusable(s); {
	case damage == "":
	case !d.flipped:
		w.violate("rule 1: damage has spread to %s: %s", d, damage)
	case d.unsealed: // a write cannot be ruled out
	case len(j.claimed.Current) > 1:
		w.violate("rule 1: the program starts on %s, although another device is current and %s", d, damage)
	case j.claimed.ID == j.last.dataID:
		j.owed = d
		j.owedAt = time.Now()
	}
	j.excuse(s)
	j.existed[s.key] = s
	j.last = &run{device: d, dataID: j.claimed.ID, began: time.Now(), state: s, replaced: map[string]time.Time{}}
	d.unsealed = true
}

// judgeStop checks that only the program has written to the folder.
func (w *world) judgeStop(d *device, why string) {
	w.note("%s: STOP on %s, by %s", d, w.judge.last.state.key, why)
	w.judge.last.ended = time.Now()
	if time.Since(w.judge.last.removed) < recordWithin || !d.tightSince.IsZero() {
		w.judge.likeFsck = true
	}
	s, err := readFolder(d.folder, nil)
	if err != nil {
		w.violate("%v", err)
	} else if wrong := exactly(w.judge.last.state)(s); wrong != "" {
		w.violate("rule 1: the folder on %s has changed under the running program: %s", d, wrong)
	}
}

func (w *world) judgeHandover(d *device, inTime bool) {
	d.closeFlips()
	// A holder that finds damage may give way to a standby that lacks the last changes.
	w.judge.last.handed = inTime && len(w.judge.last.state.damage) == 0
	// Without room, the device cannot record the end of its run.
	d.unsealed = !inTime || d.tight
}

// judgeRefusal checks rule 3.
func (w *world) judgeRefusal(d *device, before takeover, err error) {
	w.note("%s: cannot take over: %v", d, err)
	surprised := d.flipped || (d.tight && time.Since(d.tightSince) < noticeWithin)
	if d.flipped && !d.tight && before.ready && before.set.ID == w.set("").ID {
		w.judge.owed = d
		w.judge.owedAt = w.began
	}
	if before.ready && !surprised && before.set.ID == w.set("").ID {
		w.violate("rule 3: %s was shown as ready, but cannot take over: %v", d, err)
	}
}

// judgeWarning refuses a finding that blames the wrong card.
func (w *world) judgeWarning(d *device, warning api.ServiceWarning) {
	damaged := d.flipped
	if strings.HasPrefix(warning.Text, "the holder") {
		damaged = w.judge.likeFsck || len(w.where(func(other *device) bool { return other.flipped })) > 0
	}
	if (warning.Code == api.WarningDataDamaged && !damaged) || (warning.Code == api.WarningDataHistory && d.tightSince.IsZero()) {
		w.violate("false alarm on %s: %s: %s", d, warning.Code, warning.Text)
	}
}

// judgeOwedWarning checks that damage at a takeover does not go unreported.
func (w *world) judgeOwedWarning() {
	j := &w.judge
	d := j.owed
	j.owed = nil
	if d != nil && d.on() && !w.warnsSince(d, api.WarningDataDamaged, j.owedAt) {
		w.fail("rule 1: a takeover has met damage on %s, and no warning says so", d)
	}
}

// warnsSince waits a while for a warning, unless the device has reported it since an instant.
func (w *world) warnsSince(d *device, code string, since time.Time) bool {
	return w.within(noticeWithin, func() bool { return !d.warned[code].Before(since) })
}
