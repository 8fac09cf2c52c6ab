package tree

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// pathOf returns a path to an open file, for the calls that take no descriptor.
func pathOf(file *os.File) string { return fmt.Sprint("/proc/self/fd/", file.Fd()) }

// SetMeta gives an open file or directory its date, owner, attributes and mode. It removes other
// attributes, such as an inherited ACL.
func (f *Folders) SetMeta(file *os.File, m Meta) error {
	stored, _, err := f.storedAttributes(opened(file))
	if err != nil {
		return err
	}
	wanted, err := f.wantedAttributes(m)
	if err != nil {
		return err
	}
	if m.Kind == File {
		date, err := setDate(file, m)
		if err != nil {
			return err
		}
		if date != "" {
			wanted[dateAttribute] = date
		}
	}
	uid, gid, err := f.OwnerIDs(m.Owner)
	if err != nil {
		return err
	}
	fd := int(file.Fd())
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	differ := !maps.Equal(stored, wanted)
	if differ {
		// No step on the way may widen access, and only who may write can set a user attribute.
		err = unix.Fchmod(fd, st.Mode&0o700|0o600)
	}
	if err == nil && uid != -1 {
		err = file.Chown(uid, gid)
	}
	if err == nil && differ {
		err = replaceAttributes(fd, stored, wanted)
	}
	if err != nil {
		return err
	}
	return f.setMode(fd, m)
}

// wantedAttributes returns the attributes of m as the kernel takes them.
func (f *Folders) wantedAttributes(m Meta) (wanted map[string]string, err error) {
	wanted = map[string]string{}
	for name, value := range m.Attributes.All() {
		if isACL(name) {
			if value, err = f.owners.storedACL(value); err != nil {
				return nil, err
			}
		}
		wanted[name] = value
	}
	return wanted, nil
}

func replaceAttributes(fd int, stored, wanted map[string]string) error {
	// All removals come first, because the attributes of a file share little room.
	for name, value := range stored {
		if other, ok := wanted[name]; !ok || other != value {
			if err := unix.Fremovexattr(fd, name); err != nil && !errors.Is(err, unix.ENODATA) {
				return fmt.Errorf("remove the attribute %s: %w", name, err)
			}
		}
	}
	// The access ACL comes last, because it sets the mode.
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(name string) bool { return name == AccessACL })
	for _, name := range append(names, AccessACL) {
		value, ok := wanted[name]
		if old, had := stored[name]; !ok || (had && old == value && name != AccessACL) {
			continue
		}
		err := unix.Fsetxattr(fd, name, []byte(value), 0)
		if name == dateAttribute && errors.Is(err, errors.ErrUnsupported) {
			continue // CheckMeta refuses such a date where it can tell, and a replay must come to its end
		}
		if err != nil {
			return fmt.Errorf("set the attribute %s: %w", name, err)
		}
	}
	return nil
}

func (f *Folders) setMode(fd int, m Meta) error {
	mode := m.Mode
	if m.Kind == Dir && os.Geteuid() != 0 {
		mode |= 0o500 // a standby must be able to walk it
	}
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return fmt.Errorf("read the mode: %w", err)
	}
	if st.Mode&^unix.S_IFMT == mode {
		return nil
	}
	err := unix.Fchmod(fd, mode)
	if errors.Is(err, unix.EPERM) && m.Kind == Dir && plainMode(Dir, st.Mode) == plainMode(Dir, mode) {
		return nil // the directory belongs to another user, and gives others the same access
	}
	return err
}
