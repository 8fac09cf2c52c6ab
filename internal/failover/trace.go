package failover

import "time"

// Trace is what systemd or Docker knows about the places where a unit or container keeps data. Package
// places follows it on the disk.
type Trace struct {
	Part      string // its name for people
	Processes []int

	// Of a unit.
	Unit     string
	File     string // that defines it
	User     string
	Groups   []string // Group= and SupplementaryGroups=
	WorkDir  string
	State    []string // the folders of StateDirectory=
	Writable []string // ReadWritePaths=
	Program  string   // the file that ExecStart= runs
	Words    []string // of its commands and variables, and the paths of EnvironmentFile=
	Started  time.Time

	// Of a container.
	DockerRoot string
	Volumes    []Volume
	// Added has what the containers made without edgeraft have added to their image.
	Added []AddedPath
}

// AddedPath is a file or folder in a container.
type AddedPath struct {
	Path string
	// HasContent reports whether it is a file that is not empty. Each call is a question to dockerd.
	HasContent func() bool
}

// Volume is a volume or a bind mount of a container.
type Volume struct {
	// Source is the path on the device. It is "" for a volume that Docker mounts from elsewhere, and for
	// an anonymous one that does not exist yet.
	Source    string
	Target    string
	ReadOnly  bool
	Anonymous bool // it has another name on each device
}
