package testenv

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// maxShortDir leaves 67 of the 107 bytes of a Unix socket's path (unix(7)) to the test.
const maxShortDir = 40

// plainPath matches a path that needs no quotes in a shell, a unit or a configuration file.
var plainPath = regexp.MustCompile(`^[\w/.-]+$`)

// ShortDir is t.TempDir for a test that depends on the path: it binds a Unix socket there, writes the path into a
// command or a file without quotes, or needs a place outside /dev, which edgeraft does not search for files.
func ShortDir(t testing.TB) string {
	t.Helper()
	return findDir(t, "a writable folder with a short path, such as /tmp", isShort)
}

func isShort(dir string) bool {
	return len(dir) <= maxShortDir && plainPath.MatchString(dir) && !strings.HasPrefix(dir, "/dev/")
}

// DiskDir is t.TempDir for a test that needs a file system with writeback of its own, which a tmpfs and an overlay lack.
func DiskDir(t testing.TB) string {
	t.Helper()
	return findDir(t, "a writable folder on ext4, XFS, Btrfs or F2FS; name one with TMPDIR", isOnDisk)
}

func isOnDisk(dir string) bool {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return false
	}
	switch uint32(st.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC:
		return true
	}
	return false
}

// findDir returns a new folder that fits, without symbolic links in its path, and removes it after the test.
func findDir(t testing.TB, need string, fits func(dir string) bool) string {
	t.Helper()
	cache, _ := os.UserCacheDir() // a user without a home has none
	home, _ := os.UserHomeDir()
	// The package's own folder comes last. In a container it is often the only mount of a disk.
	for _, parent := range []string{os.TempDir(), "/tmp", "/var/tmp", cache, home, "."} {
		dir, ok := makeDirIn(parent)
		if !ok {
			continue
		}
		if !fits(dir) {
			_ = os.Remove(dir) // it is empty
			continue
		}
		t.Cleanup(func() {
			if err := os.RemoveAll(dir); err != nil {
				t.Errorf("remove the folder of the test: %v", err)
			}
		})
		return dir
	}
	Skip(t, "it needs %s", need)
	return ""
}

func makeDirIn(parent string) (dir string, ok bool) {
	if parent == "" {
		return "", false
	}
	parent, err := realPath(parent)
	if err != nil {
		return "", false
	}
	dir, err = os.MkdirTemp(parent, ".edgeraft-") // go ignores a folder that begins with a dot
	return dir, err == nil
}

func realPath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}
