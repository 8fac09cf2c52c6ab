package replica_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// tripwire freezes an ext4 card just before its nth next open(2), so in the middle of the store's work. The store opens
// a file or a directory for nearly each write and flush, and fanotify(7) holds that call back.
type tripwire struct {
	card    *ext4
	events  *os.File
	left    int
	tripped atomic.Bool
}

// watchers starts goroutines outside of any bubble, whose clock would stand still while they wait for the kernel.
var watchers = func() chan<- func() {
	jobs := make(chan func(), 64)
	go func() {
		for job := range jobs {
			go job()
		}
	}()
	return jobs
}()

func newTripwire(c *ext4, n int) (*tripwire, error) {
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_CONTENT|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK, unix.O_RDONLY|unix.O_CLOEXEC|unix.O_LARGEFILE)
	if err != nil {
		return nil, fmt.Errorf("fanotify_init: %w", err)
	}
	t := &tripwire{card: c, events: os.NewFile(uintptr(fd), "fanotify"), left: n}
	if err := unix.FanotifyMark(fd, unix.FAN_MARK_ADD|unix.FAN_MARK_MOUNT, unix.FAN_OPEN_PERM|unix.FAN_ONDIR, int(c.root.Fd()), ""); err != nil {
		t.remove()
		return nil, fmt.Errorf("fanotify_mark: %w", err)
	}
	watchers <- t.watch
	return t, nil
}

// remove lets all calls pass.
func (t *tripwire) remove() { _ = t.events.Close() }

func (t *tripwire) watch() {
	defer t.remove()
	for !t.tripped.Load() {
		var event unix.FanotifyEventMetadata
		if binary.Read(t.events, binary.NativeEndian, &event) != nil {
			return
		}
		if t.left--; t.left == 0 {
			t.tripped.Store(true)
			_ = t.card.freeze() // the power cut repeats it, and checks the error
		}
		err := binary.Write(t.events, binary.NativeEndian, unix.FanotifyResponse{Fd: event.Fd, Response: unix.FAN_ALLOW})
		if _ = unix.Close(int(event.Fd)); err != nil {
			return
		}
	}
}
