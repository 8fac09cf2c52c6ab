package testenv

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestShortDirHoldsASocketWhateverTMPDIRIs(t *testing.T) {
	parent := ShortDir(t)
	for _, name := range []string{strings.Repeat("x", 200), "a b"} {
		unfit := filepath.Join(parent, name)
		if err := os.Mkdir(unfit, 0o700); err != nil {
			t.Fatal(err)
		}
		t.Setenv("TMPDIR", unfit)
		dir := ShortDir(t)
		listener, err := net.Listen("unix", filepath.Join(dir, strings.Repeat("s", 60)))
		if err != nil {
			t.Fatal(err)
		}
		listener.Close()
		if left, err := os.ReadDir(unfit); err != nil || len(left) > 0 {
			t.Errorf("%s has %v, %v", unfit, left, err)
		}
	}
}

func TestDiskDirAvoidsATmpfs(t *testing.T) {
	t.Setenv("TMPDIR", "/dev/shm")
	if dir := DiskDir(t); strings.HasPrefix(dir, "/dev/shm/") {
		t.Errorf("got %s", dir)
	}
}
