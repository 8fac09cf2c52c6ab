package filesync

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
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
)

// errLockLost: this device has lost the lock, so another device may have the files.
var errLockLost = errors.New("the lock is lost")

// Locked is a folder that moves with a lock. Only one goroutine may call its methods.
type Locked struct {
	*folder
	lock  string
	token uint64
	id    string // ID of the versions of this tenure
	wins  winner // winner of the merge in claim
	full  bool   // the cluster had no room for the last version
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
	l.token, l.id, l.stop = token, rand.Text(), nil
	for try := 1; ; try++ {
		err := l.claim(ctx)
		if err == nil {
			break
		}
		if try == fetchTries || ctx.Err() != nil || errors.Is(err, errLockLost) {
			return fmt.Errorf("the files of %s are not in place: %w", l.dir, err)
		}
		select {
		case <-time.After(fetchPause):
		case <-ctx.Done():
		}
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	l.stop = stop
	l.follower.Go(func() { l.follow(running) })
	return nil
}

// claim saves a version of this tenure. After that no older owner can save. Then claim puts the
// files in place.
func (l *Locked) claim(ctx context.Context) error {
	p, err := l.begin(ctx, true)
	if err != nil {
		return err
	}
	defer p.root.Close()
	// The head is older than this check. So if another device gets the lock after the check, its
	// version is newer than the head and makes this save fail.
	if err := l.isHeld(ctx); err != nil {
		return err
	}
	if p.head.ID != l.id { // otherwise an earlier attempt has already saved the version
		l.wins = clusterWins
		if p.state.ID == p.head.ID || p.head.tree.files() == 0 {
			l.wins = folderWins
		}
	}
	p.merge(l.wins)
	if err = p.save(ctx, l.id, l.token); isFull(err) && l.wins == folderWins {
		l.noRoom(err)
		p.todo.merged = p.head.tree
		if err = p.save(ctx, l.id, l.token); isFull(err) {
			return nil // the program can start, because this device has the newest files
		}
	}
	if err != nil {
		return err
	}
	placed, err := p.place(ctx)
	if err != nil {
		return err
	}
	return p.remember(placed, false)
}

// isHeld returns errLockLost if this tenure's token does not hold the lock any more.
func (l *Locked) isHeld(ctx context.Context) error {
	locks, err := l.store.cluster.Locks(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(locks.Locks, func(o api.Lock) bool { return o.Name == l.lock && o.Owner != "" && o.Token == l.token }) {
		return errLockLost
	}
	return nil
}

// follow saves changes until the program has ended.
func (l *Locked) follow(ctx context.Context) {
	if err := l.store.clean(ctx); err != nil && ctx.Err() == nil {
		l.log("%s: the cluster keeps pieces of an interrupted save: %v", l.dir, err)
	}
	ticks := time.Tick(lookEvery)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		if l.budget.wait(time.Now()) > 0 {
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

// saveChanges saves the folder if it has changed. If a restore from a backup has replaced the
// version of this tenure, the folder wins.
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
	if p.head.ID != l.id {
		if err := l.isHeld(ctx); err != nil {
			return err
		}
	}
	p.merge(folderWins)
	if !p.isEmpty() && (p.changed || p.head.ID != l.id) {
		err := p.save(ctx, l.id, l.token)
		if isFull(err) {
			l.noRoom(err)
			return nil
		}
		if err != nil {
			return err
		}
		l.full = false
	}
	if final && !p.isEmpty() {
		return p.remember(nil, false)
	}
	l.scanner.done = p.found.stamps
	return nil
}

func (l *Locked) noRoom(err error) {
	if !l.full {
		l.full = true
		l.log("%s: the cluster has no room for the last changes, and the next device would start without them: %v; `edgeraft files` lists what takes the room", l.dir, err)
	}
}

// Save saves the last changes, after the program has ended.
func (l *Locked) Save(ctx context.Context) {
	if l.stop == nil {
		return
	}
	l.stop()
	l.follower.Wait()
	l.stop = nil
	if err := l.saveChanges(ctx, true); err != nil {
		l.log("%s: the last changes are not saved, and stay on this device: %v", l.dir, err)
	}
}
