package replica_test

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/data/replica"
	"github.com/edgeraft/edgeraft/internal/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// folderSuffix ends the path of each device's folder.
	folderSuffix = "files.d"
	// reserve is the room that the product leaves to other programs.
	reserve = 1 << 20
)

// device is one member with its card. world.mu guards it.
type device struct {
	w        *world
	name, id string
	card     card
	folder   string
	private  string

	agent    *agent        // nil while the device is off
	ended    chan struct{} // closed when the goroutines of this boot have ended
	offSince time.Time
	report   api.DataReport
	warned   map[string]time.Time // when each code was last reported

	flipped    bool       // the card has damaged a file at some time
	flips      []*os.File // see flipBits
	tight      bool       // the card is short of room
	tightSince time.Time  // zero if it never was
	// unsealed: the last run here ended abruptly, and the device has not followed another holder since.
	unsealed bool
}

func newDevice(w *world, name string) *device {
	c := card(filepath.Join(w.dir, name))
	return &device{
		w: w, name: name, id: strings.Repeat(name, raft.NodeIDLen), card: c,
		folder: c.path(w.folderPrefix + folderSuffix), private: c.path("private"), warned: map[string]time.Time{},
	}
}

func (w *world) byID(id string) *device {
	if i := slices.IndexFunc(w.devices, func(d *device) bool { return d.id == id }); i >= 0 {
		return w.devices[i]
	}
	return nil
}

func (d *device) String() string { return d.name }
func (d *device) on() bool       { return d.agent != nil }
func (d *device) off() bool      { return d.agent == nil }
func (d *device) runs() bool     { return d.w.judge.running() == d }
func (d *device) current() bool  { return slices.Contains(d.w.set("").Current, d.id) }

// ready reports whether the status shows the device as a standby that can take over.
func (d *device) ready() bool {
	return d.on() && d.current() && d.report.NotReady == "" && d.w.set("").Holder != d.id
}

func (d *device) warns(code string) bool {
	return d.on() && slices.ContainsFunc(d.report.Warnings, func(w api.ServiceWarning) bool { return w.Code == code })
}

// noFormer and noProcesses stand for what the simulated service lacks.
type (
	noFormer    struct{}
	noProcesses struct{}
)

func (noFormer) Fetch(context.Context, uint64) error { return nil }
func (noFormer) Drop(context.Context) error          { return nil }
func (noProcesses) Processes() []int                 { return nil }
func (noProcesses) Pause() (resume func())           { return func() {} }

// boot starts the replica as the supervisor does, which keeps trying if the store does not open.
func (d *device) boot() {
	w := d.w
	w.note("%s: BOOT", d)
	a := &agent{device: d, topics: map[string]chan relayed{}}
	a.power, a.cut = context.WithCancel(context.Background())
	ended := make(chan struct{})
	d.agent = a
	d.ended = ended
	d.report = api.DataReport{NotReady: "it boots"}
	r := replica.New(replica.Config{
		Config: store.Config{Layout: tree.Layout{Dirs: []string{d.folder}}, Dir: d.private, JournalBytes: w.journalBytes, Reserve: reserve},
		Agent:  a, Name: lockName, Program: noProcesses{}, Former: noFormer{},
		Allowance: int64(w.seed % 2), // one byte makes small files take the shortcuts of large ones
		MaxLoss:   func() time.Duration { return cmp.Or(w.allowedLoss, maxLoss) },
		OverMQTT:  func() bool { return false },
		Report:    func(report api.DataReport) { a.powered(func() { d.takeReport(report) }) },
		Log:       func(format string, args ...any) { a.powered(func() { w.note(d.name+": log: "+format, args...) }) },
	})
	a.replica = r
	go func() {
		defer close(ended)
		r.Start()
		defer r.Close()
		a.compete(r)
	}()
	w.sleep(0)
}

// powered runs do under the lock of the world, unless the power was cut.
func (a *agent) powered(do func()) {
	a.w.locked(func() {
		if a.power.Err() == nil {
			do()
		}
	})
}

func (d *device) takeReport(report api.DataReport) {
	if report.NotReady != d.report.NotReady {
		d.w.note("%s: not ready: %q", d, report.NotReady)
	}
	for _, warning := range report.Warnings {
		if !d.warns(warning.Code) {
			d.w.note("%s: warning %s", d, warning.Code)
			d.w.judgeWarning(d, warning)
		}
		d.warned[warning.Code] = time.Now()
	}
	d.report = report
	if run := d.w.judge.running(); run != nil && run != d && d.ready() {
		d.unsealed = false
	}
}

// cutPower leaves the card as it is at this instant. A lock of the device ends after its TTL.
func (d *device) cutPower() {
	w := d.w
	w.note("%s: POWER CUT", d)
	if d.runs() {
		w.judgeStop(d, "the power cut")
	}
	set := w.set("")
	w.must(d.powerOff())
	if set.Holder == d.id {
		time.AfterFunc(ttl, func() { w.locked(func() { w.release(set.Token) }) })
	}
}

func (d *device) powerOff() error {
	d.closeFlips()
	if d.off() {
		return nil
	}
	d.w.yield(func() {})
	err := d.card.freeze()
	d.agent.cut()
	d.agent = nil
	d.offSince = time.Now()
	d.w.yield(func() { <-d.ended })
	if err != nil {
		return err
	}
	return d.card.thaw()
}

func (d *device) closeFlips() {
	for _, file := range d.flips {
		_ = file.Close() // nothing was written through it
	}
	d.flips = nil
}
