package tree

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// maxTried limits the memory of successful trials. At the limit it is emptied.
const maxTried = 1024

// tried has the hashes of the kinds of Meta that a folder is known to store.
type tried struct {
	mu     sync.Mutex
	passed map[uint64]bool
}

// CheckMeta returns an error that names the file unless this device can give the entry at p its Meta. It
// leaves the folders as they are.
func (f *Folders) CheckMeta(p string, m Meta) error {
	if _, _, err := f.OwnerIDs(m.Owner); err != nil {
		return f.Explain(p, err)
	}
	return f.Explain(p, errors.Join(f.checkForeign(p, m), f.checkStorable(p, m)))
}

// checkForeign refuses a change of a directory that belongs to another user.
func (f *Folders) checkForeign(p string, m Meta) error {
	if m.Kind != Dir || os.Geteuid() == 0 {
		return nil
	}
	var st unix.Stat_t
	if unix.Lstat(f.Abs(p), &st) != nil || st.Uid == uint32(os.Geteuid()) {
		return nil
	}
	if e, _ := f.Stat(p); e.Is(Dir) && (e.Plain().Mode != m.Plain().Mode || e.Attributes != m.Attributes) {
		return errors.New("its mode or attributes differ from the holder's, and it belongs to another user; change its owner with chown")
	}
	return nil
}

func (f *Folders) checkStorable(p string, m Meta) error {
	if m.Kind != File || isCommonDate(m.ModTime) {
		if m.Attributes == "" {
			return nil
		}
		m.ModTime = firstCommonDate * int64(time.Second)
	}
	number, _, _ := strings.Cut(p, "/")
	kind := fmt.Appendln(nil, number, secondsOf(m.ModTime))
	for name, value := range m.Attributes.All() {
		if kind = fmt.Appendln(kind, name, len(value)); isACL(name) {
			kind = append(kind, value...)
		}
	}
	t := &f.tried
	t.mu.Lock()
	defer t.mu.Unlock()
	hash := HashText(string(kind))
	if t.passed[hash] {
		return nil
	}
	if err := f.try(f.opened()[number], m); err != nil {
		return err
	}
	if t.passed == nil || len(t.passed) >= maxTried {
		t.passed = map[uint64]bool{}
	}
	t.passed[hash] = true
	return nil
}

// try stores the date and the attributes of m on a file without a name. Only that shows the limits of a
// file system.
func (f *Folders) try(in folder, m Meta) error {
	wanted, err := f.wantedAttributes(m)
	if err != nil {
		return err
	}
	dir, err := in.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	fd, err := unix.Openat(int(dir.Fd()), ".", unix.O_TMPFILE|unix.O_WRONLY|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return ask(in, m, wanted)
	}
	file := os.NewFile(uintptr(fd), in.Name())
	defer file.Close()
	date, err := setDate(file, m)
	if err != nil || (date != "" && unix.Fsetxattr(fd, dateAttribute, []byte(date), 0) != nil) {
		return dateError(m)
	}
	_ = unix.Fremovexattr(fd, AccessACL) // it may have inherited one
	if acl, ok := wanted[DefaultACL]; ok {
		// Only a directory can have a default ACL. An access ACL has the same form, and a filler the same size.
		delete(wanted, DefaultACL)
		if err := unix.Fsetxattr(fd, AccessACL, []byte(acl), 0); err != nil {
			return attributeError(err)
		}
		_ = unix.Fremovexattr(fd, AccessACL)
		if _, both := wanted[AccessACL]; both && supports(in, dateAttribute) {
			wanted["user.filler"] = acl
		}
	}
	_ = unix.Fchmod(fd, 0o600) // an ACL may have taken the right to write
	return attributeError(replaceAttributes(fd, nil, wanted))
}

// ask is try for a folder in which no file without a name can be made.
func ask(in folder, m Meta, wanted map[string]string) error {
	for name := range wanted {
		if !supports(in, name) {
			return attributeError(fmt.Errorf("%s: %w", name, unix.ENOTSUP))
		}
	}
	_, tooLate := unix.TimeToTimespec(m.Date())
	isFAT := in.fileSystem == unix.MSDOS_SUPER_MAGIC || in.fileSystem == unix.EXFAT_SUPER_MAGIC
	const firstFATYear, lastFATYear = 1980, 2107
	outside := isFAT && (m.Date().Year() < firstFATYear || m.Date().Year() > lastFATYear)
	if (tooLate != nil || outside) && !supports(in, dateAttribute) {
		return dateError(m)
	}
	return nil
}

func supports(in folder, name string) bool {
	_, err := unix.Lgetxattr(in.Name(), name, nil)
	return !errors.Is(err, errors.ErrUnsupported)
}

func dateError(m Meta) error {
	return fmt.Errorf("this device cannot store its date, %s; give it another one with touch on the holder", m.Date().UTC().Format(time.DateOnly))
}

// attributeError does not wrap, because ENOSPC does not mean a full disk here.
func attributeError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("this device cannot store its ACL or extended attributes (%v); use the same file system as the holder, or remove them there", err)
}
