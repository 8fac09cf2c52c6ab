package storage

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// TrialPrefix begins the names that Judge makes for a moment on a file system without unnamed files.
const TrialPrefix = ".edgeraft-trial-"

const (
	iocFiemap    = 0xc020660b // FS_IOC_FIEMAP of linux/fs.h
	casefoldFlag = 0x40000000 // FS_CASEFOLD_FL
)

// try fills in what a new file shows. Without the right or the room to make one, it shows nothing.
func (v *Verdict) try(folder *safepath.Dir) {
	dir := folder.Path() + "/"
	file, err := v.openUnnamed(dir)
	if err != nil {
		name := dir + TrialPrefix + strings.ToLower(rand.Text())
		if file, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
			return
		}
		defer os.Remove(name)
		v.note(Names, keepsNames(name))
		v.note(Identity, keepsIdentity(name, file))
	} else {
		v.note(Names, !foldsCase(dir))
	}
	defer file.Close()
	v.note(Modes, keepsModes(file))
	v.Renumbers = slices.Contains(v.Loses, Identity) || !sameDevice(dir, file)
	v.Unmappable = !canMap(file)
	v.Lifetime = Lasting
	// A flush wears a card, and can hang on a failing one. Only an overlay needs it, and memory can always be mapped.
	if (v.Mount.Type == "overlay" || v.Mount.Type == "") && !v.Unmappable && !hasBlocks(file) && !writesBack(file) {
		v.Lifetime = InMemory
	}
}

// openUnnamed succeeds only on a file system with inodes of its own. FUSE may have unnamed files without those.
func (v *Verdict) openUnnamed(dir string) (*os.File, error) {
	if strings.HasPrefix(v.Mount.Type, "fuse") {
		return nil, errors.ErrUnsupported
	}
	return os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
}

func (v *Verdict) note(property string, kept bool) {
	if !kept {
		v.Loses = append(v.Loses, property)
	}
}

// saysNothing reports whether an error is that of a full or failing disk, and not the answer of the file system.
func saysNothing(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.EIO) || errors.Is(err, unix.EROFS)
}

func keepsModes(file *os.File) bool {
	for _, mode := range []os.FileMode{0o640, 0o600} {
		if err := file.Chmod(mode); err != nil {
			return saysNothing(err)
		}
		if info, err := file.Stat(); err == nil && info.Mode().Perm() != mode {
			return false
		}
	}
	return true
}

// keepsNames takes the path of a file whose name ends in small letters and digits.
func keepsNames(path string) bool {
	start := strings.LastIndex(path, "/")
	if _, err := os.Lstat(path[:start] + strings.ToUpper(path[start:])); err == nil {
		return false
	}
	file, err := os.OpenFile(path+":", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return saysNothing(err)
	}
	_ = file.Close()
	_ = os.Remove(file.Name())
	return true
}

// keepsIdentity tries a second name. A file system without those stores no inode numbers, and makes them up.
func keepsIdentity(path string, file *os.File) bool {
	second := path + "-2"
	if err := os.Link(path, second); err != nil {
		return saysNothing(err)
	}
	defer os.Remove(second)
	one, _ := file.Stat()
	other, err := os.Lstat(second)
	return err != nil || os.SameFile(one, other)
}

// foldsCase reports whether a folder of ext4, F2FS or tmpfs has been told to ignore case.
func foldsCase(dir string) bool {
	folder, err := os.Open(dir)
	if err != nil {
		return false
	}
	defer folder.Close()
	flags, err := unix.IoctlGetUint32(int(folder.Fd()), unix.FS_IOC_GETFLAGS)
	return err == nil && flags&casefoldFlag != 0
}

// sameDevice is false on an overlay that numbers its folders anew at each mount (overlayfs.rst, "Inode properties").
func sameDevice(dir string, file *os.File) bool {
	var outer, inner unix.Stat_t
	return unix.Stat(dir, &outer) != nil || unix.Fstat(int(file.Fd()), &inner) != nil || outer.Dev == inner.Dev
}

func mapPage(file *os.File) ([]byte, error) {
	return unix.Mmap(int(file.Fd()), 0, os.Getpagesize(), unix.PROT_READ, unix.MAP_SHARED|unix.MAP_POPULATE)
}

func canMap(file *os.File) bool {
	mapped, err := mapPage(file)
	if err == nil {
		_ = unix.Munmap(mapped)
	}
	return !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENODEV)
}

// writesBack writes and flushes a page. On a disk it is clean afterwards. In memory it has nowhere to go, and stays dirty.
func writesBack(file *os.File) bool {
	if _, err := file.Write(make([]byte, os.Getpagesize())); err != nil {
		return false
	}
	if err := file.Sync(); err != nil {
		return false
	}
	mapped, err := mapPage(file)
	if err != nil {
		return false
	}
	defer unix.Munmap(mapped)
	return isClean(mapped)
}

// hasBlocks reports whether the file system can tell where on a block device a file lies.
func hasBlocks(file *os.File) bool {
	request := struct {
		start, length uint64
		_             [4]uint32
	}{length: 1}
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, file.Fd(), iocFiemap, uintptr(unsafe.Pointer(&request)))
	return errno == 0
}

// isClean reports whether the kernel counts the page of a mapping as written back (proc_pid_smaps(5)).
func isClean(mapped []byte) bool {
	text, _ := os.ReadFile("/proc/self/smaps") // without it, nothing shows that the page is safe
	_, entry, _ := strings.Cut("\n"+string(text), fmt.Sprintf("\n%08x-", uintptr(unsafe.Pointer(&mapped[0]))))
	entry, _, _ = strings.Cut(entry, "\nReferenced:")
	for line := range strings.Lines(entry) {
		if fields := strings.Fields(line); len(fields) > 1 && strings.HasSuffix(fields[0], "_Clean:") && fields[1] != "0" {
			return true
		}
	}
	return false
}
