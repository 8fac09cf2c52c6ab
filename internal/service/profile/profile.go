// Package profile has the value that describes a service on one device, and the pure functions that
// compare two such values. Packages systemd and compose fill it from what they observe.
package profile

import "slices"

// Profile describes a service on one device.
type Profile struct {
	Parts []Part `json:"parts"`
}

// Kind tells who runs a Part.
type Kind string

// The kinds of parts.
const (
	Unit      Kind = "unit"
	Container Kind = "container"
)

// Part is a unit, or a service in the sense of Compose. The fields without a JSON name stay on their device.
type Part struct {
	Kind Kind   `json:"kind"`
	Name string `json:"name"`
	// Program is the name of the package or image, and Version its version. Either may be unknown.
	Program  string    `json:"program,omitempty"`
	Version  string    `json:"version,omitempty"`
	User     string    `json:"user,omitempty"`
	Mounts   []Mount   `json:"mounts,omitempty"`
	Settings []Setting `json:"settings,omitempty"`

	Running bool     `json:"-"`
	Devices []string `json:"-"` // below /dev
}

// Label names a part for people.
func (p Part) Label() string {
	if p.Kind == Container {
		return "the container " + p.Name
	}
	return p.Name
}

// Mount is a file or folder of the device that a container sees.
type Mount struct {
	Target string `json:"target"` // in the container
	// Source is the path on the device. It is "" for a volume that Docker mounts from elsewhere, and for
	// an anonymous volume that does not exist yet.
	Source   string  `json:"source,omitempty"`
	Volume   string  `json:"volume,omitempty"` // the name in Docker; "" for a bind mount
	ReadOnly bool    `json:"read_only,omitempty"`
	Content  Content `json:"content,omitempty"`
}

// Content is what a device has at a path.
type Content string

// The kinds of Content.
const (
	Nothing     Content = ""
	File        Content = "file"
	Folder      Content = "folder"
	EmptyFolder Content = "empty folder"
	Special     Content = "special file" // a socket, a pipe or a device
)

// Setting is one piece of configuration.
type Setting struct {
	// Name is the path of a file, or words such as "the variable TZ".
	Name string `json:"name"`
	// Sum is the hash of the content. It leaves its device only after Keyed.
	Sum string `json:"sum"`
	// Needed is true for a file that the command of the part names.
	Needed bool `json:"needed,omitempty"`
}

// Running reports whether any part has processes.
func (p Profile) Running() bool {
	return slices.ContainsFunc(p.Parts, func(part Part) bool { return part.Running })
}

func (p Profile) part(like Part) (Part, bool) {
	for _, part := range p.Parts {
		if part.Kind == like.Kind && part.Name == like.Name {
			return part, true
		}
	}
	return Part{}, false
}

func (p Part) mount(target string) (Mount, bool) {
	for _, m := range p.Mounts {
		if m.Target == target {
			return m, true
		}
	}
	return Mount{}, false
}
