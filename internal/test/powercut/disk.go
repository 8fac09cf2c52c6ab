package powercut

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	// FSNamePrefix begins the name of every Disk's file system in /proc/self/mounts. The ID of the
	// serving process follows.
	FSNamePrefix = "edgeraft-powercut-"

	// maxWrite is the largest write request of the kernel. A longer write becomes several events.
	maxWrite = 1 << 20

	// MaxFileSize bounds the memory of a Disk.
	MaxFileSize = 1 << 30
)

// Disk is a mounted file system that records all changes. The kernel caches its pages, so that
// files can be mapped. A process must not use its own Disk, and must not start a child process in a
// directory of it. The Go runtime cannot stop a thread that waits for a page, or for a child that
// enters a directory. The page in turn would wait for the runtime.
type Disk struct {
	dir    string // "" after Unmount
	server *fuse.Server

	mu     sync.Mutex
	image  *Image
	base   *Image
	events []Event
	next   Ino
	fault  func(Event) syscall.Errno

	syncing sync.Mutex // one sync at a time, as on a card
	slow    func() time.Duration
}

// Mount mounts the file system at dir with the content of the page cache after r. The Disk appends
// to the recording. A process finds this state when it starts after the kill of another process.
// For a start after a power cut, r has a State as its Base and no events. The caller must call
// Unmount.
func Mount(dir string, r Recording) (*Disk, error) {
	d := &Disk{base: r.Base.Clone(), image: r.Base.Clone(), events: slices.Clone(r.Events)}
	for _, e := range r.Events {
		d.image.apply(e)
	}
	d.next = Root + 1
	for i := range d.image.inodes {
		d.next = max(d.next, i+1)
	}
	long := 24 * time.Hour // only this process changes the file system
	server, err := fs.Mount(dir, &node{disk: d, ino: Root}, &fs.Options{
		MountOptions: fuse.MountOptions{
			FsName: fmt.Sprint(FSNamePrefix, os.Getpid()), Name: "edgeraft", DirectMount: os.Getuid() == 0, MaxWrite: maxWrite,
			DisableXAttrs: true, DisableReadDirPlus: true,
		},
		EntryTimeout: &long, AttrTimeout: &long,
		RootStableAttr: &fs.StableAttr{Ino: uint64(Root)},
	})
	if err != nil {
		return nil, fmt.Errorf("mount a FUSE file system at %s: %w", dir, err)
	}
	d.dir, d.server = dir, server
	return d, nil
}

// Unmount unmounts the file system. No process may have a file open there.
//
// A process that started meanwhile in a mount namespace of its own has a copy of the mount. The
// unmount is forced, or the file system would live until the end of that process.
func (d *Disk) Unmount() error {
	if d.dir == "" {
		return nil
	}
	if os.Getuid() != 0 {
		return d.server.Unmount()
	}
	if err := syscall.Unmount(d.dir, syscall.MNT_FORCE|syscall.MNT_DETACH); err != nil {
		return fmt.Errorf("unmount %s: %w", d.dir, err)
	}
	d.dir = ""
	d.server.Wait()
	return nil
}

// Mark adds a mark to the recording.
func (d *Disk) Mark(mark int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.events = append(d.events, Event{Kind: Mark, Mark: mark})
}

// Recording returns the recording up to now.
func (d *Disk) Recording() Recording {
	d.mu.Lock()
	defer d.mu.Unlock()
	return Recording{Base: d.base, Events: slices.Clone(d.events)}
}

// Len returns the number of recorded events.
func (d *Disk) Len() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.events)
}

// Fail calls fault before each event. If fault returns an error, the process gets that error
// instead. A failed sync is recorded as SyncFailed. Any other failed event has no effect and is not
// recorded. nil ends the faults.
func (d *Disk) Fail(fault func(Event) syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = fault
}

// Slow sets the duration of each sync. Syncs run one after the other. All other operations continue
// meanwhile. nil removes the delay.
func (d *Disk) Slow(slow func() time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.slow = slow
}

// delay waits for the duration of the next sync.
func (d *Disk) delay() {
	d.mu.Lock()
	slow := d.slow
	d.mu.Unlock()
	if slow == nil {
		return
	}
	d.syncing.Lock()
	defer d.syncing.Unlock()
	<-time.After(slow())
}

// Grows reports whether an event enlarges its file. Only the function given to Fail may call it,
// about its own event.
func (d *Disk) Grows(e Event) bool {
	return e.Kind == Write && e.Off+int64(len(e.Data)) > d.image.Size(e.Ino)
}

// do records and applies an event, unless the fault function returns an error. The caller holds the
// lock.
func (d *Disk) do(e Event) syscall.Errno {
	if d.fault != nil {
		if errno := d.fault(e); errno != 0 {
			if e.Kind == Sync {
				e.Kind = SyncFailed
				d.events = append(d.events, e)
			}
			return errno
		}
	}
	d.events = append(d.events, e)
	d.image.apply(e)
	return 0
}
