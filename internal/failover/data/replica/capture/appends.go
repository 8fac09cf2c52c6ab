package capture

import (
	"context"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// A large log never stands still for as long as it takes to read it. So an attempt reads only its new end, and
// the rest is compared after the instant of the version, while the program appends.
//
// Linux does not tell which part of a file was written. Each writer either still has the file open, and then
// /proc shows how, or has closed it, and then inotify says so. That only selects the files: an appender can also
// truncate, or clear O_APPEND for a moment.

// minAppendBytes is the size from which a look at all processes is cheaper than a read.
const minAppendBytes = 8 << 20

type appends struct {
	files       map[string]bool // the large ones that no writer has closed since they were last read whole
	unconfirmed map[string]bool // those whose entries have hashes from before a write
	writers     map[uint64]use  // of all processes, during one attempt; nil until they are needed
}

// begin notes that all hashes of an entry are proven.
func (a *appends) begin(p string, e *tree.Entry) {
	a.forget(p)
	if e.Size >= minAppendBytes {
		a.files[p] = true
	}
}

func (a *appends) forget(p string) {
	delete(a.files, p)
	delete(a.unconfirmed, p)
}

func (s *scanner) endAppends(p string, mask uint32) {
	if mask&(unix.IN_CLOSE_WRITE|unix.IN_CREATE|unix.IN_MOVED_TO) != 0 {
		delete(s.appends.files, p)
	}
}

// seemsAppendedTo reports whether a file has grown, and all who have it open can only append.
func (s *scanner) seemsAppendedTo(p string, found *tree.Entry) bool {
	old := s.get(p)
	extendsOld := old != nil && found.Size >= old.Size && found.Stamp.Inode == old.Stamp.Inode
	if !s.appends.files[p] || s.doubted[p] || !extendsOld {
		return false
	}
	// The event of a write may come after its bytes were read.
	if found.Size == old.Size && !s.appends.unconfirmed[p] {
		return false
	}
	if old.Stamp.Linked || found.Stamp.Linked || !s.folders.StampsMappedWrites(p) {
		return false
	}
	if s.appends.writers == nil {
		s.appends.writers = writersOfLargeFiles(minAppendBytes)
	}
	u := s.appends.writers[found.Stamp.Inode]
	return u != 0 && (u|s.mapped.uses[found.Stamp.Inode])&(useInPlace|useMappable|useDirect) == 0
}

// confirmAppends follows a successful attempt. It returns ErrRestless if a file does not begin with the content
// of its entry.
func (s *scanner) confirmAppends(ctx context.Context) error {
	began := time.Now()
	defer func() { s.rereading += time.Since(began) }()
	var failure error
	for p := range s.appends.unconfirmed {
		confirmed, err := s.beginsWithEntry(ctx, p)
		if err != nil {
			return s.folders.Explain(p, err)
		}
		if confirmed {
			delete(s.appends.unconfirmed, p)
			continue
		}
		delete(s.appends.files, p)
		s.reread(p)
		s.restless = p
		failure = ErrRestless
	}
	return failure
}

func (s *scanner) beginsWithEntry(ctx context.Context, p string) (bool, error) {
	file, err := s.folders.Read(p)
	if tree.IsGone(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer file.Close()
	e := s.get(p).Clone()
	s.damage.useDiskHashes(p, e)
	want := e.Hashes.Sum()
	if err := s.key.Rehash(ctx, e, file, 0, tree.Blocks(e.Size), nil); err != nil {
		return false, err
	}
	return e.Hashes.Sum() == want, nil
}
