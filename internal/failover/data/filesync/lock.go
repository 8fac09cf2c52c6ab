package filesync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service/filestatus"
)

const (
	// lookEvery is the interval between two searches for changes. A search reads only changed
	// files.
	lookEvery = 2 * time.Second
	// fetchTries and fetchPause limit the time for which a program waits for its files.
	fetchTries = 10
	fetchPause = time.Second
	// passLimit is the time limit of one pass. The first save of 8 MiB needs many commands. A save
	// continues after an interruption.
	passLimit = time.Minute
	// markTimeout is the time to mark a copy as incomplete after the last save has failed.
	markTimeout = 2 * time.Second
)

// errLockLost: this device has lost the lock, so another device may have the files.
var errLockLost = errors.New("the lock is lost")

// Locked is a folder that moves with a lock. Only one goroutine may call its methods.
type Locked struct {
	*folder
	lock       string
	token      uint64
	id         string // ID of the versions of this tenure
	wins       winner // winner of the merge in claim
	lineage    lineage
	outdated   bool // a restore has replaced the files in the cluster, so this tenure saves no more
	unfinished bool // a save of changes has failed
	// inUse, if not nil, reports whether the program has been started before Fetch.
	inUse func() bool
	// stop ends the goroutine follower, which saves changes. It is nil without one.
	stop     context.CancelFunc
	follower sync.WaitGroup
}

// NewLocked returns the folder dir of a lock.
func NewLocked(c Cluster, lock, dir, device string, log func(format string, args ...any)) *Locked {
	l := &Locked{folder: newFolder(c, "lock", lock, dir, device, log), lock: lock}
	l.scanner.databases = true
	return l
}

// Fetch replaces the content of the folder by the last version of the previous owner. From then on
// it saves changes in the background. If this device was the last owner, it keeps its own files.
func (l *Locked) Fetch(ctx context.Context, token uint64) error {
	l.beginTenure(token)
	if err := retry(ctx, l.claim); err != nil {
		return fmt.Errorf("the files of %s are not in place: %w", l.dir, err)
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	l.stop = stop
	l.follower.Go(func() { l.follow(running) })
	return nil
}

// version returns the labels of a version of this tenure.
func (l *Locked) version(incomplete bool) version {
	v := version{Format: format, ID: l.id, Device: l.device, Token: l.token, Member: l.member, Dir: l.dir, lineage: l.lineage}
	if incomplete {
		v.Format = filestatus.FormatIncomplete
	}
	return v
}

// checkHeld returns errLockLost if this tenure's token does not hold the lock any more. It also learns
// the ID of this device.
func (l *Locked) checkHeld(ctx context.Context) error {
	locks, err := l.store.cluster.Locks(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(locks.Locks, func(o api.Lock) bool { return o.Name == l.lock && o.Owner != "" && o.Token == l.token })
	if i < 0 {
		return errLockLost
	}
	l.member = locks.Locks[i].Owner
	return nil
}

// follow saves changes until the program has ended.
func (l *Locked) follow(ctx context.Context) {
	if err := l.store.clean(ctx); err != nil && ctx.Err() == nil {
		l.log("%s: the cluster keeps pieces of an interrupted save: %v", l.dir, err)
	}
	ticks := time.Tick(lookEvery)
	retries := time.Tick(restlessFor)
	for !l.outdated {
		select {
		case <-ctx.Done():
			return
		case <-retries:
			if l.store.last.Format == filestatus.FormatIncomplete { // the cause may have passed
				l.scanner.done = nil
			}
		case <-ticks:
		}
		if epoch, err := readEpoch(ctx, l.store.cluster); err == nil && epoch != l.epoch {
			l.scanner.done = nil
		} else if l.budget.wait(time.Now()) > 0 {
			continue
		}
		err := l.saveChanges(ctx, false)
		if errors.Is(err, errLockLost) || ctx.Err() != nil {
			return
		}
		if err != nil {
			l.tell("the last changes are not saved yet: " + err.Error())
		}
	}
}

// saveChanges saves the folder if it has changed.
func (l *Locked) saveChanges(ctx context.Context, final bool) error {
	ctx, cancel := context.WithTimeout(ctx, passLimit)
	defer cancel()
	p, err := l.begin(ctx, final)
	if errors.Is(err, errUnchanged) {
		return nil
	}
	if err != nil {
		return err
	}
	defer p.root.Close()
	if p.head.ID == l.id {
		l.lineage = p.head.lineage // Accept may have changed it
	} else if err := l.checkHeld(ctx); err != nil {
		return err
	}
	if err := l.noticeRestore(ctx, p); err != nil || l.outdated {
		return err
	}
	p.merge(folderWins)
	if !p.isEmpty() || p.head.tree.files() == 0 {
		before := p.head.Format
		if err := l.publish(ctx, p); err != nil {
			return err
		}
		if final || p.head.Format != before {
			return p.remember(nil, false)
		}
	}
	l.scanner.done = p.found.stamps
	return nil
}

// publish saves the plan of a pass. If data stay behind, it marks the copy as incomplete.
func (l *Locked) publish(ctx context.Context, p *pass) error {
	problems := p.found.problems()
	v := l.version(p.found.incomplete())
	if p.changed {
		if err := p.save(ctx, v); isFull(err) {
			l.tellAbout("room", fmt.Sprintf("the cluster has no room for the last changes, so only this device can run the program: %v; "+
				"`edgeraft files` lists what takes the room", err))
			problems = slices.Insert(problems, 0, p.unsaved("the cluster has no room"))
			p.todo.merged = p.head.tree
			v = l.version(true)
		} else if err != nil {
			l.unfinished = true
			return err
		}
	}
	if p.head.ID != v.ID || p.head.Format != v.Format || len(l.store.stored) > len(p.head.chunks()) {
		// This also frees the chunks of a save that did not fit. If it fails for lack of room, the
		// program may still run, because this device has the newest files.
		if err := p.relabel(ctx, v); err != nil && !isFull(err) {
			return err
		}
	}
	if sets, _ := fs.Glob(p.root.FS(), displacedDir+"/*/*"); len(sets) > 0 { // the pattern is valid
		problems = append(problems, filestatus.Problem{Kind: filestatus.Displaced, File: sets[0], More: len(sets) - 1})
	}
	return l.report(ctx, "", problems)
}

// unsaved describes the changes of the plan that the cluster lacks.
func (p *pass) unsaved(why string) filestatus.Problem {
	problem := filestatus.Problem{Kind: filestatus.Behind, Why: why}
	for _, name := range slices.Sorted(maps.Keys(p.todo.merged)) {
		switch e := p.todo.merged[name]; {
		case e.Dir || e.same(p.head.tree[name]):
		case problem.File == "":
			problem.File = name
		default:
			problem.More++
		}
	}
	return problem
}

// stopFollowing ends the saves in the background, and reports whether there were any.
func (l *Locked) stopFollowing() bool {
	if l.stop == nil {
		return false
	}
	l.stop()
	l.follower.Wait()
	l.stop = nil
	return true
}

// Save saves the last changes, after the program has ended.
func (l *Locked) Save(ctx context.Context) {
	if !l.stopFollowing() {
		return
	}
	l.unfinished = false
	err := l.saveChanges(ctx, true)
	if err == nil {
		return
	}
	l.log("%s: the last changes are not saved, and stay on this device: %v", l.dir, err)
	if l.unfinished {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
		defer cancel()
		_ = l.store.relabel(ctx, l.version(true)) // without a quorum this is like a power cut
	}
}
