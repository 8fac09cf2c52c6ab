package capture

import "golang.org/x/sys/unix"

// maxOpensDirs limits the watches that opens takes from the few thousand that a user may have.
const maxOpensDirs = 256

// opens tells whether anybody has opened a file in the folders. Only then can the program have a new way to write
// without an event. It has an inotify instance of its own, because a program that opens many files must not
// overflow the queue of the watcher.
type opens struct {
	watcher *watcher // nil: it does not watch
	pending bool     // the last call has found an event
}

// lately reports whether a file may have been opened since the call before the last one. An event comes a moment
// before /proc shows its file, so it counts twice. dirs returns the directories to watch, or nil.
func (o *opens) lately(dirs func() []string) bool {
	if o.watcher == nil {
		o.watcher = watchOpens(dirs())
		o.pending = true
		return true
	}
	opened := false
	complete := o.watcher.drain(func(_ string, mask uint32) { opened = opened || mask&unix.IN_ISDIR == 0 })
	pending := o.pending
	o.pending = opened || !complete
	return pending || o.pending
}

// watchOpens returns nil unless it can watch all directories.
func watchOpens(dirs []string) *watcher {
	w := newWatcher()
	w.mask = unix.IN_OPEN
	if len(dirs) == 0 || w.open() != nil {
		return nil
	}
	for _, dir := range dirs {
		if w.add(dir, dir) != nil {
			w.close()
			return nil
		}
	}
	return w
}

// close is called after each change, which may be one of the directories.
func (o *opens) close() {
	if o.watcher != nil {
		o.watcher.close()
		o.watcher = nil
	}
}
