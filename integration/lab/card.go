package lab

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// Card is a real ext4 file system in an image file. It can fill up, lose power, be slow, and count its
// reads and writes.
type Card struct {
	Dir   string
	t     testing.TB
	image string
	loop  string // "" while it is not mounted
	rate  int    // bytes a second; 0: unlimited
}

// NewCard formats an image of this size in the directory dir, and mounts it.
func NewCard(t testing.TB, dir string, mebibytes int) *Card {
	t.Helper()
	testenv.Root(t)
	testenv.Command(t, "mkfs.ext4", "e2fsprogs")
	c := &Card{t: t, Dir: t.TempDir(), image: filepath.Join(dir, "card")}
	c.run("truncate", fmt.Sprintf("--size=%dM", mebibytes), c.image)
	c.run("mkfs.ext4", "-q", "-b4096", "-m0", "-Enodiscard,lazy_itable_init=1,lazy_journal_init=1", c.image)
	t.Cleanup(c.Unmount)
	c.Mount(dir)
	return c
}

func (c *Card) run(args ...string) string {
	c.t.Helper()
	out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%v: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Mount mounts the image in dir. It takes a new loop device, because a process with a mount namespace of
// its own may still have the last one.
func (c *Card) Mount(dir string) {
	c.t.Helper()
	c.image = filepath.Join(dir, "card")
	c.loop = c.run("losetup", "--find", "--show", c.image)
	defer c.run("losetup", "--detach", c.loop) // takes effect with the last unmount
	if err := syscall.Mount(c.loop, c.Dir, "ext4", 0, "noinit_itable"); err != nil {
		c.t.Fatalf("mount %s: %v", c.image, err)
	}
	c.setRate(c.rate) // also ends a limit that a killed test has left on this loop device
}

// Unmount drops all that is not flushed.
func (c *Card) Unmount() {
	c.t.Helper()
	if c.loop == "" {
		return
	}
	c.Fail()
	c.setRate(0)
	c.loop = ""
	if err := syscall.Unmount(c.Dir, syscall.MNT_DETACH); err != nil {
		c.t.Error(err)
	}
}

// Fail ends all writes to the image. Programs get EIO from now on.
func (c *Card) Fail() {
	c.t.Helper()
	const shutdown, withoutFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	var own, device syscall.Stat_t
	dir, err := os.Open(c.Dir)
	if err != nil {
		return // it has failed already
	}
	defer dir.Close()
	// The call must never reach the disk of the test machine.
	if syscall.Fstat(int(dir.Fd()), &own) != nil || syscall.Stat(c.loop, &device) != nil || own.Dev != device.Rdev {
		c.t.Errorf("%s is not the card", c.Dir)
		return
	}
	if err := unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, withoutFlush); err != nil {
		c.t.Error(err)
	}
}

// CutPower leaves only what was flushed.
func (c *Card) CutPower() {
	c.t.Helper()
	c.Unmount()
	// The last loop device may still write its cache back, and must not reach the new file system.
	c.run("cp", "--sparse=always", c.image, c.image+".next")
	c.run("mv", c.image+".next", c.image)
	c.Mount(filepath.Dir(c.image))
}

// Remount flushes the card and mounts it again with an empty page cache, as a clean reboot does. No program may
// use it.
func (c *Card) Remount() {
	c.t.Helper()
	c.run("sync", "--file-system", c.Dir)
	c.Unmount()
	c.Mount(filepath.Dir(c.image))
}

// Written flushes the file system, and returns a counter of the bytes that have reached the image.
func (c *Card) Written() int64 {
	c.t.Helper()
	c.run("sync", "--file-system", c.Dir)
	_, written := c.Counters()
	return written
}

// Counters returns the bytes that were read from the image and written to it. They jump at a power cut.
func (c *Card) Counters() (read, written int64) {
	c.t.Helper()
	const sector = 512
	var skipped int64
	stat := c.run("cat", filepath.Join("/sys/block", filepath.Base(c.loop), "stat"))
	if _, err := fmt.Sscan(stat, &skipped, &skipped, &read, &skipped, &skipped, &skipped, &written); err != nil {
		c.t.Fatal(err)
	}
	return read * sector, written * sector
}
