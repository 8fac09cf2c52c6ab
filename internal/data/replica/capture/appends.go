package capture

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// Linux does not tell which part of a file was written. But each writer either still has the file open, and
// then /proc shows how, or has closed it, and then inotify says so. So a file has only grown if nobody has
// closed it, and all who have it open can only append.

const (
	// minAppendBytes is the size from which a look at all processes is cheaper than a read.
	minAppendBytes = 8 << 20
	// overlapBlocks at the old end are compared, because an appender may truncate, too.
	overlapBlocks = 16
)

// appends has the large files that no writer has closed since they were last read as a whole.
type appends struct {
	files   map[string]bool // true if a part of the file was skipped since
	writers map[uint64]use  // of all processes, during one attempt; nil until they are needed
}

func (a *appends) begin(p string, e *tree.Entry, skipped bool) {
	delete(a.files, p)
	if e.Size >= minAppendBytes {
		a.files[p] = skipped
	}
}

// endAppends has a file read as a whole after its close: that writer may have been hidden in /proc.
func (s *scanner) endAppends(p string, mask uint32) {
	if mask&unix.IN_CLOSE_WRITE != 0 && s.appends.files[p] {
		s.reread(p)
	}
	if mask&(unix.IN_CLOSE_WRITE|unix.IN_CREATE|unix.IN_MOVED_TO) != 0 {
		delete(s.appends.files, p)
	}
}

// wasAppendedTo reports whether a file still begins with the content of its entry.
func (s *scanner) wasAppendedTo(p string, file *os.File, found *tree.Entry) bool {
	old := s.get(p)
	_, watched := s.appends.files[p]
	if !watched || old == nil || s.doubted[p] || found.Size <= old.Size || found.Stamp.Inode != old.Stamp.Inode {
		return false
	}
	if old.Stamp.Linked || found.Stamp.Linked || !s.folders.StampsMappedWrites(p) {
		return false
	}
	if s.appends.writers == nil {
		s.appends.writers = writersOfLargeFiles(minAppendBytes)
	}
	u := s.appends.writers[found.Stamp.Inode]
	if u == 0 || (u|s.mapped.uses[found.Stamp.Inode])&(useInPlace|useMappable|useDirect) != 0 {
		return false
	}
	var block tree.Block
	for n := tree.Blocks(old.Size) - overlapBlocks; n < tree.Blocks(old.Size); n++ {
		if block.Read(file, n, old.Size) != nil || s.key.Hash(&block) != old.Hashes.At(n) {
			return false
		}
	}
	return true
}
