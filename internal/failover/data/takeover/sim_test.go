package takeover

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

var seeds = flag.Int("seeds", 60, "seeds of TestSimulation")

const (
	simLoss = 6 * time.Second
	simTTL  = 3 * time.Second
	simTick = 500 * time.Millisecond
	simLock = "ha"
)

// write is one write of the program. As a state of the folders, it includes those before it.
type write struct {
	before *write
	at     time.Time
}

type device struct {
	id       string
	copy     Copy
	content  *write
	offUntil time.Time // it takes no step
	cutUntil time.Time // it gets no version
	swapped  time.Time // when it got another disk, which ends its stream

	// While it holds the lock:
	token    uint64
	lease    time.Time
	tracker  *Tracker
	version  Version
	captured *write
	stopped  bool
}

// world drives the rules and the real state machine. Commands and versions are late, reordered or lost.
type world struct {
	*testing.T
	*rand.Rand
	app        *lock.App
	index      raft.Index
	now        time.Time
	devices    []*device
	underWay   map[time.Time][]func()
	stallUntil time.Time // reads work, and no change of the set commits
	blindUntil time.Time // capture fails

	newest  *write
	safe    Version
	planned bool
	starts  int
}

func (w *world) apply(command []byte, err error) bool {
	if err != nil {
		w.Fatal(err)
	}
	w.index++
	result := w.app.Apply(raft.Entry{Index: w.index, Term: 1, Kind: raft.EntryCommand, Time: raft.Time(w.now.UnixMilli()), Data: command})
	return lock.Outcome(result[0]) == lock.Done
}

func (w *world) set(d *device) api.DataSet {
	data := w.app.Data(simLock)
	set := api.DataSet{ID: data.ID, Revision: uint64(data.Revision), Device: d.id}
	for _, id := range data.Current {
		set.Current = append(set.Current, string(id))
	}
	return set
}

func (w *world) change(d *device, c api.DataChange) bool {
	next := lock.Data{ID: c.ID, Revision: raft.Index(c.Revision)}
	for _, id := range c.Current {
		next.Current = append(next.Current, raft.NodeID(id))
	}
	return w.apply(lock.ChangeData(lock.Held{Name: simLock, Token: raft.Index(c.Token)}, raft.NodeID(d.id), next))
}

func (w *world) within(ticks int) time.Time {
	return w.now.Add(time.Duration(1+w.IntN(ticks)) * simTick)
}

func (w *world) later(do func()) {
	at := w.within([]int{1, 1, 3, 30}[w.IntN(4)])
	if w.IntN(10) > 0 {
		w.underWay[at] = append(w.underWay[at], do)
	}
}

func (w *world) release(d *device) {
	w.apply(lock.Release(0, lock.Held{Name: simLock, Token: raft.Index(d.token)}))
	d.token = 0
	d.tracker = nil
}

// compete leaves the refusal to the state machine, like a wrapper with an outdated view.
func (w *world) compete(d *device) {
	if w.app.Lock(simLock).Owner != "" || !w.apply(lock.AcquireData(simLock, raft.NodeID(d.id), lock.MinTTL, d.copy.ID, lock.Start{})) {
		return
	}
	d.token = uint64(w.index)
	peers := map[string]Peer{}
	for _, peer := range w.devices {
		if w.now.After(peer.offUntil) {
			peers[peer.id] = Peer{Copy: peer.copy}
		}
	}
	set := w.set(d)
	current, err := Decide(set, d.copy, peers, nil)
	if errors.Is(err, ErrYield) {
		w.release(d)
		return
	}
	for _, id := range set.Current {
		if peer := peers[id]; peer.Whole && d.copy.Version.Before(peer.Version) {
			w.Fatalf("%s starts on %+v, although %s has %+v", d.id, d.copy.Version, id, peer.Version)
		}
	}
	if err != nil || !w.change(d, api.DataChange{Revision: set.Revision, Token: d.token, ID: set.ID, Current: current}) {
		w.Fatalf("%s got the lock, and cannot start: %v", d.id, err)
	}
	w.judgeStart(d)
	d.tracker = NewTracker(w.set(d), d.copy.Version, simLoss, w.now)
	d.copy.Version = d.copy.Version.Next(d.token)
	d.version = Version{Token: d.token}
	d.captured = nil
	d.stopped = false
	d.lease = w.now.Add(simTTL)
}

func (w *world) judgeStart(d *device) {
	if d.copy.Version.Before(w.safe) || (w.planned && d.content != w.newest) {
		w.Fatalf("a start on %+v; safe was %+v, planned: %t", d.copy.Version, w.safe, w.planned)
	}
	for lost := w.newest; lost != d.content; lost = lost.before {
		if lost == nil || w.newest.at.Sub(lost.at) > simLoss+simTTL {
			w.Fatalf("a start on %+v loses too much, or is on another history", d.copy.Version)
		}
	}
	w.newest = d.content
	w.planned = false
	w.starts++
}

func (w *world) hold(d *device) {
	t := d.tracker
	if d.stopped || !t.Overdue(w.now) {
		d.lease = w.now.Add(simTTL)
	}
	if !d.stopped && w.now.Unix()%60 < 45 {
		d.content = &write{d.content, w.now}
		w.newest = d.content
	}
	if !d.stopped && w.now.After(w.blindUntil) {
		if d.captured != d.content {
			d.captured = d.content
			d.version.Number++
		}
		t.Captured(d.version, w.now)
		if d.stopped = w.IntN(40) == 0; d.stopped {
			t.NoteLastVersion(d.version)
		}
		for _, to := range w.devices {
			w.send(d, to)
		}
	}
	if w.IntN(3) == 0 && w.now.After(w.stallUntil) {
		t.Observe(w.set(d))
	}
	if change, needed := t.Propose(d.token, false, w.now); needed && w.now.After(w.stallUntil) {
		w.later(func() { w.change(d, change) })
	} else if !needed && d.stopped {
		d.copy.Version = d.version
		w.planned = true
		w.release(d)
	}
}

func (w *world) send(from, to *device) {
	t := from.tracker
	sent := Copy{ID: from.copy.ID, Version: from.version, Safe: t.Safe(), Whole: true, Time: w.now}
	content := from.captured
	w.later(func() {
		outdated := from.tracker != t || sent.Time.Before(to.swapped) || (to.copy.ID == sent.ID && sent.Version.Before(to.copy.Version))
		if to == from || outdated || w.now.Before(to.offUntil) || w.now.Before(to.cutUntil) {
			return
		}
		to.copy = sent
		to.content = content
		if w.IntN(5) > 0 {
			t.NoteConfirmed(to.id, sent.Version, sent.Time, w.now)
			w.safe = t.Safe()
		}
	})
}

func (w *world) fault(d *device) {
	switch w.IntN(120) {
	case 0, 1, 2:
		d.offUntil = w.within(40)
		d.tracker = nil
	case 3, 4, 5:
		d.cutUntil = w.within(60)
	case 6, 7:
		w.stallUntil = w.within(50)
	case 8:
		w.blindUntil = w.within(30)
	case 9:
		if d.token == 0 { // another disk is mounted
			d.copy = Copy{ID: "foreign", Whole: true}
			d.content = new(write)
			d.swapped = w.now
		}
	}
}

// use is `edgeraft data use`.
func (w *world) use(d *device) {
	d.copy = Copy{ID: fmt.Sprint("id", w.index), Version: Version{}.Live(), Whole: true}
	if !w.change(d, api.DataChange{Revision: w.set(d).Revision, ID: d.copy.ID, Current: []string{d.id}}) {
		w.Fatal("a person's choice was refused")
	}
	w.newest = d.content
	w.safe = Version{}
}

func (w *world) tick() {
	w.now = w.now.Add(simTick)
	for _, do := range w.underWay[w.now] {
		do()
	}
	w.Shuffle(len(w.devices), func(i, j int) { w.devices[i], w.devices[j] = w.devices[j], w.devices[i] })
	w.fault(w.devices[0])
	for _, d := range w.devices {
		switch {
		case d.token != 0 && !w.now.Before(d.lease):
			w.release(d)
		case d.tracker != nil:
			w.hold(d)
		case w.now.After(d.offUntil):
			w.compete(d)
		}
	}
	if w.app.Lock(simLock).Owner == "" && w.IntN(40) == 0 {
		w.use(w.devices[0])
	}
}

func TestSimulation(t *testing.T) {
	starts := 0
	for seed := range *seeds {
		passed := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &world{T: t, Rand: rand.New(rand.NewPCG(uint64(seed), 0)), app: lock.New(kv.New(kv.Options{})), now: time.Unix(1, 0), underWay: map[time.Time][]func(){}}
			for _, letter := range []string{"a", "b", "c", "d"}[:2+seed%3] {
				w.devices = append(w.devices, &device{id: strings.Repeat(letter, raft.NodeIDLen), content: new(write)})
			}
			w.use(w.devices[0])
			for range 1500 {
				w.tick()
			}
			starts += w.starts
		})
		if !passed {
			return
		}
	}
	if t.Logf("%d starts", starts); starts < 10 {
		t.Error("the program has hardly run")
	}
}

func TestIdleProgramKeepsAnAbsentStandby(t *testing.T) {
	now := time.Unix(1, 0)
	v := Version{Token: 1, Number: 1}
	tracker := NewTracker(api.DataSet{ID: "x", Device: "a", Current: []string{"a", "b"}}, Version{}, simLoss, now)
	tracker.NoteConfirmed("b", v, now, now)
	now = now.Add(time.Hour)
	tracker.Captured(v, now)
	if _, needed := tracker.Propose(1, false, now); needed {
		t.Error("the standby lacks nothing, and is removed")
	}
	tracker.NoteCopy("b", Copy{ID: "x", Version: v})
	if !tracker.Overdue(now) {
		t.Error("a damaged copy stays current")
	}
}

// The last read of a large database may take longer than the allowed loss.
func TestStandbyStaysCurrentDuringTheLastRead(t *testing.T) {
	now := time.Unix(1, 0)
	tracker := NewTracker(api.DataSet{ID: "x", Device: "a", Current: []string{"a", "b"}}, Version{}, simLoss, now)
	tracker.NoteEnd(now.Add(simLoss))
	now = now.Add(time.Hour)
	if _, needed := tracker.Propose(1, false, now); needed {
		t.Error("the standby is removed, although it lacks no more than is allowed")
	}
	tracker.NoteLastVersion(Version{Token: 1, Number: 1})
	if !tracker.Overdue(now) {
		t.Error("the standby stays current without the last version")
	}
}

func TestMaxLossChangesWhileTheProgramRuns(t *testing.T) {
	now := time.Unix(1, 0)
	tracker := NewTracker(api.DataSet{ID: "x", Device: "a", Current: []string{"a", "b"}}, Version{}, time.Minute, now)
	now = now.Add(30 * time.Second)
	for maxLoss, want := range map[time.Duration]bool{10 * time.Second: true, 2 * time.Minute: false} {
		if tracker.SetMaxLoss(maxLoss); tracker.Overdue(now) != want {
			t.Errorf("with %v, a standby that is 30 s behind is overdue: %t", maxLoss, !want)
		}
	}
}
