package replica_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const (
	ext4Bytes = 48 << 20
	// EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH of linux/ext4.h
	ext4Shutdown = 0x8004587d
	withoutFlush = 2
)

// blankImage has an empty file system.
var blankImage = sync.OnceValues(func() (*os.File, error) {
	image, err := newImage()
	if err != nil {
		return nil, err
	}
	mkfs := exec.Command("mkfs.ext4", "-q", "-b4096", "-I256", "-m0", "-Enodiscard,lazy_itable_init=1,lazy_journal_init=1", "/dev/fd/3")
	mkfs.ExtraFiles = []*os.File{image}
	if out, err := mkfs.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("mkfs.ext4: %w: %s", err, out)
	}
	return image, nil
})

// needExt4 must precede t.Parallel: until its exec, a child process has the file locks of all running worlds.
func needExt4(t *testing.T) {
	t.Helper()
	testenv.Root(t)
	testenv.Command(t, "mkfs.ext4", "e2fsprogs")
	if _, err := blankImage(); err != nil {
		t.Fatal(err)
	}
}

func newImage() (*os.File, error) {
	fd, err := unix.MemfdCreate("card", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	image := os.NewFile(uintptr(fd), "card")
	return image, image.Truncate(ext4Bytes)
}

// cloneImage copies all but the holes.
func cloneImage(from *os.File) (*os.File, error) {
	to, err := newImage()
	if err != nil {
		return nil, err
	}
	for end := int64(0); ; {
		begin, err := unix.Seek(int(from.Fd()), end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return to, nil
		}
		if err != nil {
			return nil, err
		}
		if end, err = unix.Seek(int(from.Fd()), begin, unix.SEEK_HOLE); err != nil {
			return nil, err
		}
		if _, err := io.Copy(io.NewOffsetWriter(to, begin), io.NewSectionReader(from, begin, end-begin)); err != nil {
			return nil, err
		}
	}
}

// ext4 is a card that loses what was not flushed: the kernel's file system on a loop device in memory. No timer
// commits its journal, so the story alone decides what lasts.
type ext4 struct {
	card
	image *os.File
	root  *os.File // of the mounted file system, so that the shutdown cannot reach another one
}

func (c *ext4) mount() error {
	if err := os.Mkdir(string(c.card), 0o700); err != nil {
		return err
	}
	blank, err := blankImage()
	if err != nil {
		return err
	}
	return c.mountClone(blank)
}

// mountClone takes a new image and loop device, because a process with a mount namespace of its own may keep the old.
func (c *ext4) mountClone(image *os.File) (err error) {
	if c.image, err = cloneImage(image); err != nil {
		return err
	}
	loop, err := attach(c.image)
	if err != nil {
		return err
	}
	defer loop.Close()
	if err := unix.Mount(loop.Name(), string(c.card), "ext4", unix.MS_NOATIME, "noinit_itable,commit=3600"); err != nil {
		return fmt.Errorf("mount %s: %w", loop.Name(), err)
	}
	c.root, err = os.Open(string(c.card))
	return err
}

// attach returns a loop device that ends with its last use.
func attach(image *os.File) (*os.File, error) {
	control, err := os.Open("/dev/loop-control")
	if err != nil {
		return nil, err
	}
	defer control.Close()
	config := unix.LoopConfig{Fd: uint32(image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
	for {
		n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			return nil, err
		}
		loop, err := os.OpenFile(fmt.Sprint("/dev/loop", n), os.O_RDWR, 0)
		if err != nil {
			return nil, err
		}
		if err = unix.IoctlLoopConfigure(int(loop.Fd()), &config); err == nil {
			return loop, nil
		}
		_ = loop.Close()
		if !errors.Is(err, unix.EBUSY) { // EBUSY: another world was faster
			return nil, err
		}
	}
}

func (c *ext4) unmount() error {
	return errors.Join(c.root.Close(), c.card.unmount(), c.image.Close())
}

// freeze ends all writes to the image. Each call on the card fails from now on.
func (c *ext4) freeze() error {
	return unix.IoctlSetPointerInt(int(c.root.Fd()), ext4Shutdown, withoutFlush)
}

// thaw mounts what has reached the image.
func (c *ext4) thaw() error {
	old := *c
	defer old.image.Close()
	if err := old.root.Close(); err != nil {
		return err
	}
	if err := c.card.unmount(); err != nil {
		return err
	}
	return c.mountClone(old.image)
}

// flush is the kernel's writeback, or a program's sync(2).
func (c card) flush() error {
	root, err := os.Open(string(c))
	if err != nil {
		return err
	}
	defer root.Close()
	return unix.Syncfs(int(root.Fd()))
}

// commitJournal is the fsync of another program. On ext4 it stores all names, but not the content of new files.
func (c card) commitJournal() error {
	file, err := os.Create(c.path("other"))
	if err != nil {
		return err
	}
	defer file.Close()
	return file.Sync()
}
