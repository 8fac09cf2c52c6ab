// Package places finds out where a service keeps its data, and decides which of it can follow.
//
// An Observer follows the traces of units and containers through /proc and the disk, and returns plain
// values. Decide is a pure function of these. `service add` shows its result and implements --data auto
// with it, and the holder's supervisor warns of data that stays behind.
package places

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/mounts"
)

// Part is a unit or a container with the places that it uses.
type Part struct {
	Name      string
	Container bool
	Running   bool
	Places    []Place
	// Aliases has the paths with a symbolic link that the look at a unit has met, each with its folder.
	Aliases map[string]string
	// Hardware has the device files that the part uses. Only a thorough look finds them.
	Hardware []string
}

// Clue is a set of reasons to think that a place has data.
type Clue uint

// The clues, from the strongest to the weakest.
const (
	Mounted  Clue = 1 << iota // a container has it as a volume or bind mount
	Open                      // a process has a file there open for writing, or mapped shared
	State                     // StateDirectory=
	Owned                     // it belongs to a user that exists for this program
	Writable                  // ReadWritePaths=
	Named                     // by the command line or the configuration
	Works                     // the working directory, the folder of the program, or one beside them
	Packaged                  // the program's package has installed it
	Alike                     // it has the program's name
)

// Kind is what a device has at a path.
type Kind int

// The kinds.
const (
	Missing Kind = iota // also for a remote path, which is not looked at
	Folder
	File
	Special // a socket, a pipe or a device
	Layer   // a file in a container, outside of its volumes
)

// Place is a file or folder that a part uses.
type Place struct {
	// Path has no symbolic links. It is "" for a volume without a folder on this device, and for a Layer.
	Path   string
	Target string // the path in the container
	Clues  Clue
	Kind   Kind
	Mount  mounts.Mount // that has it
	Content

	ReadOnly  bool
	Anonymous bool
	// Device is true for a folder of the system, of Docker or of edgeraft.
	Device bool
	// Common is true for a folder in which people keep all kinds of things, such as /srv or their home.
	Common bool
	// Foreign is true for a folder in which the users of a unit can write nothing.
	Foreign bool
	// Personal is true for a folder in a home, unless it belongs to a user that exists for the program.
	Personal bool
	// Code is true for the sources of the program. Its folders with data are places of their own.
	Code bool
	// Executable is the program's machine code, if that lies in the folder.
	Executable string
	// Inner is the point of another file system within the folder.
	Inner string
	// Service is the name of another service that copies the folder, or a part of it.
	Service string
	// Rival is the name of a process outside of the service that writes there.
	Rival string
	// Lure is a symbolic link that leads here, and belongs neither to root nor to the owner of the place.
	Lure string
}

// Content sums up the lasting files of a place that do not follow yet. Of a large folder it is a sample.
type Content struct {
	Files      int
	Bytes      int64
	MediaBytes int64
	// Newest is the file that the part may have changed last, and Changed that time.
	Newest  string
	Changed time.Time
}
