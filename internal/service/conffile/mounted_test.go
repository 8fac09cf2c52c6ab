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
	if !isMounted() || !isMounted() {
		t.Error("the new mount is missing")
	}
	if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	if isMounted() {
		t.Error("the mount is still listed")
	}
}
