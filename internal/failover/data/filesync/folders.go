package filesync

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// Folders are the folders that move with one lock. Only one goroutine may call the methods.
type Folders struct {
	cluster Cluster
	lock    string
	all     []*Locked
	epoch   uint64 // at the time of Fetch
}

// NewFolders returns the folders of a lock. dirs are absolute paths that pass CheckFolders. device is
// the name of this device.
func NewFolders(c Cluster, lock string, dirs []string, device string, log func(format string, args ...any)) *Folders {
	f := &Folders{cluster: c, lock: lock}
	for i, dir := range dirs {
		if !slices.Contains(dirs[:i], dir) {
			f.all = append(f.all, NewLocked(c, lock, dir, device, log))
		}
	}
	return f
}

// SpareWhile makes Fetch fail where it would replace files while inUse reports that a program has them open.
func (f *Folders) SpareWhile(inUse func() bool) *Folders {
	for _, l := range f.all {
		l.inUse = inUse
	}
	return f
}

// CheckFolders refuses folders that overlap, because a file would then have two copies in the cluster.
func CheckFolders(dirs []string) (err error) {
	resolved := make([]string, len(dirs))
	for i, dir := range dirs {
		if resolved[i], err = safepath.Resolve(dir); err != nil {
			return err
		}
	}
	for i, outer := range resolved {
		for j, inner := range resolved {
			if dirs[i] != dirs[j] && fspath.Within(inner, outer) {
				return fmt.Errorf("the folder %s includes %s; give only the first", dirs[i], dirs[j])
			}
		}
	}
	return nil
}

// Fetch puts the files of all folders in place, and from then on saves their changes in the
// background. The error wraps a *RefusedError if the program would get the wrong files here.
func (f *Folders) Fetch(ctx context.Context, token uint64) error {
	for _, l := range f.all {
		l.beginTenure(token)
	}
	if err := retry(ctx, f.prepare); err != nil {
		return fmt.Errorf("the files are not in place: %w", err)
	}
	for _, l := range f.all {
		if err := l.Fetch(ctx, token); err != nil {
			return err
		}
	}
	return nil
}

// Outdated reports whether a backup was restored since Fetch. Then the caller must call Fetch again
// before it restarts the program. Outdated asks only the agent of this device.
func (f *Folders) Outdated(ctx context.Context) bool {
	epoch, err := readEpoch(ctx, f.cluster)
	return err == nil && epoch != f.epoch
}

// prepare finds the copy of each folder. It also makes sure that no folder is taken from its last
// owner if a later one keeps the program from starting here.
func (f *Folders) prepare(ctx context.Context) (err error) {
	if err := f.assignCopies(ctx); err != nil {
		return err
	}
	if len(f.all) == 0 {
		return nil
	}
	if f.epoch, err = ensureEpoch(ctx, f.cluster); err != nil {
		return err
	}
	for _, l := range f.all[1:] {
		p, err := l.inspect(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", l.dir, err)
		}
		_ = p.root.Close()
	}
	return nil
}

// Save saves the last changes, after the program has ended.
func (f *Folders) Save(ctx context.Context) {
	var saves sync.WaitGroup
	for _, l := range f.all {
		saves.Go(func() { l.Save(ctx) })
	}
	saves.Wait()
}

func (l *Locked) beginTenure(token uint64) {
	l.stopFollowing()
	l.token = token
	l.id = rand.Text()
	l.outdated = false
}

// retry repeats a step of a takeover while its failure may pass.
func retry(ctx context.Context, step func(context.Context) error) error {
	for try := 1; ; try++ {
		err := step(ctx)
		if err == nil {
			return nil
		}
		_, refused := errors.AsType[*RefusedError](err)
		final := refused || errors.Is(err, errLockLost)
		if final || try == fetchTries || ctx.Err() != nil {
			return err
		}
		clock.Sleep(ctx, fetchPause)
	}
}
