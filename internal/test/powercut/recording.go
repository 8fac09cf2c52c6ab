package powercut

import "slices"

// Kind is the kind of an Event.
type Kind uint8

// The kinds of event.
const (
	// Mark has no effect. A test adds it with its own number in Event.Mark.
	Mark Kind = iota
	// Create makes the empty file Event.Ino with the name Event.Name in the directory Event.Dir.
	// Mkdir makes a directory in the same way.
	Create
	Mkdir
	// Rename changes the name of Event.Ino in the directory Event.Dir from Event.Name to Event.To.
	// It replaces an existing file.
	Rename
	// Remove deletes Event.Name in Event.Dir.
	Remove
	// Write writes Event.Data at Event.Off. Truncate sets the size to Event.Off.
	Write
	Truncate
	// Sync makes the data and the size of the file Event.Ino durable, or the names in the directory
	// Event.Ino.
	Sync
	// SyncFailed is a sync that returned an error. The data in flight may be partly written, and a
	// later successful sync does not cover it (Rebello, ATC'20).
	SyncFailed
)

var kindNames = [...]string{"mark", "create", "mkdir", "rename", "remove", "write", "truncate", "sync", "failed sync"}

func (k Kind) String() string { return kindNames[k] }

// Event is one change of a Disk. The kinds describe its fields.
type Event struct {
	Kind     Kind
	Ino, Dir Ino
	Name, To string
	Off      int64
	Data     []byte
	Mark     int
}

// Recording has the changes of a file system since Base. All of Base is durable.
type Recording struct {
	Base   *Image
	Events []Event
}

// Cut returns the first n events as a recording. It is the state after a kill at that position. A
// Disk can continue from it.
func (r Recording) Cut(n int) Recording {
	return Recording{Base: r.Base, Events: slices.Clip(r.Events[:n])}
}

// apply applies an event to the page cache, which is the running system's view of the file system.
func (im *Image) apply(e Event) {
	switch e.Kind {
	case Create, Mkdir, Rename, Remove:
		im.applyInode(e)
		im.applyName(e)
	case Write, Truncate:
		im.applyData(e)
	}
}

// applyInode creates the inode for a new name.
func (im *Image) applyInode(e Event) {
	switch e.Kind {
	case Create:
		im.own(e.Ino)
	case Mkdir:
		if n := im.own(e.Ino); n.names == nil {
			n.names = map[string]Ino{}
		}
	}
}

// applyName changes the names in a directory. If the old name of a rename or removal is missing,
// the rest of the event is still applied.
func (im *Image) applyName(e Event) {
	names := im.own(e.Dir).names
	switch e.Kind {
	case Create, Mkdir:
		names[e.Name] = e.Ino
	case Rename:
		delete(names, e.Name)
		names[e.To] = e.Ino
	case Remove:
		delete(names, e.Name)
	}
}

func (im *Image) applyData(e Event) {
	if e.Kind == Write {
		im.own(e.Ino).write(e.Data, e.Off)
	} else {
		im.own(e.Ino).resize(e.Off)
	}
}
