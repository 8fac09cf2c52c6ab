package replica_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

const (
	cardBytes  = 256 << 20
	cardInodes = 100_000
)

// card is the disk of one device: a tmpfs, named by its mount point.
type card string

func (c card) path(name string) string { return filepath.Join(string(c), name) }

func (c card) mount() error {
	if err := os.Mkdir(string(c), 0o700); err != nil {
		return err
	}
	return unix.Mount("edgeraft-test", string(c), "tmpfs", 0, fmt.Sprintf("size=%d,nr_inodes=%d,mode=0700", cardBytes, cardInodes))
}

func (c card) unmount() error { return unix.Unmount(string(c), unix.MNT_DETACH) }

func (c card) used() (bytes, inodes int64) {
	var st unix.Statfs_t
	_ = unix.Statfs(string(c), &st) // the card is mounted as long as the world exists
	return int64(st.Blocks-st.Bfree) * int64(st.Bsize), int64(st.Files - st.Ffree)
}

// leave shrinks or grows the card until so much is free.
func (c card) leave(bytes, inodes int64) error {
	usedBytes, usedInodes := c.used()
	options := fmt.Sprintf("size=%d,nr_inodes=%d", max(usedBytes+bytes, 1), usedInodes+inodes)
	return unix.Mount("", string(c), "", unix.MS_REMOUNT, options)
}

// freeze keeps the card as it is, with all inode numbers and ctimes, while the goroutines of its device end.
// Their descriptors are pointed at /dev/null, which also frees their file locks. They must be blocked.
func (c card) freeze() error {
	var own unix.Stat_t
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer null.Close()
	open, err := os.ReadDir("/proc/self/fd")
	if err = errors.Join(err, unix.Stat(string(c), &own)); err != nil {
		return err
	}
	for _, e := range open {
		var st unix.Stat_t
		fd, _ := strconv.Atoi(e.Name())
		if unix.Fstat(fd, &st) != nil || st.Dev != own.Dev {
			continue
		}
		if err := unix.Dup3(int(null.Fd()), fd, unix.O_CLOEXEC); err != nil {
			return err
		}
	}
	// Another world may hold one of the descriptors for the length of its Fstat.
	for range 100_000 {
		err = unix.Mount("", string(c), "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, "")
		if !errors.Is(err, unix.EBUSY) {
			break
		}
	}
	return err
}

func (c card) thaw() error { return unix.Mount("", string(c), "", unix.MS_REMOUNT|unix.MS_BIND, "") }

// flipBits changes one byte as a bad card does: without a new mtime or ctime, and without an event. tmpfs
// does not notice a write to a mapped page that was read first. Closing the file is an event, so that is left
// to the caller.
func flipBits(name string, offset int, mask byte) (*os.File, error) {
	file, err := os.OpenFile(name, os.O_RDWR|unix.O_NOATIME, 0)
	if err != nil {
		return nil, err
	}
	before, err := file.Stat()
	if err != nil {
		return file, err
	}
	mapped, err := unix.Mmap(int(file.Fd()), 0, offset+1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return file, err
	}
	if old := mapped[offset]; old != 0 { // the test keeps the compiler from merging the read and the write
		mapped[offset] = old ^ mask
	}
	after, err := file.Stat()
	if err == nil && !after.ModTime().Equal(before.ModTime()) {
		err = errors.New("this kernel renews the stamp of a mapped file on tmpfs")
	}
	return file, errors.Join(err, unix.Munmap(mapped))
}
