package agentsim

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

const (
	logName = "log.db"
	// A small ring and file make transactions and growth frequent.
	ringBytes = 16 * powercut.BlockSize
	fileBytes = 2 * ringBytes
	fastFlush = 2 * time.Millisecond
)

// card is the storage of a device for one boot. It slows down and refuses the operations on the log and the outbox, and
// remembers the writes that a power cut may tear. All other files are written in no time, so no power cut falls into
// them.
type card struct {
	dir   string
	count func(name string)

	mu      sync.Mutex
	flush   time.Duration
	full    bool
	dead    bool
	writes  []overwritten
	flushed int // number of writes
	// inOutbox has the writes to a file of the outbox that are being flushed.
	inOutbox []overwritten
}

// overwritten is the content of a part of a file before a write.
type overwritten struct {
	name string
	off  int64
	old  []byte
}

func (c *card) set(flush time.Duration, full bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flush = flush
	c.full = full
}

// logOptions is called whenever the agent opens its log.
func (c *card) logOptions(opt boltlog.Options) boltlog.Options {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forgetWrites()
	opt.RingSize = ringBytes
	opt.Preallocate = fileBytes
	return opt.Tapped(c.before)
}

func (c *card) forgetWrites() {
	c.writes = nil
	c.flushed = 0
}

func (c *card) before(op string, off int64, n int) error {
	time.Sleep(c.duration(op))
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.dead:
		return syscall.EIO
	case op == "grow" && c.full:
		c.count("faults: a log could not grow")
		return syscall.ENOSPC
	case op == "write":
		return c.noteWrite(&c.writes, logName, off, n)
	case op == "sync":
		c.flushed = len(c.writes)
	case op == "commit":
		c.forgetWrites()
	}
	return nil
}

func (c *card) beforeInOutbox(op, path string, off int64, n int) error {
	time.Sleep(c.duration(op))
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.dead:
		return syscall.EIO
	case op == "write":
		return c.noteWrite(&c.inOutbox, path[len(c.dir):], off, n)
	}
	c.inOutbox = nil
	return nil
}

func (c *card) flushesOutbox() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.inOutbox) > 0
}

func (c *card) duration(op string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch op {
	case "sync":
		return c.flush
	case "commit":
		return 2 * c.flush
	}
	return 0
}

func (c *card) noteWrite(into *[]overwritten, name string, off int64, n int) error {
	f, err := os.Open(filepath.Join(c.dir, name))
	if err != nil {
		return err
	}
	defer f.Close()
	w := overwritten{name, off, make([]byte, n)}
	if _, err := f.ReadAt(w.old, off); err != nil {
		return err
	}
	*into = append(*into, w)
	return nil
}

// cutPower returns the card for the next boot. That is a copy in dir, because the agent still has to end.
func (c *card) cutPower(dir string) (*card, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dead = true
	next := &card{dir: dir, count: c.count, flush: c.flush, full: c.full, writes: c.writes, flushed: c.flushed, inOutbox: c.inOutbox}
	return next, copyDir(c.dir, dir)
}

// lose leaves some part of the unflushed writes, and treats so many flushed writes of the log alike.
func (c *card) lose(flushed int, mode powercut.Mode, seed uint64) error {
	doubtful := c.writes[max(c.flushed-flushed, 0):]
	inOutbox := c.inOutbox
	c.forgetWrites()
	c.inOutbox = nil
	return errors.Join(c.tear(doubtful, mode, seed), c.tear(inOutbox, mode, seed))
}

// tear leaves some part of the writes to one file.
func (c *card) tear(doubtful []overwritten, mode powercut.Mode, seed uint64) error {
	if len(doubtful) == 0 {
		return nil
	}
	name := filepath.Join(c.dir, doubtful[0].name)
	content, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	const file = powercut.Root + 1
	var inFlight []powercut.Event
	for _, w := range slices.Backward(doubtful) {
		part := content[w.off:][:len(w.old)]
		inFlight = slices.Insert(inFlight, 0, powercut.Event{Kind: powercut.Write, Ino: file, Off: w.off, Data: slices.Clone(part)})
		copy(part, w.old)
	}
	events := append([]powercut.Event{
		{Kind: powercut.Create, Ino: file, Dir: powercut.Root, Name: logName},
		{Kind: powercut.Write, Ino: file, Data: content},
		{Kind: powercut.Sync, Ino: file},
		{Kind: powercut.Sync, Ino: powercut.Root},
	}, inFlight...)
	past := powercut.NewHistory(powercut.Recording{Base: powercut.NewImage(), Events: events}, powercut.Faults{})
	content, err = past.State(len(events), mode, seed).ReadFile(logName)
	if err != nil {
		return err
	}
	return os.WriteFile(name, content, 0o600)
}

func copyDir(from, to string) error {
	err := filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(to, path[len(from):])
		if e.IsDir() {
			return os.Mkdir(target, 0o700)
		}
		content, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(target, content, 0o600))
	})
	if err != nil {
		return fmt.Errorf("copy the card: %w", err)
	}
	return nil
}
