package powercut_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/powercut"
	"github.com/edgeraft/edgeraft/raft"
)

// Three devices lose power at the same time. They are real Cores with real logs. Each device has
// its own disk, which returns in its own state. The network delivers messages in any order or loses
// them. Time is counted in ticks.

const (
	trioLives = 5     // the number of power cuts of a cluster
	trioSteps = 500   // the largest number of steps until the next cut
	trioGoOn  = 20000 // the largest number of steps until a cluster without faults commits
)

// trioDevice is a device. The first group of fields survives a power cut.
type trioDevice struct {
	id    raft.NodeID
	rec   powercut.Recording
	child *child
	pages int
	boot  uint64

	disk  *powercut.Disk
	dir   string
	core  *raft.Core
	saves *raft.Save // returned by the Core, but not yet started
	app   []string   // the applied commands in order
	owes  owed
	under map[raft.ProposalID]bool
	asked int // the number of proposed commands since the creation of the device
}

// owed is the term and the vote that other devices know from this device.
type owed struct {
	term raft.Term
	vote raft.NodeID // the vote in term
}

func (o *owed) told(m raft.Message) {
	if m.Term > o.term {
		*o = owed{term: m.Term}
	}
	switch b := m.Body.(type) {
	case raft.VoteRequest:
		o.vote = m.From
	case raft.VoteResponse:
		if b.Granted {
			o.vote = m.To
		}
	}
}

// trioBug selects the defect of a control.
type trioBug struct {
	disks powercut.Faults
	early bool // a save is acknowledged before it is written
}

// trio is a cluster of three devices with its network.
type trio struct {
	t       testing.TB
	r       *rand.Rand
	bug     trioBug
	devices [3]*trioDevice
	net     []raft.Message
	ledger  ledger
}

// newTrio creates three devices of one cluster. All data on their disks is durable.
func newTrio(t testing.TB, children []*child, seed uint64, bug trioBug) (*trio, error) {
	w := &trio{t: t, r: rand.New(rand.NewPCG(seed, 4)), bug: bug}
	conf := &raft.Configuration{}
	for i := range w.devices {
		id := raft.NodeIDFrom([10]byte{byte(i + 1)})
		conf.Members = append(conf.Members, raft.Member{ID: id, Name: fmt.Sprint(i + 1), Role: raft.Voter})
		w.devices[i] = &trioDevice{
			id: id, child: children[i], pages: []int{smallRing, 6, 16}[w.r.IntN(3)],
			rec: powercut.Recording{Base: powercut.NewImage()},
		}
	}
	first := raft.Save{
		Seq: 1, State: raft.HardState{Cluster: raft.ClusterIDFrom([16]byte{1}), Term: 1, Commit: 1}, First: 1,
		Entries: []raft.Entry{{Index: 1, Term: 1, Kind: raft.EntryConfig, Config: conf}},
	}
	for _, d := range w.devices {
		if _, err := d.open(t); err != nil {
			return nil, err
		}
		if _, err := d.call(request{Op: "save", Save: first}); err != nil {
			return nil, err
		}
		if err := d.off(t); err != nil {
			return nil, err
		}
		h := powercut.NewHistory(d.rec, powercut.Faults{})
		d.rec = powercut.Recording{Base: h.Cached(len(d.rec.Events))}
	}
	return w, nil
}

func (d *trioDevice) call(q request) (reply, error) {
	q.Dir, q.Pages = d.dir, d.pages
	a, err := d.child.call(q)
	if err == nil && a.Err != "" {
		err = errors.New(a.Err)
	}
	if err != nil {
		return a, fmt.Errorf("device %s: %s: %w", d.id, q.Op, err)
	}
	return a, nil
}

// open mounts the disk and opens the log in the child process.
func (d *trioDevice) open(t testing.TB) (raft.Stored, error) {
	d.disk, d.dir = mount(t, d.rec)
	a, err := d.call(request{Op: "open"})
	if err == nil && a.Opened.Identity.Boot <= d.boot {
		err = fmt.Errorf("device %s: boot %d is used again", d.id, d.boot)
	}
	d.boot = max(d.boot, a.Opened.Identity.Boot)
	return a.Opened.Stored, err
}

// off stops the process and stores the recording of its disk.
func (d *trioDevice) off(t testing.TB) error {
	d.rec = d.disk.Recording()
	_, err := d.call(request{Op: "close"})
	unmount(t, d.disk)
	d.disk, d.core = nil, nil
	return err
}

// on starts a device, and compares its stored state with owes.
func (w *trio) on(d *trioDevice) error {
	stored, err := d.open(w.t)
	if err != nil {
		return err
	}
	if err := d.keeps(stored); err != nil {
		return err
	}
	w.ledger.holds(stored)
	d.core, err = raft.New(raft.Config{
		ID: d.id, ElectionTicks: 10, HeartbeatTicks: 2, StallTicks: 60, Random: w.r.IntN, Boot: d.boot,
		ProposalBase: w.r.Uint64(), MaxTrailBytes: 1 + w.r.IntN(2000), MaxAppendBytes: 4000,
	}, stored)
	d.saves, d.app, d.under = nil, nil, map[raft.ProposalID]bool{}
	return err
}

func (d *trioDevice) keeps(stored raft.Stored) error {
	s, o := stored.State, d.owes
	if s.Term < o.term || s.Term == o.term && o.vote != "" && s.Vote != o.vote {
		return fmt.Errorf("device %s comes back with term %d and vote %q, others heard of term %d and vote %q", d.id, s.Term, s.Vote, o.term, o.vote)
	}
	return nil
}

// settle processes the output of the Core.
func (w *trio) settle(d *trioDevice) error {
	for rd := d.core.Ready(); !rd.Empty(); rd = d.core.Ready() {
		if rd.Save != nil {
			if d.saves == nil {
				d.saves = rd.Save
			} else {
				d.saves.Merge(*rd.Save)
			}
			if w.bug.early {
				d.core.Saved(rd.Save.Seq)
			}
		}
		for _, m := range rd.Messages {
			d.owes.told(m)
		}
		w.net = append(w.net, rd.Messages...)
		if rd.Restore != nil {
			d.app = nil
			if len(rd.Restore.Data) > 0 {
				d.app = strings.Split(string(rd.Restore.Data), "\n")
			}
			if err := w.ledger.state(rd.Restore.Index, d.app); err != nil {
				return fmt.Errorf("device %s: the snapshot at %d: %w", d.id, rd.Restore.Index, err)
			}
		}
		for _, e := range rd.Committed {
			if err := w.ledger.commit(e); err != nil {
				return fmt.Errorf("device %s: %w", d.id, err)
			}
			if e.Kind == raft.EntryCommand {
				d.app = append(d.app, string(e.Data))
			}
			delete(d.under, e.ID)
		}
		for _, f := range rd.Failed {
			delete(d.under, f.ID)
		}
	}
	return nil
}

// save writes the waiting save. If report is false, the save is still in progress at the power cut.
func (w *trio) save(d *trioDevice, report bool) error {
	s := d.saves
	if s == nil {
		return nil
	}
	d.saves = nil
	if _, err := d.call(request{Op: "save", Save: *s}); err != nil || !report {
		return err
	}
	d.core.Saved(s.Seq)
	return w.settle(d)
}

// propose proposes a command on a device, unless four are in progress.
func (w *trio) propose(d *trioDevice) error {
	if len(d.under) >= 4 {
		return nil
	}
	d.asked++
	data := fmt.Sprintf("%s %d %s", d.id, d.asked, strings.Repeat("x", w.r.IntN(300)))
	if id, err := d.core.Propose([]byte(data)); err == nil {
		d.under[id] = true
	}
	return w.settle(d)
}

// step performs one random action. If lossy is true, messages may be lost, and devices may take
// snapshots.
func (w *trio) step(lossy bool) error {
	d := w.devices[w.r.IntN(len(w.devices))]
	switch what := w.r.IntN(100); {
	case what < 10:
		for _, d := range w.devices {
			d.core.Tick()
			if err := w.settle(d); err != nil {
				return err
			}
		}
		return nil
	case what < 70 && len(w.net) > 0:
		i := w.r.IntN(len(w.net))
		m := w.net[i]
		w.net[i] = w.net[len(w.net)-1]
		w.net = w.net[:len(w.net)-1]
		if lossy && w.r.IntN(30) == 0 {
			return nil
		}
		for _, d := range w.devices {
			if d.id == m.To {
				_ = d.core.Step(m) // an error has no further effect here
				return w.settle(d)
			}
		}
		return nil
	case what < 88:
		return w.save(d, true)
	case what < 90 && lossy:
		_ = d.core.Snapshot([]byte(strings.Join(d.app, "\n"))) // a snapshot may be refused because it is too early
		return w.settle(d)
	case what < 91 && lossy: // an occasional election
		for range 25 {
			d.core.Tick()
		}
		return w.settle(d)
	}
	return w.propose(d)
}

// cut cuts the power of all devices at the same moment. A waiting save may be partly written.
func (w *trio) cut() error {
	for _, d := range w.devices {
		from := d.disk.Len()
		if w.r.IntN(4) > 0 {
			if err := w.save(d, false); err != nil {
				return err
			}
		}
		pos := from + w.r.IntN(d.disk.Len()-from+1)
		if err := d.off(w.t); err != nil {
			return err
		}
		mode := powercut.Modes()[w.r.IntN(len(powercut.Modes()))]
		d.rec = powercut.Recording{Base: powercut.NewHistory(d.rec, w.bug.disks).State(pos, mode, w.r.Uint64())}
	}
	w.net = nil
	return nil
}

// start starts all three devices, and checks that a majority has all committed entries.
func (w *trio) start() error {
	w.ledger.held = 0
	var wrong error
	for _, d := range w.devices {
		wrong = errors.Join(wrong, w.on(d))
	}
	if wrong != nil {
		return wrong
	}
	if w.ledger.last() > 0 && w.ledger.held < 2 {
		return fmt.Errorf("entry %d was committed, and %d of 3 devices hold it", w.ledger.last(), w.ledger.held)
	}
	return nil
}

// goesOn checks that the cluster commits one more command of each device, and applies it on all
// devices, without help.
func (w *trio) goesOn() error {
	want := [3]int{}
	for i, d := range w.devices {
		want[i] = d.asked + 1
	}
	for range trioGoOn {
		if err := w.step(false); err != nil {
			return err
		}
		done := true
		for _, d := range w.devices {
			for i, of := range w.devices {
				done = done && w.ledger.newest[of.id] >= want[i] && len(d.app) == w.ledger.commands
			}
		}
		if done {
			return nil
		}
	}
	return errors.New("the cluster does not go on")
}

// live runs a cluster from one power cut to the next.
func (w *trio) live() error {
	if err := w.start(); err != nil {
		return err
	}
	if w.r.IntN(3) > 0 { // otherwise the power may also fail during the start
		if err := w.goesOn(); err != nil {
			return err
		}
	}
	for range w.r.IntN(trioSteps) {
		if err := w.step(true); err != nil {
			return err
		}
	}
	return w.cut()
}
