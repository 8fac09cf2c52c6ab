// Package tree describes the folders of a service: their entries, the hashes of their blocks, and the
// operations that turn one state into another.
//
// A path begins with the number of its folder: "0" is the first folder, and "0/a/b" a file in it.
package tree

import (
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Limits of all folders of one service together.
const (
	MaxBytes     = int64(256) << 30
	MaxEntries   = 1_000_000
	MaxDepth     = 100
	MaxPathBytes = 3000
)

// Kind is the type of an Entry. The numbers are stored.
type Kind uint8

// The kinds. Sockets, pipes and devices have no Entry.
const (
	File Kind = 1
	Dir  Kind = 2
	Link Kind = 3
)

// Meta is all that is replicated about an entry, except for the content of a file.
type Meta struct {
	Kind    Kind
	Mode    uint32 // permission bits, the sticky bit, and the set-group-ID bit of a Dir
	Size    int64  // of a File
	ModTime int64  // of a File, in Unix nanoseconds
	Owner   string // "user:group", or "" if owners are not replicated
	Target  string // of a Link

	Attributes Attributes // of a File or Dir
}

// Plain returns the part of m that the first format of operations has.
func (m Meta) Plain() Meta {
	m.Mode = plainMode(m.Kind, m.Mode)
	m.Attributes = ""
	return m
}

func plainMode(kind Kind, mode uint32) uint32 {
	if kind == Dir {
		mode |= 0o700
	}
	return mode & modeBits
}

// Listed returns the form in which a standby names an entry to a holder. What Plain leaves out becomes a digest in the
// place of the owner. The holder compares that with the Listed form of its own entry.
func (m Meta) Listed() Meta {
	plain := m.Plain()
	if plain != m {
		plain.Owner = fmt.Sprintf("#%x", m.accessHash())
	}
	return plain
}

// accessHash stands for the owner, and for all that Plain leaves out.
func (m Meta) accessHash() uint64 {
	if m == m.Plain() {
		return HashText(m.Owner)
	}
	return HashText(string(Meta{Kind: m.Kind, Mode: m.Mode, Owner: m.Owner, Attributes: m.Attributes}.append(nil)))
}

// ClockTick is the longest step of the clock from which Linux takes the times of files.
const ClockTick = 10 * time.Millisecond

// Stamp changes whenever a file of this device does, given that a ClockTick has passed.
type Stamp struct {
	Inode   uint64
	Changed int64 // ctime, in Unix nanoseconds
	Linked  bool  // the file has several names
	Omitted Omission
}

// Entry is a file, a directory or a symbolic link. nil stands for a path that does not exist.
type Entry struct {
	Meta
	Stamp  Stamp
	Hashes Hashes
	// Unread says that the hashes are stored ones, with a Stamp from before the start of the program. A
	// Clone does not have it.
	Unread bool
}

// Is reports whether the entry exists and has this kind.
func (e *Entry) Is(k Kind) bool { return e != nil && e.Kind == k }

// Equal reports whether a copy of e needs no change to become a copy of other.
func (e *Entry) Equal(other *Entry) bool {
	if e == nil || other == nil {
		return e == other
	}
	return e.Meta == other.Meta && e.Hashes.Sum() == other.Hashes.Sum()
}

// OrEmpty returns e, or for nil an entry without kind, size or hashes. The caller must not change it.
func (e *Entry) OrEmpty() *Entry {
	if e == nil {
		return &Entry{}
	}
	return e
}

// Clone returns an entry that the caller may change, and for nil a new one. e itself must not change afterwards.
func (e *Entry) Clone() *Entry {
	if e == nil {
		return &Entry{}
	}
	return &Entry{Meta: e.Meta, Stamp: e.Stamp, Hashes: e.Hashes.clone()}
}

// Put changes the entry as the operation Put changes a file.
func (e *Entry) Put(m Meta) {
	if m.Size < e.Size {
		e.Hashes.truncate(Blocks(m.Size))
		if m.Size%BlockSize != 0 {
			e.Hashes.Set(m.Size/BlockSize, Unknown)
		}
	}
	e.Meta = m
}

// IsRoot reports whether a path names one of the folders.
func IsRoot(p string) bool { return !strings.Contains(p, "/") }

// RootOf returns the path of the folder that has p.
func RootOf(p string) string {
	root, _, _ := strings.Cut(p, "/")
	return root
}

// Below reports whether one of the directories above p is in dirs.
func Below(p string, dirs map[string]bool) bool {
	for !IsRoot(p) {
		if p = path.Dir(p); dirs[p] {
			return true
		}
	}
	return false
}

// CheckPath refuses a path that could leave its folder, or that exceeds a limit.
func CheckPath(p string) error {
	if len(p) > MaxPathBytes || strings.Count(p, "/") > MaxDepth {
		return fmt.Errorf("the path exceeds the limit of %d levels or %d bytes", MaxDepth, MaxPathBytes)
	}
	const maxNameBytes = 255
	for name := range strings.SplitSeq(p, "/") {
		if name == "" || name == "." || name == ".." || len(name) > maxNameBytes || strings.Contains(name, "\x00") {
			return fmt.Errorf("invalid path %.80q", p)
		}
	}
	return nil
}

// CheckSize refuses folders that exceed a limit.
func CheckSize(entries int, bytes int64) error {
	switch {
	case entries > MaxEntries:
		return fmt.Errorf("the data exceeds the limit of %d files; leave some out with --exclude", MaxEntries)
	case bytes > MaxBytes:
		return fmt.Errorf("the data exceeds the limit of %s; leave files out with --exclude", format.Size(uint64(MaxBytes)))
	}
	return nil
}
