package testenv

import (
	"os"
	"syscall"
	"testing"
)

// init gives the tests of each package that imports testenv the same conditions for all users. Tests compare the
// modes of new files, and edgeraft refuses a data folder behind a symbolic link. The temporary folder stays on its
// file system.
func init() {
	if !testing.Testing() {
		return
	}
	syscall.Umask(0o022)
	if dir, err := realPath(os.TempDir()); err == nil && dir != os.TempDir() {
		_ = os.Setenv("TMPDIR", dir) // it fails only for a NUL, which no path has
	}
}
