package capture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	nameEvents = unix.IN_CREATE | unix.IN_DELETE | unix.IN_MOVE
	// IN_CLOSE_WRITE is the only trace of a file that was mapped, written and closed.
	changeEvents = nameEvents | unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_CLOSE_WRITE
	watchFlags   = unix.IN_ONLYDIR | unix.IN_DONT_FOLLOW | unix.IN_EXCL_UNLINK
)

// watcher reads inotify without a goroutine, so that "no event so far" is an exact statement.
type watcher struct {
	fd      int
	mask    uint32
	paths   map[int]string
	watches map[string]int
	buffer  [16 << 10]byte
}

func newWatcher() *watcher {
	return &watcher{fd: -1, mask: changeEvents, paths: map[int]string{}, watches: map[string]int{}}
}

// open gets an inotify instance, unless the watcher has one.
func (w *watcher) open() error {
	if w.fd >= 0 {
		return nil
	}
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		return fmt.Errorf("watch the data: %w; raise the sysctl fs.inotify.max_user_instances", err)
	}
	w.fd = fd
	return nil
}

func (w *watcher) close() {
	if w.fd >= 0 {
		_ = unix.Close(w.fd)
	}
}

// Probe returns an error unless a new Source could watch this many directories. It does not see the watches
// that other programs of the same user have taken.
func Probe(directories int) error {
	w := newWatcher()
	if err := w.open(); err != nil {
		return err
	}
	w.close()
	// The second limit is that of the user namespace. Both apply.
	for _, name := range []string{"fs.inotify.max_user_watches", "user.max_inotify_watches"} {
		text, _ := os.ReadFile("/proc/sys/" + strings.ReplaceAll(name, ".", "/"))
		if limit, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && directories > limit {
			return fmt.Errorf("the data has %d directories, and only %d can be watched; raise the sysctl %s", directories, limit, name)
		}
	}
	return nil
}

func (w *watcher) add(p, abs string) error {
	watch, err := unix.InotifyAddWatch(w.fd, abs, w.mask|watchFlags)
	switch {
	case tree.IsGone(err):
		return nil // its parent has an event
	case errors.Is(err, unix.ENOSPC):
		return errors.New("the data has too many directories to watch; raise the sysctl fs.inotify.max_user_watches")
	case err != nil:
		return fmt.Errorf("watch %s: %w", abs, err)
	}
	if w.watches[p] != watch {
		w.remove(p)
	}
	w.paths[watch] = p
	w.watches[p] = watch
	return nil
}

func (w *watcher) remove(p string) {
	// A renamed directory keeps its watch under the new path.
	if watch, ok := w.watches[p]; ok && w.paths[watch] == p {
		_, _ = unix.InotifyRmWatch(w.fd, uint32(watch)) // it ends by itself with its directory
		delete(w.paths, watch)
	}
	delete(w.watches, p)
}

// drain visits all events so far. It reports false if some are missing.
func (w *watcher) drain(visit func(p string, mask uint32)) (complete bool) {
	complete = true
	for {
		n, err := unix.Read(w.fd, w.buffer[:])
		if err != nil {
			return complete && errors.Is(err, unix.EAGAIN)
		}
		for rest := w.buffer[:n]; len(rest) > 0; {
			p, known := w.paths[int(int32(binary.NativeEndian.Uint32(rest)))]
			mask := binary.NativeEndian.Uint32(rest[4:])
			end := unix.SizeofInotifyEvent + binary.NativeEndian.Uint32(rest[12:])
			if name := bytes.TrimRight(rest[unix.SizeofInotifyEvent:end], "\x00"); len(name) > 0 {
				p += "/" + string(name)
			}
			rest = rest[end:]
			if mask&unix.IN_Q_OVERFLOW != 0 {
				complete = false
			} else if known {
				visit(p, mask)
			}
		}
		if n < len(w.buffer)/2 {
			return complete // the queue was empty, and a busy program must not keep this loop going
		}
	}
}
