package capture

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// Beyond maxHeldBlocks or maxHeldFiles, each Capture fails with ErrTooDamaged.
	maxHeldBlocks = 1 << 16
	maxHeldFiles  = 1024
	// maxSuspects limits the list of suspects. Further ones are not named.
	maxSuspects = 64
)

// ErrTooDamaged means that there is more damage than a Source can hold. It lasts until AcceptDamage.
var ErrTooDamaged = errors.New("too much of the data has changed without a write; the disk is damaged")

// damage keeps content that changed without a write out of the versions. They have the good hash of each
// damaged block, so a standby keeps its good content, and one that lacks the block confirms no version.
type damage struct {
	baseline *tree.Index // until the first version
	certain  bool
	holds    map[fileID]*hold
	byPath   map[string]*hold
	blocks   int // in all holds
	exceeded bool

	mu       sync.Mutex // guards the rest
	damaged  []string
	suspects []string
	accepted bool
}

// fileID outlasts a rename. The time of birth tells a file from a later one with the same inode.
type fileID struct {
	major, minor uint32
	inode        uint64
	born         unix.StatxTimestamp
}

// hold has the damaged blocks of one file.
type hold struct {
	blocks map[int64]heldBlock
}

type heldBlock struct {
	good, bad uint64
	end       int64 // of the good content within the file
}

// Expect names the content that the files should have. It is called before the first Capture. The entries
// have the stored Meta and Hashes, and the Stamp from just before the start of the program. certain is
// false if a stamp may lag behind a write, as after a power cut. All files are then read before the first
// version, and a difference only makes a suspect. The Source takes the baseline over.
func (s *Source) Expect(baseline *tree.Index, certain bool) {
	s.damage.baseline = baseline
	s.damage.certain = certain
}

// Damaged returns the sorted paths of the files whose damage is held.
func (s *Source) Damaged() []string {
	s.damage.mu.Lock()
	defer s.damage.mu.Unlock()
	return slices.Clone(s.damage.damaged)
}

// Suspects returns the files whose new content may be damage, in the order of discovery. The list only
// grows, and has a path before a version has that content.
func (s *Source) Suspects() []string {
	s.damage.mu.Lock()
	defer s.damage.mu.Unlock()
	return slices.Clone(s.damage.suspects)
}

// AcceptDamage makes the next Capture take the content as it is on the disk.
func (s *Source) AcceptDamage() {
	s.damage.mu.Lock()
	defer s.damage.mu.Unlock()
	s.damage.accepted = true
}

func (d *damage) suspect(p string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.suspects) < maxSuspects && !slices.Contains(d.suspects, p) {
		d.suspects = append(d.suspects, p)
	}
}

func identify(file *os.File) fileID {
	var stx unix.Statx_t
	if unix.Statx(int(file.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_INO|unix.STATX_BTIME, &stx) == nil {
		return fileID{stx.Dev_major, stx.Dev_minor, stx.Ino, stx.Btime}
	}
	var st unix.Stat_t
	_ = unix.Fstat(int(file.Fd()), &st) // it does not fail for an open file
	device := uint64(st.Dev)            // it has 32 bits on MIPS
	return fileID{major: unix.Major(device), minor: unix.Minor(device), inode: st.Ino}
}

// attach notes which file is at a path now.
func (d *damage) attach(p string, id fileID) {
	delete(d.byPath, p)
	if h := d.holds[id]; h != nil {
		d.byPath[p] = h
	}
}

func (d *damage) isHeld(p string, n int64) bool {
	h := d.byPath[p]
	if h == nil {
		return false
	}
	_, held := h.blocks[n]
	return held
}

// add holds block n, which should have the hash that it has in good.
func (d *damage) add(p string, id fileID, good *tree.Entry, n int64, bad uint64) {
	if d.holds[id] == nil && len(d.holds) < maxHeldFiles {
		d.holds[id] = &hold{blocks: map[int64]heldBlock{}}
	}
	d.attach(p, id)
	if !d.isHeld(p, n) {
		if d.holds[id] == nil || d.blocks >= maxHeldBlocks {
			d.exceeded = true
			return
		}
		d.blocks++
	}
	d.holds[id].blocks[n] = heldBlock{good: good.Hashes.At(n), bad: bad, end: min(good.Size, (n+1)*tree.BlockSize)}
}

// useDiskHashes gives the held blocks of e the hashes that they have on the disk.
func (d *damage) useDiskHashes(p string, e *tree.Entry) {
	if h := d.byPath[p]; h != nil {
		for n, b := range h.blocks {
			if n < tree.Blocks(e.Size) {
				e.Hashes.Set(n, b.bad)
			}
		}
	}
}

// useGoodHashes gives the blocks of e that are still damaged their good hashes, and releases the others.
func (d *damage) useGoodHashes(p string, e *tree.Entry) {
	h := d.byPath[p]
	if h == nil {
		return
	}
	for n, b := range h.blocks {
		found := e.Hashes.At(n)
		if found == b.bad && e.Size >= b.end {
			e.Hashes.Set(n, b.good)
			continue
		}
		if found != b.good && n < tree.Blocks(e.Size) {
			d.suspect(p) // the write may have covered only a part of the block
		}
		delete(h.blocks, n)
		d.blocks--
	}
}

// expected returns the entry whose content a file must have unless it was written, or nil. Its stamp
// may differ: many programs begin with chown -R. first says that it is from the baseline, or
// has the same hashes and stamp as there.
func (s *scanner) expected(p string, found *tree.Entry) (good *tree.Entry, first bool) {
	good = s.get(p)
	if found != nil && s.traces.moved[found.Stamp.Inode] != nil && (good == nil || good.Stamp.Inode != found.Stamp.Inode) {
		good = s.traces.moved[found.Stamp.Inode]
	}
	if good == nil && s.damage.baseline != nil {
		good = s.damage.baseline.Get(p)
		first = true
	}
	if s.written[p] || !good.Is(tree.File) || !found.Is(tree.File) || !s.isProven(p, good) {
		return nil, false
	}
	if good.Stamp.Inode != found.Stamp.Inode || good.Size != found.Size || (good.ModTime != found.ModTime && !s.touched(p, good)) {
		return nil, false
	}
	return good, first || (good.Unread && good.Stamp == found.Stamp)
}

// isProven reports whether a read has shown that the file had the hashes of its entry. SQLite changes its index
// through a mapping at any time, so no read of that holds.
func (s *scanner) isProven(p string, e *tree.Entry) bool {
	return e.Stamp.Changed != followedStamp && !s.appends.unconfirmed[p] && !strings.HasSuffix(p, sqlite.IndexSuffix)
}

// examine finds the damage in e, which was read from a file that showed no trace of a write before.
func (s *scanner) examine(p string, id fileID, good, e *tree.Entry, first bool) {
	if good.Hashes.Sum() == e.Hashes.Sum() {
		return
	}
	s.drainEvents()
	if now, err := s.folders.Stat(p); err != nil || !unchanged(e, now) || s.written[p] {
		return
	}
	// Without events, a new stamp may stand for a write after which the date was put back.
	unexplained := (good.Stamp != e.Stamp && first) || good.ModTime != e.ModTime
	if good.Stamp != e.Stamp || s.traces.events[p]&unix.IN_CLOSE_WRITE != 0 {
		unexplained = unexplained || !s.tracesTell(p, good, e)
	}
	doubtful := unexplained || (first && !s.damage.certain) || s.mayHideWrites(p, e, first)
	for n := range e.Hashes.Differing(&good.Hashes, tree.Blocks(e.Size)) {
		if !doubtful || s.damage.isHeld(p, n) {
			s.damage.add(p, id, good, n, e.Hashes.At(n))
		} else {
			s.damage.suspect(p)
		}
	}
}

// acceptDamage carries out AcceptDamage.
func (s *scanner) acceptDamage() {
	d := &s.damage
	d.mu.Lock()
	accepted := d.accepted
	d.accepted = false
	d.mu.Unlock()
	if !accepted {
		return
	}
	for p := range d.byPath {
		if old := s.get(p); old.Is(tree.File) {
			e := old.Clone()
			d.useDiskHashes(p, e)
			s.stage(p, e)
		}
	}
	clear(d.holds)
	clear(d.byPath)
	d.blocks = 0
	d.exceeded = false
	d.baseline = nil
}

// settleDamage updates the result of Damaged. complete says that all changes were read, so that a file
// without a path is gone, and not in the middle of a rename.
func (s *scanner) settleDamage(complete bool) {
	d := &s.damage
	maps.DeleteFunc(d.byPath, func(p string, h *hold) bool { return len(h.blocks) == 0 || !s.get(p).Is(tree.File) })
	if complete {
		d.baseline = nil
		s.traces = traces{}
		named := map[*hold]bool{}
		for _, h := range d.byPath {
			named[h] = true
		}
		for id, h := range d.holds {
			if !named[h] {
				d.blocks -= len(h.blocks)
				delete(d.holds, id)
			}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.damaged = slices.Sorted(maps.Keys(d.byPath))
}
