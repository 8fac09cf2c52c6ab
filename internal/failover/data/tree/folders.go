package tree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

const (
	// modeBits leaves out the set-ID bits: a member must not plant such a program on the others.
	modeBits = 0o1777
	// dirModeBits adds set-group-ID, which on a directory only chooses the group of new files.
	dirModeBits = modeBits | unix.S_ISGID
	// maxSingleFlushes is the number of files beyond which one flush of the file system is cheaper.
	maxSingleFlushes = 64
)

// ErrReplaced means that a path no longer leads to the folder that was opened.
var ErrReplaced = errors.New("the folder was removed, replaced or unmounted")

// Folders gives access to the files of a Layout, and to no others. It is safe for concurrent use.
type Folders struct {
	Layout
	folders atomic.Pointer[map[string]folder] // by the first name of a path
	owners  owners
	tried   tried
}

type folder struct {
	*os.Root
	info       fs.FileInfo
	fileSystem uint32
}

// Open opens the folders.
func Open(l Layout) (*Folders, error) {
	f := &Folders{Layout: l, owners: owners{by: l.Owners, names: map[ids]string{}, ids: map[string]ids{}}}
	if err := f.Reopen(); err != nil {
		return nil, err
	}
	return f, nil
}

// Reopen gives access to the folders that the paths lead to now. A call that uses the earlier ones may fail.
func (f *Folders) Reopen() error {
	opened := map[string]folder{}
	for i, dir := range f.Dirs {
		root, err := safepath.OpenRoot(dir)
		if err != nil {
			closeAll(opened)
			return err
		}
		info, err := identify(root, dir)
		opened[strconv.Itoa(i)] = folder{root, info, fileSystemOf(dir)}
		if err != nil {
			closeAll(opened)
			return err
		}
	}
	if earlier := f.folders.Swap(&opened); earlier != nil {
		closeAll(*earlier)
	}
	return nil
}

func (f *Folders) opened() map[string]folder { return *f.folders.Load() }

// identify also refuses a folder behind a link of root, because a Layout has the paths that the kernel reports
// for the files of a program.
func identify(root *os.Root, dir string) (fs.FileInfo, error) {
	if root.Name() != dir {
		return nil, fmt.Errorf("%s leads through a symbolic link to %s; use a bind mount instead", dir, root.Name())
	}
	return root.Stat(".")
}

// Close closes the folders.
func (f *Folders) Close() { closeAll(f.opened()) }

func closeAll(folders map[string]folder) {
	for _, root := range folders {
		_ = root.Close()
	}
}

// Roots returns the paths of the folders themselves.
func (f *Folders) Roots() (paths []string) {
	for i := range f.Dirs {
		paths = append(paths, strconv.Itoa(i))
	}
	return paths
}

// InPlace returns an error that wraps ErrReplaced if a program would find other folders than these.
func (f *Folders) InPlace() error {
	for _, root := range f.opened() {
		if info, err := os.Stat(root.Name()); err != nil || !os.SameFile(info, root.info) {
			return fmt.Errorf("%s: %w", root.Name(), ErrReplaced)
		}
	}
	return nil
}

// Locate returns the folder of a path, or nil, and the name within it.
func (f *Folders) Locate(p string) (root *os.Root, name string) {
	number, name, _ := strings.Cut(p, "/")
	return f.opened()[number].Root, cmp.Or(name, ".")
}

// Abs returns the path as people know it.
func (f *Folders) Abs(p string) string {
	root, name := f.Locate(p)
	return filepath.Join(root.Name(), name)
}

// Explain adds the whole path to an error. It returns nil for nil.
func (f *Folders) Explain(p string, err error) error {
	if err == nil {
		return nil
	}
	if inner, ok := errors.AsType[*fs.PathError](err); ok {
		err = inner.Err
	}
	return fmt.Errorf("%s: %w", f.Abs(p), err)
}

// IsGone reports whether an error says that a path does not exist.
func IsGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) }

// Read opens a file for reading. It does not wait if a pipe has taken its place.
func (f *Folders) Read(p string) (*os.File, error) {
	root, name := f.Locate(p)
	// os.Root does not add O_LARGEFILE, without which a 32-bit system refuses a file of 2 GiB.
	file, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_LARGEFILE|syscall.O_NOATIME, 0)
	if errors.Is(err, syscall.EPERM) { // only the owner may spare the card the access time
		file, err = root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_LARGEFILE, 0)
	}
	return file, f.Explain(p, err)
}

// LeftBefore reports whether each folder that is no longer in place has been moved or removed before an instant.
func (f *Folders) LeftBefore(instant time.Time) bool {
	for _, root := range f.opened() {
		if now, err := os.Stat(root.Name()); err == nil && os.SameFile(now, root.info) {
			continue
		}
		if info, err := root.Stat("."); err != nil || !ChangeTime(info).Before(instant) {
			return false
		}
	}
	return true
}

// FilledBefore reports whether a folder has a file or a link that was made before an instant.
func (f *Folders) FilledBefore(ctx context.Context, root string, instant time.Time) (bool, error) {
	err := f.Walk(ctx, root, func(p string, e *Entry) error {
		if e.Kind != Dir && madeAt(f.Abs(p)).Before(instant) {
			return fs.ErrExist
		}
		return nil
	})
	if errors.Is(err, fs.ErrExist) {
		return true, nil
	}
	return false, err
}

// madeAt returns the time of birth, or the first time at which the entry is known to have been there.
func madeAt(abs string) time.Time {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, abs, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME|unix.STATX_CTIME, &st) != nil {
		return time.Now()
	}
	at := st.Ctime
	if st.Mask&unix.STATX_BTIME != 0 {
		at = st.Btime
	}
	return time.Unix(at.Sec, int64(at.Nsec))
}

// Filled reports whether a folder has anything to replicate.
func (f *Folders) Filled(root string) (bool, error) {
	errFound := errors.New("found")
	err := f.Walk(context.Background(), root, func(_ string, e *Entry) error {
		if e.Kind != Dir {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

// Stat returns the entry at a path without its hashes. It is nil if nothing is there to replicate.
func (f *Folders) Stat(p string) (*Entry, error) {
	root, name := f.Locate(p)
	return f.stat(directory{Root: root}, name, p)
}

// IsLinked reports whether p is a file with several names. It is cheaper than Stat.
func (f *Folders) IsLinked(p string) bool {
	var st unix.Stat_t
	return unix.Lstat(f.Abs(p), &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFREG && st.Nlink > 1
}

// Differs reports whether p is no longer the entry e, or is a file with another stamp. It is cheaper than Stat.
func (f *Folders) Differs(p string, e *Entry) bool {
	root, within := f.Locate(p)
	var st unix.Stat_t
	if unix.Lstat(root.Name()+"/"+within, &st) != nil || st.Ino != e.Stamp.Inode {
		return true
	}
	return e.Kind == File && (st.Ctim.Nano() != e.Stamp.Changed || (st.Nlink > 1) != e.Stamp.Linked)
}

func modeBitsOf(kind Kind) uint32 {
	if kind == Dir {
		return dirModeBits
	}
	return modeBits
}

// directory is a place from which names are resolved.
type directory struct {
	*os.Root
	file *os.File // the same directory, if it is open and the names have no slash
}

func (f *Folders) statAttributes(dir directory, name, p string, e *Entry) (err error) {
	// Most entries have none, and the plain path tells that in a third of the time. It reads no attribute.
	root, within := f.Locate(p)
	if size, err := unix.Llistxattr(root.Name()+"/"+within, nil); size == 0 && err == nil {
		return nil
	}
	if dir.file == nil {
		if dir.file, err = dir.OpenFile(filepath.Dir(name), unix.O_PATH|unix.O_DIRECTORY, 0); err != nil {
			return err
		}
		defer dir.file.Close()
	}
	return f.readAttributes(named(dir.file, filepath.Base(name)), e)
}

func (f *Folders) stat(dir directory, name, p string) (*Entry, error) {
	if f.Excludes(p) {
		return nil, nil
	}
	info, err := dir.Lstat(name)
	if IsGone(err) {
		return nil, nil
	}
	if err = cmp.Or(err, CheckPath(p)); err != nil {
		return nil, f.Explain(p, err)
	}
	st := info.Sys().(*syscall.Stat_t)
	e := &Entry{Stamp: Stamp{Inode: st.Ino}}
	if f.Owners != NoOwners {
		e.Owner = f.owners.name(ids{st.Uid, st.Gid})
	}
	switch info.Mode().Type() {
	case 0:
		e.Kind = File
		e.Mode = st.Mode & modeBits
		e.Size = st.Size
		e.ModTime = st.Mtim.Nano()
		e.Stamp.Changed = st.Ctim.Nano()
		e.Stamp.Linked = st.Nlink > 1
		if st.Mode&(unix.S_ISUID|unix.S_ISGID) != 0 {
			e.Stamp.Omitted |= SetID
		}
		if f.lacksCommitLog(p) {
			e.Stamp.Omitted |= CommitLog
		}
		err = CheckSize(1, e.Size)
	case fs.ModeDir:
		e.Kind = Dir
		e.Mode = st.Mode & dirModeBits
		number, _, _ := strings.Cut(p, "/")
		if st.Dev != f.opened()[number].info.Sys().(*syscall.Stat_t).Dev {
			err = errors.New("another file system is mounted there; leave it out with --exclude")
		}
	case fs.ModeSymlink:
		e.Kind = Link
		if e.Target, err = dir.Readlink(name); IsGone(err) {
			return nil, nil
		}
		if f.leaves(p, e.Target) {
			e.Stamp.Omitted |= OutsideTarget
		}
	default:
		return nil, nil
	}
	if err == nil && e.Kind != Link {
		if err = f.statAttributes(dir, name, p, e); IsGone(err) {
			return nil, nil
		}
	}
	return e, f.Explain(p, err)
}

// Walk visits p and all below it, in the order of their names. It visits a directory before it lists it.
func (f *Folders) Walk(ctx context.Context, p string, visit func(p string, e *Entry) error) error {
	root, name := f.Locate(p)
	return f.walk(ctx, directory{Root: root}, name, p, visit)
}

// WalkAll walks all folders. It fails as soon as they exceed a limit.
func (f *Folders) WalkAll(ctx context.Context, visit func(p string, e *Entry) error) error {
	var entries int
	var size int64
	for _, root := range f.Roots() {
		err := f.Walk(ctx, root, func(p string, e *Entry) error {
			entries++
			size += e.Size
			if err := CheckSize(entries, size); err != nil {
				return err
			}
			return visit(p, e)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *Folders) walk(ctx context.Context, parent directory, name, p string, visit func(string, *Entry) error) error {
	e, err := f.stat(parent, name, p)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	if e == nil {
		return nil // it is gone, or left out
	}
	if err := visit(p, e); err != nil {
		return err
	}
	if e.Kind != Dir {
		return nil
	}
	var names []string
	var dir directory
	if dir.Root, err = parent.OpenRoot(name); err == nil {
		defer dir.Close()
		dir.file, err = dir.Open(".")
	}
	if err == nil {
		defer dir.file.Close()
		names, err = dir.file.Readdirnames(0)
		slices.Sort(names)
	}
	if err != nil && !IsGone(err) {
		return f.Explain(p, err)
	}
	for _, name := range names {
		if err := f.walk(ctx, dir, name, p+"/"+name, visit); err != nil {
			return err
		}
	}
	return nil
}

// Unflushed collects the files and directories whose changes may not be durable.
type Unflushed map[string]bool

// Add notes a path.
func (u Unflushed) Add(p string) {
	if len(u) <= maxSingleFlushes {
		u[p] = true
	}
}

// Flush makes the changes durable, and empties u.
func (f *Folders) Flush(u Unflushed) error {
	all := len(u) > maxSingleFlushes
	for p := range u {
		if all {
			break
		}
		file, err := f.Read(p)
		if err != nil {
			all = !IsGone(err) // something else has taken its place
			continue
		}
		if err := errors.Join(file.Sync(), file.Close()); err != nil && !errors.Is(err, syscall.EINVAL) {
			return f.Explain(p, err)
		}
	}
	if all {
		if err := f.FlushAll(); err != nil {
			return err
		}
	}
	clear(u)
	return nil
}

// FlushAll flushes the file systems of the folders.
func (f *Folders) FlushAll() error {
	for _, root := range f.Roots() {
		dir, err := f.Read(root)
		if err != nil {
			return err
		}
		if err := errors.Join(unix.Syncfs(int(dir.Fd())), dir.Close()); err != nil {
			return f.Explain(root, err)
		}
	}
	return nil
}

// MountOf returns the top directory of the file system that has dir.
func MountOf(dir string) string {
	var own, above unix.Stat_t
	for dir != "/" && unix.Stat(dir, &own) == nil && unix.Stat(filepath.Dir(dir), &above) == nil && own.Dev == above.Dev {
		dir = filepath.Dir(dir)
	}
	return dir
}

// BindOf returns the deepest mount point at or above dir that MountOf does not see, because it is on the file system
// of its parent. It returns "" if there is none, and before Linux 5.8.
func BindOf(dir string) string {
	for top := MountOf(dir); dir != top; dir = filepath.Dir(dir) {
		var st unix.Statx_t
		if unix.Statx(unix.AT_FDCWD, dir, 0, 0, &st) == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0 {
			return dir
		}
	}
	return ""
}

// ChangeTime returns when the kernel has last changed an entry. No program can set it.
func ChangeTime(info fs.FileInfo) time.Time {
	return time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
}
