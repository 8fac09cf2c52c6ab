package capture

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	// scrubBytes is the size of one read.
	scrubBytes = 256 << 10
	// scrubBurst is the work after which a scrub rests.
	scrubBurst = 10 * time.Millisecond
	// verifyShare leaves the program half of the card's time.
	verifyShare = 2
	// maxFolioBytes is the largest unit in which the page cache drops a file's content.
	maxFolioBytes = 2 << 20
)

type scrubber struct {
	*Source
	buffer []byte // aligned, as direct I/O demands
	rested time.Time
	share  time.Duration // it works for one part in so many of the time
}

// Scrub slowly reads all files of the last version from the disk. A later Capture judges the blocks that
// differ. Any goroutine may call it.
func (s *Source) Scrub(ctx context.Context) { s.scrub(ctx, timeShare) }

// Verify is a quick Scrub, if the first version has files that were not read for it.
func (s *Source) Verify(ctx context.Context) {
	if s.skipped.Load() {
		s.scrub(ctx, verifyShare)
	}
}

func (s *Source) scrub(ctx context.Context, share time.Duration) {
	buffer, err := unix.Mmap(-1, 0, scrubBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err == nil {
		defer unix.Munmap(buffer)
	} else {
		buffer = make([]byte, scrubBytes)
	}
	r := scrubber{Source: s, buffer: buffer, rested: time.Now(), share: share}
	for p, e := range s.Index().All() {
		if !r.rest(ctx) {
			return
		}
		if e.Size > 0 {
			r.scrubFile(ctx, p)
		}
	}
}

func (s *Source) publishedEntry(p string) *tree.Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.published.Get(p)
}

// rest keeps the work within its share of the time. It reports whether the scrub goes on.
func (r *scrubber) rest(ctx context.Context) bool {
	if worked := time.Since(r.rested); worked >= scrubBurst {
		clock.Sleep(ctx, (r.share-1)*worked)
		r.rested = time.Now()
	}
	return ctx.Err() == nil
}

func (r *scrubber) scrubFile(ctx context.Context, p string) {
	file, err := r.folders.Read(p)
	if err != nil {
		return // Capture deals with a file that has gone
	}
	defer file.Close()
	_, _ = unix.FcntlInt(file.Fd(), unix.F_SETFL, unix.O_DIRECT|unix.O_NOATIME) // without it, the page cache answers
	for at := int64(0); r.rest(ctx); at += scrubBytes {
		e := r.publishedEntry(p)
		if e == nil {
			return
		}
		if at = e.SkipHole(file, at/tree.BlockSize) * tree.BlockSize; at >= e.Size {
			return
		}
		part := r.buffer[:min(scrubBytes, tree.Blocks(e.Size-at)*tree.BlockSize)]
		got := readDirect(file, part, at)
		clear(part[min(int64(got), e.Size-at):])
		r.compare(p, e, file, part, at)
	}
}

// readDirect returns the number of bytes that it could read.
func readDirect(file *os.File, b []byte, at int64) int {
	got, err := unix.Pread(int(file.Fd()), b, at)
	if err == nil {
		return got
	}
	if errors.Is(err, unix.EINVAL) {
		_, _ = unix.FcntlInt(file.Fd(), unix.F_SETFL, 0) // the device wants another alignment
		if got, err = file.ReadAt(b, at); err == nil || errors.Is(err, io.EOF) {
			return got
		}
	}
	return 0
}

func (r *scrubber) compare(p string, e *tree.Entry, file *os.File, part []byte, at int64) {
	dropped := false
	for i := 0; i < len(part); i += tree.BlockSize {
		n := (at + int64(i)) / tree.BlockSize
		if r.key.Hash((*tree.Block)(part[i:])) == e.Hashes.At(n) {
			continue
		}
		if !dropped { // or the second look would find the good content in the page cache
			_ = unix.Fadvise(int(file.Fd()), at-at%maxFolioBytes, maxFolioBytes, unix.FADV_DONTNEED)
			dropped = true
		}
		r.doubt(doubt{p, n, e.Hashes.At(n)})
	}
}
