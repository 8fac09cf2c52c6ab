package safepath

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// maxLinks is the kernel's limit for one path.
const maxLinks = 40

// place is a name in an open folder.
type place struct {
	dir     int    // opened with O_PATH
	dirName string // absolute, and without symbolic links
	name    string
	movable bool // another user can put something else at the path of dir
	// kernelLink says that name is a link of /proc, such as the one behind /dev/stdin. Its text is no path.
	kernelLink bool
}

func (p *place) path() string { return filepath.Join(p.dirName, p.name) }

func (p *place) close() { _ = unix.Close(p.dir) }

// locate follows a path to its last name, which exists and is no link. It makes missing folders with the mode
// in missing, unless that is nil.
func locate(path string, missing *fs.FileMode) (place, error) {
	whole := path
	if !filepath.IsAbs(path) {
		here, err := unix.Getwd() // unlike $PWD, it has no links
		if err != nil {
			return place{}, &fs.PathError{Op: "open", Path: path, Err: err}
		}
		whole = here + "/" + path
	}
	p := place{dir: -1}
	err := p.follow(whole, missing)
	if err == nil {
		return p, nil
	}
	p.close()
	if IsRefused(err) {
		return place{}, err
	}
	return place{}, &fs.PathError{Op: "open", Path: path, Err: err}
}

func (p *place) follow(path string, missing *fs.FileMode) error {
	names := split(path)
	for links := 0; ; {
		p.name = names[0]
		names = names[1:]
		entry, stat, err := p.openEntry(missing)
		if err != nil {
			return err
		}
		isLink := stat.Mode&unix.S_IFMT == unix.S_IFLNK
		if !isLink && len(names) > 0 {
			p.enter(entry, stat)
			continue
		}
		target := ""
		if isLink {
			target, err = p.readLink(entry, stat)
		}
		_ = unix.Close(entry)
		p.kernelLink = isLink && len(names) == 0 && p.inProc()
		if err != nil {
			return err
		}
		if !isLink || p.kernelLink {
			return nil
		}
		if links++; links > maxLinks {
			return unix.ELOOP
		}
		p.movable = p.movable || p.othersCanReplace(stat)
		names = append(split(target), names...)
		if missing != nil && !p.exists(target) {
			return unix.ENOENT // as for mkdir -p: the disk behind the link may not be mounted
		}
	}
}

// split returns at least one name. That of the top folder is "/".
func split(path string) (names []string) {
	if filepath.IsAbs(path) {
		names = []string{"/"}
	}
	names = append(names, strings.FieldsFunc(path, func(r rune) bool { return r == '/' })...)
	if strings.HasSuffix(path, "/") {
		names = append(names, ".")
	}
	return names
}

// openEntry opens the entry itself, also if it is a link.
func (p *place) openEntry(missing *fs.FileMode) (fd int, stat unix.Stat_t, err error) {
	// Only with O_DIRECTORY does O_PATH trigger an automount.
	const flags = unix.O_PATH | unix.O_NOFOLLOW | unix.O_CLOEXEC
	fd, err = unix.Openat(p.dir, p.name, flags|unix.O_DIRECTORY, 0)
	switch {
	case errors.Is(err, unix.ENOTDIR):
		fd, err = unix.Openat(p.dir, p.name, flags, 0)
	case errors.Is(err, unix.ENOENT) && missing != nil:
		fd, err = p.makeFolder(*missing)
	}
	if err != nil {
		return -1, stat, err
	}
	if err := unix.Fstat(fd, &stat); err != nil {
		_ = unix.Close(fd)
		return -1, stat, err
	}
	return fd, stat, nil
}

func (p *place) makeFolder(mode fs.FileMode) (fd int, err error) {
	made := unix.Mkdirat(p.dir, p.name, uint32(mode))
	if made != nil && !errors.Is(made, unix.EEXIST) {
		return -1, made
	}
	fd, err = unix.Openat(p.dir, p.name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err == nil && made == nil {
		_ = unix.Fchmod(fd, uint32(mode)) // a file system without modes refuses it
	}
	return fd, err
}

// enter goes on in the entry. If that is no folder, the next step fails.
func (p *place) enter(entry int, stat unix.Stat_t) {
	switch p.name {
	case "/":
		p.dirName = "/"
	case ".":
	default:
		p.movable = p.movable || p.othersCanReplace(stat)
		p.dirName = p.path()
	}
	p.close()
	p.dir = entry
}

// othersCanReplace reports whether a user other than root can rename an entry of the folder.
func (p *place) othersCanReplace(entry unix.Stat_t) bool {
	if os.Geteuid() != 0 {
		return false
	}
	var dir unix.Stat_t
	if unix.Fstat(p.dir, &dir) != nil || dir.Uid != 0 {
		return true
	}
	protected := dir.Mode&unix.S_ISVTX != 0 && entry.Uid == 0
	return dir.Mode&0o022 != 0 && !protected
}

// readLink refuses a link of another user. It also refuses a second name of root's link where another user could
// have made that name.
func (p *place) readLink(link int, stat unix.Stat_t) (string, error) {
	var dir unix.Stat_t
	if err := unix.Fstat(p.dir, &dir); err != nil {
		return "", err
	}
	othersWrite := dir.Uid != 0 || dir.Mode&0o022 != 0
	if os.Geteuid() == 0 && (stat.Uid != 0 || (stat.Nlink > 1 && othersWrite)) {
		return "", LinkError{p.path()}
	}
	text := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(link, "", text)
	if err != nil {
		return "", err
	}
	if n == 0 {
		return "", unix.ENOENT
	}
	return string(text[:n]), nil
}

func (p *place) exists(target string) bool {
	var stat unix.Stat_t
	return !errors.Is(unix.Fstatat(p.dir, target, &stat, 0), unix.ENOENT)
}

func (p *place) inProc() bool {
	var system unix.Statfs_t
	return unix.Fstatfs(p.dir, &system) == nil && system.Type == unix.PROC_SUPER_MAGIC
}
