package conffile

import (
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestMountTableFollowsChanges(t *testing.T) {
	testenv.Root(t)
	dir := Resolve(t.TempDir())
	isMounted := func() bool { return mountTable().Of(dir).Point == dir }
	if isMounted() {
		t.Fatal("a new directory is a mount")
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
		testenv.Skip(t, "mount a tmpfs: %v", err)
	}
	for look := range 2 { // the second one gets the kept table
		if !isMounted() {
			t.Errorf("look %d misses the new mount", look+1)
		}
	}
	if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	if isMounted() {
		t.Error("the mount is still listed")
	}
}
