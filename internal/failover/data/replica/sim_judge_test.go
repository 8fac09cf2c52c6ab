package replica_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
)

// noticeWithin is the time that a device gets to notice a change of its card and to report it.
const noticeWithin = 15 * time.Second

// judge knows each state that the folder ever had, and decides on which of them a program may start.
type judge struct {
	existed map[string]*state // by key
	last    *run              // the present or last run of the program
	// excused has the offsets of the damage that the product cannot keep from the program. An offset names
	// one damaged byte, also after its file was renamed.
	excused map[int]bool
	// wishes has what a person has asked for, by the ID that the command has made up.
	wishes map[string]wish
	chosen []string        // the IDs that have committed since the last start
	byHand map[string]bool // the files that a person has edited on a standby
	losses []loss          // that no warning has had to name yet
	// sentOn has the key of the last state whose changes each version can have.
	sentOn map[takeover.Version]string
	// claimed is the set that the last holder found, with the ID that it started on. A choice may come after the acquire.
	claimed api.DataSet
	// likeFsck: a run has ended on a card that has lacked the room to record its removals.
	likeFsck bool
	// torn has the paths of files to which a power cut has given a content that the program never wrote.
	torn []string
	// owed is the device that has met damage at a takeover, and must say so.
	owed   *device
	owedAt time.Time
}

// wish returns the reason why a state is not the one that a person has asked for, or "".
type wish func(*state) string

// wishKey has the wish in the context of a command.
type wishKey struct{}

// run is the time from one start of the program to its end.
type run struct {
	device   *device
	dataID   string
	began    time.Time
	ended    time.Time            // zero while the program runs
	state    *state               // the newest
	replaced map[string]time.Time // when each earlier state ended, by key
	changed  map[string]time.Time // when each entry last changed
	handed   bool                 // the handover has had all the time that it wanted
}

// acquisition is what a person could see just before a device got the lock.
type acquisition struct {
	set   api.DataSet
	ready bool
	at    time.Time
}

func newJudge() judge {
	return judge{
		existed: map[string]*state{}, excused: map[int]bool{}, wishes: map[string]wish{}, byHand: map[string]bool{},
		sentOn: map[takeover.Version]string{},
	}
}

// noteCall ties a new ID to the command that has made it up, as it may commit after later commands.
func (j *judge) noteCall(topic string, request []byte, want wish) {
	var choice struct {
		NewID string `json:"new_id"`
	}
	if topic == "data-choose" && json.Unmarshal(request, &choice) == nil {
		j.wishes[choice.NewID] = want
	}
}

// judgeChange notes a change of the data set.
func (w *world) judgeChange(by *device, before, after api.DataSet) {
	j := &w.judge
	if before.ID != after.ID {
		w.note("%s: gives the data a new ID", by)
		j.losses = nil
		j.chosen = append(j.chosen, after.ID)
	}
	if byHolder := before.Holder == by.id && (before.ID == after.ID || before.ID == ""); byHolder && (j.claimed.Token != before.Token || j.claimed.ID != after.ID) {
		j.claimed = before
		j.claimed.ID = after.ID
	}
}

func (j *judge) running() *device {
	if j.last == nil || !j.last.ended.IsZero() {
		return nil
	}
	return j.last.device
}

// record notes a state that the running program has made.
func (j *judge) record(s *state) {
	j.last.replaced[j.last.state.key] = time.Now()
	for _, name := range slices.Concat(s.names(), j.last.state.names()) {
		if s.entries[name] != j.last.state.entries[name] {
			j.last.changed[name] = time.Now()
		}
	}
	j.last.state = s
	j.existed[s.key] = s
}

// unknown is the wish for any state that has existed, with or without the edits of a person.
func (j *judge) unknown(s *state) string {
	if j.existed[s.key] != nil {
		return ""
	}
	var nearest []string
	for _, other := range j.existed {
		if len(j.byHand) > 0 && j.apartFromEdits(other)(s) == "" {
			return ""
		}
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
	case at.Sub(replaced) > r.device.w.allowedLoss+ttl:
		return fmt.Sprintf("it lacks the last %v of the run on %s", at.Sub(replaced), r.device)
	}
	return ""
}

// takenBack is the wish for an ID that a device has made up: the data from before a choice that it cannot finish.
func (j *judge) takenBack(s *state) string {
	asked := slices.DeleteFunc(slices.Clone(j.chosen), func(id string) bool { return j.wishes[id] == nil })
	if len(asked) == 0 {
		return "the data has a new ID, which nobody has asked for"
	}
	if slices.ContainsFunc(asked, func(id string) bool { return j.wishes[id](s) == "" }) {
		return ""
	}
	return j.last.tooOld(s, j.last.ended)
}

// judgeStart checks rules 1 and 4.
func (w *world) judgeStart(d *device) {
	j := &w.judge
	s, err := readFolder(d.folder, nil)
	if d.tripped() {
		return
	}
	if err != nil {
		w.violate("%v", err)
	}
	w.note("%s: START on %s", d, s.key)
	if other := j.running(); other != nil {
		w.violate("the program starts on %s while it runs on %s", d, other)
	}
	var wrong string
	switch {
	case j.last == nil:
		wrong = j.unknown(s)
	case j.claimed.ID == j.last.dataID:
		wrong = j.last.tooOld(s, j.last.ended)
	case j.wishes[j.claimed.ID] == nil:
		wrong = j.takenBack(s)
	default:
		wrong = j.wishes[j.claimed.ID](s)
	}
	if wrong != "" {
		w.violate("rule 4: the program starts on the wrong state on %s: %s", d, wrong)
	}
	switch damage := j.inexcusable(s); {
	case damage == "":
	case !d.flipped:
		w.violate("rule 1: damage has spread to %s: %s", d, damage)
	case d.unsealed: // nothing tells it from a write whose date the power cut has taken
		w.oweSoundCopies(d, s)
	case len(j.claimed.Current) > 1:
		w.violate("rule 1: the program starts on %s, although another device is current and %s", d, damage)
	case j.claimed.ID == j.last.dataID:
		j.owed = d
		j.owedAt = time.Now()
	}
	w.noteLosses(d, s)
	j.chosen = nil
	j.excuse(s)
	j.existed[s.key] = s
	j.last = &run{device: d, dataID: j.claimed.ID, began: time.Now(), state: s, replaced: map[string]time.Time{}, changed: map[string]time.Time{}}
	d.unsealed = true
	d.authoring = true
}

// judgeStop checks that only the program has written to the folder.
func (w *world) judgeStop(d *device, why string) {
	w.note("%s: STOP on %s, by %s", d, w.judge.last.state.key, why)
	w.judge.last.ended = time.Now()
	d.ranUntil = time.Now()
	if !d.tightSince.IsZero() {
		w.judge.likeFsck = true
	}
	s, err := readFolder(d.folder, nil)
	removedByHand := errors.Is(err, fs.ErrNotExist) && d.editedAt.After(w.judge.last.began)
	if d.tripped() || removedByHand {
		return
	}
	if err != nil {
		w.violate("%v", err)
	} else if wrong := exactly(w.judge.last.state)(s); wrong != "" {
		w.violate("rule 1: the folder on %s has changed under the running program: %s", d, wrong)
	}
}

// judgeRemains takes what a power cut has left of a run as its last state, as on a single device. But the holder must
// have flushed all that a current standby is sure to have.
func (w *world) judgeRemains(d *device) {
	j := &w.judge
	if w.set("").ID != j.last.dataID && d.current() {
		return // a restore may be half done
	}
	s, err := readFolder(d.folder, nil)
	w.must(err)
	j.noteTorn(d, s)
	j.existed[s.key] = s
	if j.last.device != d || s.key == j.last.state.key {
		return
	}
	w.note("%s: the cut has left %s: %s", d, s.key, exactly(j.last.state)(s))
	lately := map[string]bool{}
	for name, at := range j.last.changed {
		lately[name] = j.last.ended.Sub(at) <= w.allowedLoss+ttl
	}
	if wrong := exactly(j.last.state.except(lately))(s.except(lately)); wrong != "" && d.current() && len(w.set("").Current) > 1 {
		w.fail("rule 4: %s has not flushed what its standbys have: %s", d, wrong)
	}
	j.last.replaced[j.last.state.key] = j.last.ended
	j.last.state = s
}

// noteTorn finds the truncations of which only the zeros in the last block have lasted. Such a file has its old size
// and date, and is damaged.
func (j *judge) noteTorn(d *device, left *state) {
	for name, e := range left.entries {
		written := slices.ContainsFunc(slices.Collect(maps.Values(j.existed)), func(s *state) bool { return s.entries[name] == e })
		if !written && e.size > j.last.state.entries[name].size {
			j.torn = append(j.torn, d.folder+"/"+name)
		}
	}
}

func (w *world) judgeHandover(d *device, inTime bool) {
	d.authoring = false
	d.closeFlips()
	// A holder that finds damage may give way to a standby that lacks the last changes.
	if last := w.judge.last; last.device == d {
		last.handed = inTime && last.dataID == w.set("").ID && len(last.state.damage) == 0
	}
	// Without room, the device cannot record the end of its run.
	d.unsealed = !inTime || d.tight
}

// judgeTake checks the end of a Take. cancelled says that the lease loop has called it off.
func (w *world) judgeTake(d *device, err error, cancelled bool) {
	yielded := errors.Is(err, takeover.ErrYield)
	w.judgeWait(d, yielded)
	d.taking = time.Time{}
	if err == nil {
		return
	}
	w.note("%s: does not take over: %v", d, err)
	before := d.acquired
	if !before.ready || before.set.ID != w.set("").ID || cancelled || yielded || !d.steadySince(before.at) || d.edited() {
		return
	}
	if d.flipped && !d.tight {
		w.judge.owed = d
		w.judge.owedAt = w.began
	}
	if surprised := d.flipped || (d.tight && time.Since(d.tightSince) < noticeWithin); !surprised {
		w.violate("rule 3: %s was shown as ready, but cannot take over: %v", d, err)
	}
}

// judgeWarning refuses a finding that blames the wrong card.
func (w *world) judgeWarning(d *device, warning api.ServiceWarning) {
	damaged := d.flipped
	if strings.HasPrefix(warning.Text, "the holder") {
		torn := slices.ContainsFunc(w.judge.torn, func(abs string) bool { return strings.Contains(warning.Text, abs+" on ") })
		damaged = torn || w.judge.likeFsck || len(w.where(func(other *device) bool { return other.flipped })) > 0
	}
	short := !d.tightSince.IsZero() || (strings.Contains(warning.Text, "a saved state") && d.mayBorrow())
	if (warning.Code == api.WarningDataDamaged && !damaged) || (warning.Code == api.WarningDataHistory && !short) {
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
