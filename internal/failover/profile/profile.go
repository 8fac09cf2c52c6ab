// Package profile has the value that describes a service on one device, and the pure functions that
// compare two such values. Packages systemd and compose fill it from what they observe.
package profile

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// Profile describes a service on one device. Supervisors send it to each other and store it, so its JSON
// names never change.
type Profile struct {
	Parts []Part `json:"parts"`
	// Jobs has the enabled jobs that depend on the service. It is nil if they are unknown, as in a file of release 0.5.
	Jobs []string `json:"jobs,omitzero"`
}

// Topic is the relayed call with which a standby asks for the holder's profile.
const Topic = "profile"

// Request is the question of Topic.
type Request struct {
	Key   []byte `json:"key"`
	Known string `json:"known,omitempty"` // the revision that the standby has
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
	Kind     Kind        `json:"kind"`
	Name     string      `json:"name"`
	Program  Program     `json:"program,omitzero"`
	Arch     string      `json:"arch,omitempty"` // of the code that runs, in Docker's words; "" if it is unknown
	User     string      `json:"user,omitempty"`
	Mounts   []Mount     `json:"mounts,omitempty"`
	Settings []Setting   `json:"settings,omitempty"`
	Named    []NamedFile `json:"named,omitempty"`
	// Objects leaves out those that an earlier part has.
	Objects []Object `json:"objects,omitempty"`

	// Absent has the paths in its configuration at which this device has nothing. Many are no files anywhere.
	Absent []NamedFile `json:"-"`
	// Lacks has what the part names, and this device does not have.
	Lacks     []Lack    `json:"-"`
	Processes []Process `json:"-"`
}

// Program is a package or an image. Each field may be unknown.
type Program struct {
	Name    string `json:"name,omitempty"`
	Version string `json:"version,omitempty"`
	Tag     string `json:"tag,omitempty"` // of an image
	// Digest identifies an image at its registry, and is the same for all architectures. Built is the time
	// of its build, in seconds since 1970.
	Digest string `json:"digest,omitempty"`
	Built  int64  `json:"built,omitempty"`
}

// Mount is a file or folder of the device that a container sees.
type Mount struct {
	Target string `json:"target"` // in the container
	// Source is the path on the device, without symbolic links. It is "" for a volume that Docker mounts
	// from elsewhere.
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
	Share       Content = "network share"
	Special     Content = "special file" // a socket, a pipe, a device, or a file of the system
)

// Setting is one piece of configuration.
type Setting struct {
	// Name is the path of a file, the name of a variable, or the key of an option.
	Name string      `json:"name"`
	Kind SettingKind `json:"kind,omitempty"`
	// Sum is the hash of the content. It leaves its device only after Keyed.
	Sum string `json:"sum"`
	// Needed is true for a file without which the part does not start as it should.
	Needed bool `json:"needed,omitempty"`
	// Arch is the architecture of a compiled program, and otherwise "".
	Arch string `json:"arch,omitempty"`
	// Modified is the time of a file, in seconds since 1970. It is only shown to people.
	Modified int64 `json:"modified,omitempty"`
}

// SettingKind tells what the name of a Setting means.
type SettingKind string

// The kinds of settings.
const (
	Path     SettingKind = ""
	Variable SettingKind = "variable"
	Option   SettingKind = "option"
	Grant    SettingKind = "grant" // the rights of --access
)

// Lack is a file, a user or a group that a part needs.
type Lack struct {
	Name string
	Role string // such as "the user" or "the working directory"
}

// Process is a running process of a part, or a descendant of one.
type Process struct {
	PID     int
	Command string
	Group   string // the path of its control group
}

// Label names a part for people.
func (p Part) Label() string {
	if p.Kind == Container {
		return "the container " + p.Name
	}
	return p.Name
}

// Versions returns the versions of all parts in one line.
func (p Profile) Versions() string {
	var all []string
	for _, part := range p.Parts {
		name := part.Program.Name
		if part.Kind == Container {
			name = part.Name
		}
		if version := part.Program.shownVersion(); version != "" {
			all = append(all, name+" "+version)
		}
	}
	return strings.Join(slices.Compact(all), ", ")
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

func (p Part) setting(like Setting) (Setting, bool) {
	for _, s := range p.Settings {
		if s.Kind == like.Kind && s.Name == like.Name {
			return s, true
		}
	}
	return Setting{}, false
}

// origin names the place that a container sees.
func (m Mount) origin() string {
	if m.Volume != "" {
		return "the volume " + m.Volume
	}
	return m.Source
}

func (s Setting) label(part Part) string {
	if s.Kind == Path {
		return s.Name
	}
	return "the " + string(s.Kind) + " " + s.Name + " of " + part.Name
}

// below reports whether a path is one of these folders, or lies in one.
func below(path string, folders ...string) bool {
	return path != "" && slices.ContainsFunc(folders, func(folder string) bool { return folder != "" && fspath.Within(path, folder) })
}
