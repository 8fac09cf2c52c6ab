package capture

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// ErrRestless means that the folders changed during an attempt. The next one reads only those changes.
var ErrRestless = errors.New("it changes faster than it can be read")

// scanner keeps an index in step with the folders. It belongs to one goroutine.
type scanner struct {
	folders *tree.Folders
	key     tree.Key
	program Program
	watcher *watcher
	cache   tree.Cache
	between func(step string) // lets a test act between the steps of an attempt

	index          tree.Index // as it was read so far
	staged         bool       // index has changed since the last version
	attributeBytes int
	budget         tree.Budget
	allowance      int64 // the bytes that this Capture may still read without a need
	alone          bool  // no standby follows

	dirty     map[string]bool // paths to look at; true: with all below them
	written   map[string]bool // files to read even if their stamps are unchanged
	doubted   map[string]bool // the same, but without a sign of a write
	unsettled unsettled
	appends   appends
	links     links
	unflushed tree.Unflushed
	mapped    mapped
	opens     opens
	pace      pace
	damage    damage
	traces    traces
	databases map[string]*database
	group     sqlite.Group
	followers sync.Map  // the Follower of each database, for other goroutines
	yieldTill time.Time // no database is followed before, so that its program can reset the WAL
	ended     bool      // the program has ended, so no database is followed, whoever else has it open

	skipped   atomic.Bool   // a file has kept its stored hashes without a read
	rereading time.Duration // spent on files that were read before
	restless  string        // the file that spoiled the last attempt
}

func (s *scanner) get(p string) *tree.Entry { return s.index.Get(p) }

func (s *scanner) pathsOf(inodes map[uint64]use) (paths []string) {
	if len(inodes) == 0 {
		return nil
	}
	for p, inode := range s.index.Inodes() {
		if inodes[inode] != 0 {
			paths = append(paths, p)
		}
	}
	return paths
}

func (s *scanner) stage(p string, e *tree.Entry) {
	old := s.get(p)
	if !e.Is(tree.File) {
		delete(s.written, p)
		delete(s.doubted, p)
		s.unsettled.remove(p)
		s.appends.forget(p)
		s.unfollow(p)
	}
	if !e.Is(tree.Dir) {
		s.watcher.remove(p)
	}
	if old == nil && e == nil {
		return
	}
	s.attributeBytes += attributeBytes(e) - attributeBytes(old)
	s.links.note(p, e)
	s.index.Set(p, e)
	s.staged = true
	s.opens.close()
	if s.damage.baseline != nil {
		s.damage.baseline.Set(p, nil) // frees its memory
	}
	if e != nil && e.Kind != tree.Link {
		s.unflushed.Add(p)
	}
	if !tree.IsRoot(p) && (old == nil || e == nil || old.Stamp.Inode != e.Stamp.Inode) {
		s.unflushed.Add(path.Dir(p))
		s.mapped.outdated = true
	}
}

func attributeBytes(e *tree.Entry) int {
	if e == nil {
		return 0
	}
	return len(e.Attributes)
}

func (s *scanner) mark(p string, deep bool) { s.dirty[p] = deep || s.dirty[p] }

// sweep makes the next attempt compare all stamps.
func (s *scanner) sweep() {
	for _, root := range s.folders.Roots() {
		s.mark(root, true)
	}
}

func (s *scanner) drainEvents() {
	complete := s.watcher.drain(func(p string, mask uint32) {
		if s.folders.Excludes(p) {
			s.excludedEvent(p, mask)
			return
		}
		if s.databaseEvent(p, mask) {
			return
		}
		s.noteTrace(p, mask)
		s.noteClose(p, mask)
		s.endAppends(p, mask)
		s.mark(p, mask&nameEvents != 0)
		if mask&unix.IN_MODIFY != 0 {
			s.written[p] = true
		}
	})
	if len(s.dirty) > maxTraces {
		clear(s.dirty)
		clear(s.written)
		complete = false
	}
	if !complete {
		s.traces.lost = true
		s.sweep()
		s.markUntraced()
	}
}

// excludedEvent marks the files that an excluded database takes out of the versions by being there.
func (s *scanner) excludedEvent(p string, mask uint32) {
	if mask&nameEvents == 0 {
		return
	}
	for _, suffix := range tree.CompanionSuffixes {
		if s.get(p+suffix) != nil && s.folders.Excludes(p+suffix) {
			s.mark(p+suffix, false)
		}
	}
}

func unchanged(old, found *tree.Entry) bool {
	if old == nil || found == nil {
		return old == found
	}
	return old.Stamp == found.Stamp && old.Meta == found.Meta
}

func (s *scanner) checkStamps(paths []string) {
	for _, p := range paths {
		if s.databases[p] != nil || s.get(p) == nil {
			continue
		}
		if found, err := s.folders.Stat(p); err != nil || !unchanged(s.get(p), found) {
			s.mark(p, false)
		}
	}
}

// attempt reads all changes. After a success, index shows the folders as they were at one instant,
// which is not before the returned time. Only the appended files still need confirmAppends.
func (s *scanner) attempt(ctx context.Context) (time.Time, error) {
	if err := s.folders.InPlace(); err != nil {
		return time.Time{}, err
	}
	if err := s.watcher.open(); err != nil {
		s.traces.lost = true
		s.sweep()
		return time.Time{}, err
	}
	s.appends.writers = nil
	s.drainEvents()
	if len(s.dirty) > 0 && s.pace.quiet && time.Since(s.mapped.listed) >= listEvery {
		s.checkStamps(s.relist()) // how a file is read depends on how it is in use
	}
	s.between("after the events")
	if err := s.refresh(ctx); err != nil {
		return time.Time{}, err
	}
	s.between("after the files")
	at := time.Now()
	if err := s.cutDatabases(ctx); err != nil {
		return at, err
	}
	s.between("after the databases")
	s.drainEvents()
	s.checkMapped()
	if len(s.dirty) == 0 {
		s.checkLinked()
	}
	if len(s.dirty) == 0 {
		if err := s.confirmBlind(ctx); err != nil {
			return at, err
		}
	}
	if len(s.dirty) == 0 {
		return at, tree.CheckSize(s.index.Len(), s.index.Size())
	}
	largest := int64(-1)
	for p := range s.dirty {
		if size := s.get(p).Clone().Size; size > largest {
			largest = size
			s.restless = p
		}
	}
	return at, ErrRestless
}

// refresh reads the dirty paths. One that fails remains dirty.
func (s *scanner) refresh(ctx context.Context) error {
	dirty := s.dirty
	s.dirty = map[string]bool{}
	walked := map[string]bool{}
	seen := pathSet{}
	var failure error
	for _, p := range slices.Sorted(maps.Keys(dirty)) {
		if tree.Below(p, walked) {
			continue
		}
		if err := s.refreshPath(ctx, p, dirty[p], walked, seen); err != nil {
			s.mark(p, true)
			failure = err
			if s.get(p).Is(tree.Dir) {
				delete(walked, p) // the walk has not seen all that is there
			}
		}
	}
	if len(walked) > 0 {
		for p := range s.index.Clone().Paths() {
			if !seen.has(p) && tree.Below(p, walked) {
				s.stage(p, nil)
			}
		}
	}
	if failure == nil {
		maps.DeleteFunc(s.written, func(p string, _ bool) bool { return s.get(p) == nil })
	}
	return failure
}

// pathSet has the hashes of paths, which take a fraction of their memory.
type pathSet map[uint64]struct{}

var pathSeed = maphash.MakeSeed()

func hashOfPath(p string) uint64 { return maphash.String(pathSeed, p) }

func (s pathSet) add(p string) { s[hashOfPath(p)] = struct{}{} }

func (s pathSet) has(p string) bool {
	_, ok := s[hashOfPath(p)]
	return ok
}

// refreshPath adds p to walked if only those entries below it remain that it adds to seen.
func (s *scanner) refreshPath(ctx context.Context, p string, deep bool, walked map[string]bool, seen pathSet) (err error) {
	var found *tree.Entry
	if tree.IsRoot(p) || s.get(path.Dir(p)).Is(tree.Dir) {
		if found, err = s.folders.Stat(p); err != nil {
			return err
		}
	}
	old := s.get(p)
	if !found.Is(tree.Dir) {
		if old.Is(tree.Dir) {
			walked[p] = true
		}
		return s.update(ctx, p, found)
	}
	if !deep && old.Is(tree.Dir) && old.Stamp == found.Stamp {
		return s.update(ctx, p, found)
	}
	walked[p] = true
	var entries int
	var size int64
	return s.folders.Walk(ctx, p, func(p string, found *tree.Entry) error {
		seen.add(p)
		entries++
		size += found.Size
		if err := tree.CheckSize(entries, size); err != nil {
			return err
		}
		return s.update(ctx, p, found)
	})
}

func (s *scanner) update(ctx context.Context, p string, found *tree.Entry) error {
	if err := s.checkAttributes(p, found); err != nil {
		return err
	}
	if found.Is(tree.File) && s.isIndex(p, found.Size) {
		found = nil
	}
	old := s.get(p)
	if found != nil && (old == nil || found.Size > old.Size) {
		if err := s.budget.Take(found); err != nil {
			return err
		}
	}
	if found.Is(tree.Dir) {
		if err := s.watcher.add(p, s.folders.Abs(p)); err != nil {
			return err
		}
	}
	if !found.Is(tree.File) {
		if !unchanged(old, found) {
			s.stage(p, found)
		}
		return nil
	}
	followed, err := s.updateDatabase(p, found)
	if err != nil {
		return err
	}
	if followed {
		return nil
	}
	if (unchanged(old, found) && !s.written[p] && !s.doubted[p]) || s.reuseHashes(p, found) {
		return nil
	}
	err = s.read(ctx, p, found)
	if tree.IsGone(err) {
		s.mark(p, true)
		return nil
	}
	return err
}

func (s *scanner) checkAttributes(p string, found *tree.Entry) error {
	if found == nil || found.Attributes == "" {
		return nil
	}
	total := s.attributeBytes + len(found.Attributes)
	if old := s.get(p); old != nil {
		total -= len(old.Attributes)
	}
	if total > tree.MaxAllAttributeBytes {
		return fmt.Errorf("the extended attributes of the data exceed the limit of %d MiB; leave files out with --exclude", tree.MaxAllAttributeBytes>>20)
	}
	return nil
}
