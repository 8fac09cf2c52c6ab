package capture

import (
	"io"
	"os"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// maxDoubts limits the blocks that wait for a second look. A sender reports further ones again.
const maxDoubts = 4096

// Cursor follows the versions for one receiver, and may skip some. It belongs to one goroutine.
type Cursor struct {
	source *Source
	ready  wakeup.Signal
	path   string
	file   *os.File // of path, or nil
}

// doubt is a block that did not have the hash of its version.
type doubt struct {
	path  string
	block int64
	hash  uint64
}

// Subscribe returns a Cursor. Its first version is there when it is Ready.
func (s *Source) Subscribe() *Cursor {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &Cursor{source: s, ready: wakeup.New()}
	if s.version.Number > 0 && s.durable {
		c.ready.Wake()
	}
	s.cursors[c] = true
	s.group.SetLocking(true)
	return c
}

// Close ends the subscription.
func (c *Cursor) Close() {
	c.closeFile()
	c.source.mu.Lock()
	defer c.source.mu.Unlock()
	delete(c.source.cursors, c)
	c.source.group.SetLocking(len(c.source.cursors) > 0)
}

// Ready gets a value after each new version.
func (c *Cursor) Ready() <-chan struct{} { return c.ready }

// Next returns the newest version, and its entries.
func (c *Cursor) Next() (Version, *tree.Index) {
	c.closeFile()
	c.source.mu.Lock()
	defer c.source.mu.Unlock()
	return c.source.version, c.source.published.Clone()
}

// Read fills b with block n of an entry. It reports false if that content no longer exists.
func (c *Cursor) Read(p string, e *tree.Entry, n int64, b *tree.Block) bool {
	s := c.source
	hash := e.Hashes.At(n)
	if s.cache.Get(hash, b) || (b.Read(c.open(p), n, e.Size) == nil && s.key.Hash(b) == hash) {
		return true
	}
	s.doubt(doubt{p, n, hash})
	return false
}

func (s *Source) doubt(d doubt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.doubts) < maxDoubts {
		s.doubts = append(s.doubts, d)
	}
}

func (c *Cursor) open(p string) io.ReaderAt {
	if follower, ok := c.source.followers.Load(p); ok {
		return follower.(io.ReaderAt)
	}
	if c.path != p {
		c.closeFile()
		c.path = p
		c.file, _ = c.source.folders.Read(p) // a nil file fails each read, and the next Capture tells why
	}
	return c.file
}

func (c *Cursor) closeFile() {
	_ = c.file.Close()
	c.file = nil
	c.path = ""
}

// resolveDoubts has blocks read again whose change no version shows yet. Each is damage, or a write
// that left no trace and would hold up a standby for ever.
func (s *Source) resolveDoubts() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.doubts {
		if e := s.get(d.path); e == nil || e.Hashes.At(d.block) != d.hash || s.damage.isHeld(d.path, d.block) {
			continue
		}
		if db := s.databases[d.path]; db != nil {
			db.doubted = extend(db.doubted, span{d.block, d.block + 1})
		} else {
			s.doubted[d.path] = true
			s.mark(d.path, false)
		}
	}
	s.doubts = nil
}
