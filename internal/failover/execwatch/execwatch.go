// Package execwatch reports the command lines with which certain programs are started. It needs Linux 5.0 and
// CAP_SYS_ADMIN. It delays no program, so it misses one that has ended before the watcher has had the processor.
package execwatch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// The kernel reports a start before it has loaded the program. loadTime allows for a slow card.
const (
	loadTime  = 2 * time.Second
	loadPause = 500 * time.Microsecond
)

// Watcher is a group of fanotify(7).
type Watcher struct{ events *os.File }

// Open returns a Watcher of no program.
func Open() (*Watcher, error) {
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_NOTIF|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK, unix.O_RDONLY|unix.O_CLOEXEC|unix.O_LARGEFILE)
	if err != nil {
		return nil, fmt.Errorf("open fanotify: %w", err)
	}
	return &Watcher{os.NewFile(uintptr(fd), "fanotify")}, nil
}

// Add watches the file that is at path now. Call it again after that file may have been replaced.
func (w *Watcher) Add(path string) error {
	raw, err := w.events.SyscallConn()
	if err != nil {
		return fmt.Errorf("watch %s: %w", path, err)
	}
	closed := raw.Control(func(fd uintptr) {
		err = unix.FanotifyMark(int(fd), unix.FAN_MARK_ADD, unix.FAN_OPEN_EXEC, unix.AT_FDCWD, path)
	})
	if closed != nil {
		err = closed
	}
	if err != nil {
		return fmt.Errorf("watch %s: %w", path, err)
	}
	return nil
}

// Close ends Next.
func (w *Watcher) Close() error { return w.events.Close() }

// Next waits for a start. The caller must call it again at once, because the next process does not wait.
func (w *Watcher) Next() (Process, error) {
	for {
		var event unix.FanotifyEventMetadata
		if err := binary.Read(w.events, binary.NativeEndian, &event); err != nil {
			return Process{}, fmt.Errorf("read from fanotify: %w", err)
		}
		if event.Fd < 0 { // the kernel's queue has overflowed
			continue
		}
		if p, seen := awaitProgram(int(event.Pid), os.NewFile(uintptr(event.Fd), "program")); seen {
			return p, nil
		}
	}
}

// awaitProgram closes the file. It gives up on a process that ends, or fails to load the program.
func awaitProgram(pid int, file *os.File) (p Process, seen bool) {
	defer file.Close()
	program, err := file.Stat()
	if err != nil {
		return Process{}, false
	}
	for deadline := time.Now().Add(loadTime); time.Now().Before(deadline); time.Sleep(loadPause) {
		if p, err = describe(pid, program); !errors.Is(err, errOtherProgram) {
			return p, err == nil
		}
	}
	return Process{}, false
}
