package places

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/sys/mounts"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	// maxLinks is the number of symbolic links in one path that Linux follows.
	maxLinks = 40
	// maxNames is the number of entries that are read of one folder.
	maxNames = 4096
	// maxTableBytes limits a file of /proc, and maxSettingBytes any other.
	maxTableBytes   = 4 << 20
	maxSettingBytes = 256 << 10
)

// disk reads the files of a device. It touches nothing on a remote file system, whose server may be gone.
type disk struct {
	root   string // "" but in tests
	mounts mounts.Table
	// userLinks has the links by which a user points to what is not that user's, by the result of resolve.
	userLinks map[string]string
	// aliases has the results of resolve for the paths with a link.
	aliases map[string]string
}

func openDisk(root string) disk {
	d := disk{root: root, userLinks: map[string]string{}, aliases: map[string]string{}}
	d.mounts = mounts.Parse(d.table("/proc/self/mountinfo")).WithPlanned(d.table("/etc/fstab"))
	return d
}

// table returns a file of /proc, or "" if the process has ended.
func (d disk) table(file string) string {
	text, _ := smallfile.Read(d.root+file, maxTableBytes)
	return string(text)
}

// text returns a small file, or "". It does not open a device: that may reset a USB stick.
func (d disk) text(file string) string {
	if file = d.resolve(file); d.kind(file) != File || d.userLink(file) != "" {
		return ""
	}
	text, err := smallfile.Read(d.root+file, maxSettingBytes)
	if err != nil || strings.Contains(string(text), "\x00") {
		return ""
	}
	return string(text)
}

// resolve removes the symbolic links of an absolute path, as far as it exists and is local.
func (d disk) resolve(p string) string {
	given := path.Clean(p)
	done := "/"
	var links []string
	for p != "" {
		var name string
		name, p, _ = strings.Cut(p, "/")
		next := path.Join(done, name)
		if d.mounts.Of(next).Remote() {
			return path.Join(next, p)
		}
		target, err := os.Readlink(d.root + next)
		if err != nil || len(links) == maxLinks {
			done = next
			continue
		}
		links = append(links, next)
		if path.IsAbs(target) {
			done = "/"
		}
		p = target + "/" + p
	}
	if len(links) > 0 {
		d.aliases[given] = done
	}
	for _, link := range links {
		if owner := d.owner(link); owner != 0 && owner != d.owner(done) {
			d.userLinks[done] = link
		}
	}
	return done
}

// userLink returns the link of a user that has led to a path or to a folder above it, or "".
func (d disk) userLink(p string) string {
	for ; path.IsAbs(p); p = path.Dir(p) {
		if link, ok := d.userLinks[p]; ok || p == "/" {
			return link
		}
	}
	return ""
}

// stat returns nil for a path that is missing or remote.
func (d disk) stat(p string) fs.FileInfo {
	if d.mounts.Of(p).Remote() {
		return nil
	}
	info, _ := os.Lstat(d.root + p)
	return info
}

func (d disk) kind(p string) Kind {
	switch info := d.stat(p); {
	case info == nil:
		return Missing
	case info.IsDir():
		return Folder
	case info.Mode().IsRegular():
		return File
	}
	return Special
}

// owner returns the user ID of a path, or -1.
func (d disk) owner(p string) int {
	if info := d.stat(p); info != nil {
		return int(info.Sys().(*syscall.Stat_t).Uid)
	}
	return -1
}

// list returns the paths within a folder, in order.
func (d disk) list(folder string) []string {
	if d.mounts.Of(folder).Remote() {
		return nil
	}
	f, err := os.OpenFile(d.root+folder, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	names, _ := f.Readdirnames(maxNames) // a part is better than nothing
	slices.Sort(names)
	for i, name := range names {
		names[i] = path.Join(folder, name)
	}
	return names
}

// walk visits all but the folders at or below top, level by level. It looks at limit entries at most, and
// leaves out those that skip accepts.
func (d disk) walk(top string, limit int, skip func(p string) bool, visit func(p string, info fs.FileInfo)) {
	queue := []string{top}
	for i := 0; i < len(queue); i++ {
		switch info := d.stat(queue[i]); {
		case info == nil || (i > 0 && skip(queue[i])):
		case !info.IsDir():
			visit(queue[i], info)
		case len(queue) < limit:
			inner := d.list(queue[i])
			queue = append(queue, inner[:min(len(inner), limit-len(queue))]...)
		}
	}
}
