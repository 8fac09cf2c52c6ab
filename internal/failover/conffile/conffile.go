// Package conffile reads the configuration of a service from the files of this device, for its profile.
package conffile

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/mounts"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

const (
	// A larger file, or a folder with more entries, is taken for data and not compared.
	maxTextBytes = 1 << 20
	maxEntries   = 400
	// maxProgramBytes is the size of the largest program that is compared.
	maxProgramBytes = 512 << 20
	// maxRemembered limits the sums that a Reader keeps. It then starts anew.
	maxRemembered = 4096
)

// ofDevice has the files that describe a device and not a service, and the folders with changing files.
var ofDevice = strings.Fields(`/dev /proc /sys /run /tmp /var/run /var/lock /var/log /var/cache /var/tmp /lib/modules /usr/lib/modules
	/etc/hostname /etc/hosts /etc/resolv.conf /etc/machine-id /etc/os-release /usr/lib/os-release /etc/passwd /etc/group /etc/shadow
	/etc/localtime /etc/timezone /usr/share/zoneinfo /etc/ssl/certs /var/lib/docker /var/lib/dbus`)

// leftovers are the ends of names of files that no program reads as its configuration.
var leftovers = strings.Fields(`~ .O .bak .old .orig .save .swp .tmp .log .pid .pyc .lock .dpkg-dist .dpkg-new .dpkg-old .dpkg-bak .ucf-dist .ucf-new .ucf-old`)

// Reader hashes files, and reads each one again only after it has changed. It belongs to one goroutine.
type Reader struct {
	// Follows has the folders that move with the service. Their files are not read.
	Follows []string

	sums map[string]remembered
}

type remembered struct {
	stamp stamp
	owner uint32
	mode  fs.FileMode
	digest
}

// digest is what a Reader keeps of the content of a file.
type digest struct {
	setting profile.Setting // without a Sum if the file is no configuration
	names   []string
	pem     pemFacts
}

type stamp struct {
	inode   uint64 // a link may have got another target
	size    int64
	changed syscall.Timespec
}

// OfDevice reports whether a path belongs to the system, so that its content differs between any two devices.
func OfDevice(path string) bool {
	return path == "/" || path == "/etc" || fspath.WithinAny(path, ofDevice...)
}

// Resolve returns a path without symbolic links. The path need not exist.
func Resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(Resolve(parent), filepath.Base(path))
	}
	return path
}

// Look returns a path without symbolic links, and what this device has there. It does not touch a network
// share, whose server may be gone.
func Look(path string) (string, profile.Content) {
	// The target of /etc/localtime says nothing of a service. Docker's folder may lead to another disk.
	if OfDevice(path) && !fspath.Within(path, "/var/lib/docker") {
		return path, profile.Special
	}
	fstab, _ := os.ReadFile("/etc/fstab")
	return look(path, mountTable(), string(fstab)) // without a table, all is local
}

func look(path string, table mounts.Table, fstab string) (string, profile.Content) {
	if !isShared(path, table, fstab) {
		path = Resolve(path)
	}
	if isShared(path, table, fstab) {
		return path, profile.Share
	}
	return path, content(path)
}

func isShared(path string, table mounts.Table, fstab string) bool {
	m := table.Of(path)
	if m.Type == "autofs" {
		m = table.WithPlanned(fstab).Of(path)
	}
	return m.Network()
}

func isLeftover(path string) bool {
	return slices.ContainsFunc(leftovers, func(end string) bool { return strings.HasSuffix(path, end) })
}

func content(path string) profile.Content {
	if OfDevice(path) {
		return profile.Special
	}
	switch info, err := os.Stat(path); {
	case err != nil:
		return profile.Nothing
	case info.Mode().IsRegular():
		return profile.File
	case !info.IsDir():
		return profile.Special
	}
	if dir, err := os.Open(path); err == nil {
		defer dir.Close()
		if _, err := dir.Readdirnames(1); errors.Is(err, io.EOF) {
			return profile.EmptyFolder
		}
	}
	return profile.Folder
}

func (r *Reader) skips(path string) bool {
	return !filepath.IsAbs(path) || OfDevice(path) || fspath.WithinAny(path, r.Follows...) || (len(r.Follows) > 0 && fspath.WithinAny(Resolve(path), r.Follows...))
}

// Text returns the setting of a text file, or none.
func (r *Reader) Text(path string, needed bool) []profile.Setting {
	if r.skips(path) {
		return nil
	}
	return r.read(path, needed, textSum)
}

// Program returns the setting of a script or of a compiled program, or none.
func (r *Reader) Program(path string) []profile.Setting {
	if r.skips(path) {
		return nil
	}
	return r.read(path, true, programSum)
}

// Folder returns the settings of the text files in a folder, or none if it has too many entries.
func (r *Reader) Folder(dir string) (all []profile.Setting) {
	if r.skips(dir) {
		return nil
	}
	if _, err := safepath.Resolve(dir); err != nil {
		return nil
	}
	entries := 0
	// The slash makes the walk follow a link at its start. A file that has vanished is no setting.
	_ = filepath.WalkDir(dir+"/", func(path string, entry fs.DirEntry, err error) error {
		entries++
		switch {
		case entries > maxEntries:
			all = nil
			return fs.SkipAll
		case err != nil || entries == 1:
		case entry.IsDir() && (strings.HasPrefix(entry.Name(), ".") || fspath.WithinAny(path, r.Follows...)):
			return fs.SkipDir
		case !entry.IsDir() && !isLeftover(path):
			all = append(all, r.read(path, false, textSum)...)
		}
		return nil
	})
	return all
}

func (r *Reader) read(path string, needed bool, sum summer) []profile.Setting {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	setting := r.remember(path, info, sum).setting
	if setting.Sum == "" {
		return nil
	}
	setting.Name = path
	setting.Needed = needed
	return []profile.Setting{setting}
}

func (r *Reader) remember(path string, info fs.FileInfo, sum summer) remembered {
	stat := info.Sys().(*syscall.Stat_t)
	now := stamp{stat.Ino, info.Size(), stat.Ctim}
	known, ok := r.sums[path]
	if !ok || known.stamp != now {
		if r.sums == nil || len(r.sums) >= maxRemembered {
			r.sums = map[string]remembered{}
		}
		known = remembered{now, stat.Uid, info.Mode(), sum.ofFile(path, info.Size())}
		r.sums[path] = known
	}
	known.setting.Modified = info.ModTime().Unix()
	return known
}

// summer returns a setting without a Sum for a file that is no configuration.
type summer func(f *os.File, size int64) digest

// ofFile does not read behind another user's link, or the sum would let members test guesses of any file. Such a file
// counts as present, and as equal to any other, like a program for another processor.
func (sum summer) ofFile(path string, size int64) digest {
	f, err := safepath.Open(path, os.O_RDONLY|syscall.O_NONBLOCK)
	if safepath.IsRefused(err) {
		return digest{setting: profile.Setting{Sum: profile.Sum(""), Arch: "unread"}}
	}
	if err != nil {
		return digest{}
	}
	defer f.Close()
	return sum(f, size)
}

// textSum leaves out empty lines, lines of comment, and the kind of line ends.
func textSum(f *os.File, size int64) digest {
	if size > maxTextBytes {
		return digest{}
	}
	text := make([]byte, size)
	if _, err := f.ReadAt(text, 0); err != nil || bytes.IndexByte(text, 0) >= 0 {
		return digest{}
	}
	var kept strings.Builder
	for line := range strings.Lines(string(text)) {
		if bare := strings.TrimSpace(line); bare != "" && !isComment(bare) {
			kept.WriteString(strings.TrimRight(line, " \t\r\n") + "\n")
		}
	}
	found := digest{setting: profile.Setting{Sum: profile.Sum(kept.String())}, pem: readPEM(text)}
	if !strings.HasPrefix(kept.String(), "-----BEGIN ") { // a line of a key may begin with a slash
		found.names = namesIn(kept.String())
	}
	return found
}

func isComment(line string) bool {
	return (line[0] == '#' || line[0] == ';') && !strings.HasPrefix(line, "#!") && !strings.HasPrefix(line, "#include")
}

func programSum(f *os.File, size int64) digest {
	if script := textSum(f, size); script.setting.Sum != "" || size > maxProgramBytes {
		return script
	}
	sum := sha256.New()
	if _, err := io.CopyN(sum, f, size); err != nil {
		return digest{}
	}
	return digest{setting: profile.Setting{Sum: hex.EncodeToString(sum.Sum(nil)), Arch: runtime.GOARCH}}
}
