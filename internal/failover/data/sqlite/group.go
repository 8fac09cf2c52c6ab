package sqlite

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// Group has the Followers of one program. They share an inotify instance, which the first one opens. The zero
// value is ready for use, and takes no locks.
type Group struct {
	locking atomic.Bool

	mu      sync.Mutex
	inotify *os.File
	fd      int // of inotify, whose Fd method would take it out of the runtime's poller
	watches map[int]*watch
	done    chan struct{}
	buffer  [4096]byte
}

// watch has the events of one Follower. Group.mu guards it.
type watch struct {
	db, wal int // watch descriptors
	writes  writes
	changed wakeup.Signal
}

// SetLocking says whether the Followers may share SQLite's read locks. Without them a Follower cannot hinder
// the program, but a quick checkpoint may end it with ErrMissed.
func (g *Group) SetLocking(locking bool) {
	g.locking.Store(locking)
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, w := range g.watches {
		w.changed.Wake()
	}
}

// Close releases the inotify instance. All Followers must be closed.
func (g *Group) Close() {
	g.mu.Lock()
	inotify := g.inotify
	g.mu.Unlock()
	if inotify != nil {
		_ = inotify.Close() // it was only read
		<-g.done
	}
}

func (g *Group) open() error {
	if g.inotify != nil {
		return nil
	}
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return fmt.Errorf("open inotify: %w", err)
	}
	g.fd = fd
	g.inotify = os.NewFile(uintptr(fd), "inotify")
	g.watches = map[int]*watch{}
	g.done = make(chan struct{})
	go g.run()
	return nil
}

// run wakes the Followers until Close.
func (g *Group) run() {
	defer close(g.done)
	conn, err := g.inotify.SyscallConn()
	if err != nil {
		return // it is closed already
	}
	gotEvents := func(uintptr) bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.drain()
	}
	for conn.Read(gotEvents) == nil {
		time.Sleep(lookSoon) // meanwhile Linux merges the events of a busy program
	}
}

func (g *Group) add(db, wal *os.File) (*watch, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.open(); err != nil {
		return nil, err
	}
	w := &watch{changed: wakeup.New()}
	var err error
	if w.db, err = g.addFile(db, w); err != nil {
		return nil, err
	}
	if w.wal, err = g.addFile(wal, w); err != nil {
		g.removeFile(w.db)
		return nil, err
	}
	return w, nil
}

// addFile watches the open file itself, so a write through any of its names counts.
func (g *Group) addFile(file *os.File, w *watch) (int, error) {
	descriptor, err := unix.InotifyAddWatch(g.fd, fmt.Sprint("/proc/self/fd/", file.Fd()), unix.IN_MODIFY|unix.IN_CLOSE_WRITE)
	if err != nil {
		return 0, fmt.Errorf("watch %s: %w", file.Name(), err)
	}
	if g.watches[descriptor] != nil {
		return 0, fmt.Errorf("%s is followed under another name", file.Name())
	}
	g.watches[descriptor] = w
	return descriptor, nil
}

func (g *Group) remove(w *watch) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.removeFile(w.db)
	g.removeFile(w.wal)
}

func (g *Group) removeFile(descriptor int) {
	_, _ = unix.InotifyRmWatch(g.fd, uint32(descriptor)) // it ends by itself with its file
	delete(g.watches, descriptor)
}

// writesOf counts each write that has returned so far.
func (g *Group) writesOf(w *watch) writes {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.drain()
	return w.writes
}

// drain reports whether there were events. The caller holds mu.
func (g *Group) drain() (found bool) {
	for {
		n, err := unix.Read(g.fd, g.buffer[:])
		if errors.Is(err, unix.EAGAIN) {
			return found
		}
		if err != nil {
			g.loseEvents()
			return found
		}
		found = true
		// The events of a watched file have no name, so all have the same size.
		for event := g.buffer[:n]; len(event) >= unix.SizeofInotifyEvent; event = event[unix.SizeofInotifyEvent:] {
			g.note(int(int32(binary.NativeEndian.Uint32(event))), binary.NativeEndian.Uint32(event[4:]))
		}
		if n < len(g.buffer) {
			return found // the queue was empty, and a busy program must not keep this loop going
		}
	}
}

func (g *Group) note(descriptor int, mask uint32) {
	if mask&unix.IN_Q_OVERFLOW != 0 {
		g.loseEvents()
		return
	}
	w := g.watches[descriptor]
	if w == nil {
		return
	}
	switch {
	case descriptor == w.wal && mask&unix.IN_MODIFY != 0:
		w.writes.walWritten()
	case descriptor == w.wal && mask&unix.IN_CLOSE_WRITE != 0:
		w.writes.walClosed()
	case mask&unix.IN_MODIFY != 0:
		w.writes.databaseWritten()
	case mask&unix.IN_CLOSE_WRITE != 0:
		w.writes.databaseClosed()
	}
	w.changed.Wake()
}

func (g *Group) loseEvents() {
	for _, w := range g.watches {
		w.writes.untraced = true
	}
}
