package capture

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Two kinds of write leave neither an event nor a new stamp, so only reading finds them. One goes through
// mmap on a file system such as tmpfs. The other is asynchronous direct I/O, which changes the stamp when
// it is submitted and the content later.

const (
	// settleTime is the longest that a direct write may take. Linux gives up on a disk sooner.
	settleTime = 2 * time.Minute
	// maxConfirmedBytes is the size up to which a file with direct I/O is read a second time for one version.
	// A larger one would not fit into a pause twice.
	maxConfirmedBytes = 32 << 20
)

// unsettled has the times at which files were read after a change, up to settleTime ago. After an unpacked
// archive that is all files, so it has only the hashes of their paths.
type unsettled struct {
	began time.Time
	read  map[uint64]time.Duration // since began
}

func (u *unsettled) add(p string) {
	if len(u.read) == 0 {
		*u = unsettled{began: time.Now(), read: map[uint64]time.Duration{}}
	}
	u.read[hashOfPath(p)] = time.Since(u.began)
}

func (u *unsettled) remove(p string) { delete(u.read, hashOfPath(p)) }

func (u *unsettled) has(p string) bool {
	_, ok := u.read[hashOfPath(p)]
	return ok
}

// expire forgets the files that have settled. It returns those of some paths that are among them.
func (u *unsettled) expire(paths []string) (settled []string) {
	settled = slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return !u.has(p) })
	limit := time.Since(u.began) - settleTime
	if maps.DeleteFunc(u.read, func(_ uint64, read time.Duration) bool { return read <= limit }); len(u.read) == 0 {
		u.read = nil // a map never shrinks
	}
	return slices.DeleteFunc(settled, u.has)
}

// noteRead remembers a file that may have a write under way.
func (s *scanner) noteRead(p string, old, e *tree.Entry) {
	recent := time.Since(time.Unix(0, e.Stamp.Changed)).Abs() < settleTime
	if (old == nil && recent) || (old != nil && old.Stamp != e.Stamp) {
		s.unsettled.add(p)
	}
}

// noteClose has a file read again whose last writer may have left no trace. The event comes when the last
// mapping and the last direct write have ended.
func (s *scanner) noteClose(p string, mask uint32) {
	if mask&unix.IN_CLOSE_WRITE == 0 {
		return
	}
	if s.unsettled.has(p) || !s.folders.StampsMappedWrites(p) {
		if s.isBlind(p) || !s.folders.StampsMappedWrites(p) {
			s.written[p] = true
		} else {
			s.doubted[p] = true // nothing has shown direct I/O, so a difference may as well be damage
		}
		if !s.isBlind(p) { // another descriptor may remain
			s.unsettled.remove(p)
		}
	}
}

// isBlind reports whether the program could be changing a file without a trace.
func (s *scanner) isBlind(p string) bool {
	e := s.get(p)
	if !e.Is(tree.File) || s.databases[p] != nil {
		return false
	}
	u := s.mapped.uses[e.Stamp.Inode]
	return (u&useDirect != 0 && s.unsettled.has(p)) || (u&useMappable != 0 && !s.folders.StampsMappedWrites(p))
}

func (s *scanner) blindFiles() []string {
	return slices.DeleteFunc(slices.Clone(s.mapped.paths), func(p string) bool { return !s.isBlind(p) })
}

func (s *scanner) isConfirmed(p string) bool {
	return s.get(p).Size <= maxConfirmedBytes || !s.folders.StampsMappedWrites(p)
}

func (s *scanner) reread(p string) {
	s.written[p] = true
	s.mark(p, false)
}

// markBlind has the blind files read that confirmBlind will not read, or all of them.
func (s *scanner) markBlind(all bool) {
	blind := s.blindFiles()
	settled := s.unsettled.expire(blind)
	for _, p := range blind {
		if all || !s.isConfirmed(p) || slices.Contains(settled, p) {
			s.reread(p)
		}
	}
}

// markUntraced makes up for lost events.
func (s *scanner) markUntraced() {
	clear(s.appends.files)
	for p, e := range s.index.All() {
		if e.Kind == tree.File && s.databases[p] == nil && (s.unsettled.has(p) || !s.folders.StampsMappedWrites(p)) {
			s.written[p] = true
		}
	}
}

// confirmBlind reads the blind files after the instant of an attempt, and marks those that have changed
// since their read before it.
func (s *scanner) confirmBlind(ctx context.Context) error {
	for _, p := range s.blindFiles() {
		if !s.isConfirmed(p) {
			continue
		}
		before := s.get(p)
		s.written[p] = true
		if err := s.read(ctx, p, before); err != nil {
			s.mark(p, true)
			if !tree.IsGone(err) {
				return err
			}
		} else if !before.Equal(s.get(p)) {
			s.mark(p, false)
		}
	}
	return nil
}
