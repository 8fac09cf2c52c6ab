package replica_test

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/export"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/sys/spool"
	"github.com/edgeraft/edgeraft/raft"
)

// found boots the first device, and the others once the program runs on it.
func (w *world) found() {
	w.t.Helper()
	w.devices[0].boot()
	w.awaitRun(w.devices[0])
	for _, d := range w.devices[1:] {
		d.boot()
	}
}

func (w *world) awaitRun(d *device) {
	w.t.Helper()
	w.await("the program runs on "+d.name, d.runs)
}

// calm reports whether the program runs, and each other device with power is ready.
func (w *world) calm() bool {
	return w.judge.running() != nil && w.judge.last.dataID == w.set("").ID &&
		len(w.where(func(d *device) bool { return d.on() && !d.runs() && !d.ready() })) == 0
}

// settle waits until all devices with power have the present state.
func (w *world) settle() {
	w.t.Helper()
	w.await("the program runs, and all standbys are ready", w.calm)
	w.sleep(3 * time.Second)
}

// move types `locks move`, which returns before the program stops.
func (w *world) move(to *device) error {
	err := w.command(to, func(ctx context.Context, a *agent) error { return a.locks.Move(ctx, lockName, raft.NodeID(to.id)) }, nil)
	w.note("MOVE to %s: %v", to, err)
	return err
}

// prefer gives the service the option --prefer, which holds from each device's next call for the lock. nil removes it.
func (w *world) prefer(d *device) {
	w.note("PREFER %v", d)
	w.cluster.preferred = d
	w.sleep(ttl)
}

// stopService returns when no device holds the lock.
func (w *world) stopService() {
	w.t.Helper()
	w.note("SERVICE STOP")
	w.cluster.stopped = true
	w.broadcast()
	w.await("the lock is free", func() bool { return w.set("").Holder == "" })
}

func (w *world) startService() {
	w.note("SERVICE START")
	w.cluster.stopped = false
	w.broadcast()
}

// choose runs a command that makes the data on a device the state that is wished for. If nothing interrupts it
// meanwhile, a failure must change nothing, and a success must start the program.
func (w *world) choose(what string, d *device, want wish, run func(context.Context, *agent) error, meanwhile func()) error {
	w.t.Helper()
	w.note("DATA %s", what)
	before := w.set("").ID
	typed := func(ctx context.Context, a *agent) error { return run(context.WithValue(ctx, wishKey{}, want), a) }
	err := w.command(pick(w, w.where((*device).linked)), typed, meanwhile)
	w.note("DATA %s: %v", what, err)
	switch {
	case meanwhile != nil:
		// The device may still carry out a command whose sender has lost its power.
		w.sleep(noticeWithin)
	case err != nil && w.set("").ID != before:
		w.fail("rule 2: data %s has failed, but has replaced the data: %v", what, err)
	case err == nil && !w.cluster.stopped && !d.tight && !d.flipped:
		w.await("the program runs on the chosen data", func() bool { return w.judge.last.dataID == w.set("").ID })
	}
	return err
}

// use types `data use`.
func (w *world) use(d *device, force bool, want wish, meanwhile func()) error {
	w.t.Helper()
	if d.runs() && d.warns(api.WarningDataDamaged) && len(w.set("").Current) == 1 {
		w.judge.excuse(w.judge.last.state) // the warning says that this accepts the files as they are
	}
	return w.choose(fmt.Sprintf("use %s, force %v", d, force), d, want, func(ctx context.Context, a *agent) error {
		return replica.Choose(ctx, a, lockName, d.id, replica.Choice{Force: force})
	}, meanwhile)
}

// restore types `data restore` for a saved state that has been exported.
func (w *world) restore(y *way, meanwhile func()) error {
	w.t.Helper()
	want := exactly(y.state)
	if y.Partial {
		want = func(s *state) string {
			for _, name := range y.state.namesOf(tar.TypeReg) {
				if s.entries[name] != y.state.entries[name] {
					return fmt.Sprintf("%q is %v instead of %v", name, s.entries[name], y.state.entries[name])
				}
			}
			return ""
		}
	}
	w.judge.excuse(y.state) // the person has seen the export
	before := w.set("").ID
	err := w.choose("restore "+y.String(), y.device, want, func(ctx context.Context, a *agent) error {
		return replica.Choose(ctx, a, lockName, y.Device, replica.Choice{Point: y.Number})
	}, meanwhile)
	switch {
	case err == nil && w.set("").ID == before:
		w.fail("rule 2: the restore of %v reports a success, but the data has its old ID", y)
	case err != nil && lostBlocks(err) && w.mayLoseBlocks(y):
	case err != nil && meanwhile == nil && !w.hindered(y.device, err):
		w.fail("rule 2: %v is listed, but cannot be restored: %v", y, err)
	}
	return err
}

func lostBlocks(err error) bool {
	return strings.Contains(err.Error(), "has lost a part of") || strings.Contains(err.Error(), packstore.ErrMissingBlock.Error())
}

// export types `data export` for the running program. It returns nil after a failure that has a reason.
func (w *world) export() []byte {
	w.t.Helper()
	w.note("DATA export")
	run := w.judge.last
	asked := time.Now()
	scratch := w.scratch.path(w.newName("export"))
	w.must(os.Mkdir(scratch, 0o700))
	defer os.RemoveAll(scratch)
	var archive bytes.Buffer
	err := w.command(pick(w, w.where((*device).on)), func(ctx context.Context, a *agent) error {
		return replica.Export(ctx, a, origin, &archive, export.Options{Spool: []spool.Place{{Dir: scratch}}})
	}, nil)
	if w.judge.last != run || !run.ended.IsZero() || (err != nil && len(run.state.damage) > 0) {
		return nil
	}
	w.must(err)
	s, err := readArchive(archive.Bytes())
	w.must(err)
	if wrong := run.tooOld(s, asked); wrong != "" {
		w.fail("rule 4: the export is wrong: %s", wrong)
	}
	if damage := w.judge.inexcusable(s); damage != "" {
		w.fail("rule 1: in the export, %s", damage)
	}
	return archive.Bytes()
}

// importOn types `data import`.
func (w *world) importOn(d *device, archive []byte, meanwhile func()) error {
	w.t.Helper()
	s, err := readArchive(archive)
	w.must(err)
	archive, err = relocate(archive, d.folder)
	w.must(err)
	err = w.choose(fmt.Sprintf("import %s on %s", s.key, d), d, exactly(s), func(ctx context.Context, a *agent) error {
		plan, err := replica.PlanImport(ctx, a, lockName, d.id, io.NewSectionReader(bytes.NewReader(archive), 0, int64(len(archive))))
		if err != nil {
			return err
		}
		return replica.Import(ctx, a, lockName, d.id, plan)
	}, meanwhile)
	if err != nil && meanwhile == nil && !w.hindered(d, err) {
		w.fail("the import on %s has failed: %v", d, err)
	}
	return err
}

// drop types `data drop`. All other saved states must stay.
func (w *world) drop(y *way) {
	w.t.Helper()
	err := w.command(pick(w, w.where((*device).on)), func(ctx context.Context, a *agent) error {
		return replica.Drop(ctx, a, lockName, y.Saved)
	}, nil)
	w.note("DATA drop %v: %v", y, err)
	y.dropped = err == nil
	if err != nil && !strings.Contains(err.Error(), saved.ErrNoState.Error()) {
		w.fail("%v cannot be dropped: %v", y, err)
	}
	for _, other := range w.look() {
		if other == y && err == nil {
			w.fail("%v was dropped, and is still listed", y)
		}
	}
}
