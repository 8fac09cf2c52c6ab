package tree

import (
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

// fileSystemOf returns the type of a file system as in statfs(2), or 0.
func fileSystemOf(dir string) uint32 {
	var st unix.Statfs_t
	_ = unix.Statfs(dir, &st)
	return uint32(st.Type)
}

// DiskOf identifies the file system of a directory by its type and its ID in statfs(2), or returns "". ext4 and Btrfs
// derive that ID from their UUID. Others use the device number, which a reboot may change.
func DiskOf(dir string) string {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return ""
	}
	return fmt.Sprintf("%x:%08x%08x", uint32(st.Type), uint32(st.Fsid.Val[0]), uint32(st.Fsid.Val[1]))
}

// StampsMappedWrites reports whether the first write to a mapped page after a writeback changes the Stamp
// of the file at p. tmpfs has no writeback, overlayfs does not pass sync_file_range(2) on, and FAT rounds
// its times.
func (f *Folders) StampsMappedWrites(p string) bool {
	number, _, _ := strings.Cut(p, "/")
	switch f.opened()[number].fileSystem {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC:
		return true
	}
	return false
}
