package tree

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"slices"
	"strings"
	"unique"

	"golang.org/x/sys/unix"
)

// MaxAttributeBytes limits the Attributes of one entry, and MaxAllAttributeBytes those of all together.
const (
	MaxAttributeBytes    = 64 << 10
	MaxAllAttributeBytes = 256 << 20
)

// The attributes that decide on access. The value of a POSIX ACL is its text, as in acl(5), with an entry
// in each line.
const (
	AccessACL  = "system.posix_acl_access"
	DefaultACL = "system.posix_acl_default"
	// windowsACL is that of Samba's acl_xattr. It may deny what the mode allows.
	windowsACL = "security.NTACL"
)

const maxAttributeNameBytes = 255

// Attributes has the extended attributes of an entry that are replicated, in the order of their names.
// It is a string so that Meta is comparable.
type Attributes string

// NewAttributes encodes attributes. It refuses those that are not replicated.
func NewAttributes(values map[string]string) (Attributes, error) {
	a := encodeAttributes(values)
	if len(a) > MaxAttributeBytes || !a.valid(Dir) {
		return "", fmt.Errorf("the extended attributes are invalid, or exceed the limit of %d bytes", MaxAttributeBytes)
	}
	return a, nil
}

func encodeAttributes(values map[string]string) Attributes {
	if len(values) == 0 {
		return ""
	}
	var b []byte
	for _, name := range slices.Sorted(maps.Keys(values)) {
		b = appendText(appendText(b, name), values[name])
	}
	return internAttributes(b)
}

// internAttributes lets the files of a share have one copy of their ACL.
func internAttributes(b []byte) Attributes { return Attributes(unique.Make(string(b)).Value()) }

// All yields the names and values.
func (a Attributes) All() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for d := (decoder{rest: []byte(a)}); len(d.rest) > 0; {
			name := d.text(maxAttributeNameBytes)
			value := d.text(MaxAttributeBytes)
			if d.failed || !yield(string(name), string(value)) {
				return
			}
		}
	}
}

func (a Attributes) valid(kind Kind) bool {
	if a == "" {
		return true
	}
	values := maps.Collect(a.All())
	for name, value := range values {
		malformedACL := isACL(name) && parseACL(value) == nil
		misplacedACL := name == DefaultACL && kind != Dir
		if !IsReplicated(name) || malformedACL || misplacedACL {
			return false
		}
	}
	return kind != Link && encodeAttributes(values) == a
}

func isACL(name string) bool { return name == AccessACL || name == DefaultACL }

// IsReplicated reports whether an extended attribute follows. Capabilities do not, for the same reason as
// set-ID bits, and security labels belong to the policy of their device.
func IsReplicated(name string) bool {
	own, ok := strings.CutPrefix(name, "user.")
	return isACL(name) || name == windowsACL || (ok && own != "" && name != dateAttribute && !strings.Contains(own, "\x00"))
}

// follows is IsReplicated for these folders. Only root can write a windowsACL.
func (f *Folders) follows(name string) bool {
	return IsReplicated(name) && (name != windowsACL || f.Owners != NoOwners)
}

func omissionOf(name string) Omission {
	switch {
	case name == "security.capability":
		return Capabilities
	case name == windowsACL || strings.HasPrefix(name, "trusted.") || strings.HasPrefix(name, "system."):
		return OtherAttributes
	}
	return 0
}

// attributeReader has the calls that read the attributes of one file.
type attributeReader struct {
	list func(b []byte) (int, error)
	get  func(name string, b []byte) (int, error)
}

func opened(file *os.File) attributeReader {
	return attributeReader{
		list: func(b []byte) (int, error) { return unix.Flistxattr(int(file.Fd()), b) },
		get:  func(name string, b []byte) (int, error) { return unix.Fgetxattr(int(file.Fd()), name, b) },
	}
}

// named does not open the file, which would break a lease, and follows no link.
func named(dir *os.File, base string) attributeReader {
	at := pathOf(dir) + "/" + base
	return attributeReader{
		list: func(b []byte) (int, error) { return unix.Llistxattr(at, b) },
		get:  func(name string, b []byte) (int, error) { return unix.Lgetxattr(at, name, b) },
	}
}

// readAttributes completes e with the attributes of its file.
func (f *Folders) readAttributes(r attributeReader, e *Entry) error {
	stored, omitted, err := f.storedAttributes(r)
	e.Stamp.Omitted |= omitted
	if err != nil {
		return err
	}
	if len(stored) == 0 {
		return nil
	}
	if e.Kind == File {
		e.ModTime = intendedDate(stored[dateAttribute], e.ModTime)
	}
	delete(stored, dateAttribute)
	for name, value := range stored {
		if isACL(name) {
			stored[name] = f.owners.aclText(value)
		}
	}
	if e.Attributes = encodeAttributes(stored); len(e.Attributes) > MaxAttributeBytes {
		e.Stamp.Omitted |= OtherAttributes
		maps.DeleteFunc(stored, func(name, _ string) bool { return strings.HasPrefix(name, "user.") })
		e.Attributes, err = NewAttributes(stored)
	}
	return err
}

// storedAttributes returns the attributes that edgeraft looks after, as the kernel has them.
func (f *Folders) storedAttributes(r attributeReader) (stored map[string]string, omitted Omission, err error) {
	names, err := readSized(r.list)
	if len(names) == 0 {
		if errors.Is(err, errors.ErrUnsupported) {
			err = nil
		}
		return nil, 0, err
	}
	stored = map[string]string{}
	for raw := range bytes.SplitSeq(bytes.TrimSuffix(names, []byte{0}), []byte{0}) {
		name := string(raw)
		if !f.follows(name) && name != dateAttribute {
			omitted |= omissionOf(name)
			continue
		}
		value, err := readSized(func(b []byte) (int, error) { return r.get(name, b) })
		switch {
		case err == nil:
			stored[name] = string(value)
		case errors.Is(err, unix.EACCES) && !isACL(name): // the content is unreadable too
			omitted |= OtherAttributes
		case !errors.Is(err, unix.ENODATA) && !errors.Is(err, errors.ErrUnsupported):
			return nil, 0, err
		}
	}
	return stored, omitted, nil
}

// readSized makes a call that returns the necessary size for an empty buffer.
func readSized(call func([]byte) (int, error)) ([]byte, error) {
	size, err := call(nil)
	if err != nil {
		return nil, err
	}
	if size == 0 {
		return nil, nil
	}
	b := make([]byte, size)
	if size, err = call(b); errors.Is(err, unix.ERANGE) { // it has grown meanwhile
		b = make([]byte, MaxAttributeBytes) // also the limit of the kernel
		size, err = call(b)
	}
	if err != nil {
		return nil, err
	}
	return b[:size], nil
}
