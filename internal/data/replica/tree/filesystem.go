package tree

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// sharedFileSystems has the types that other machines can write to, which causes no event here. Other FUSE
// types are taken for local ones, as ntfs-3g, mergerfs and gocryptfs are.
var sharedFileSystems = strings.Fields(`9p afs beegfs ceph cifs coda davfs gfs2 lustre ncpfs nfs nfs4 ocfs2 orangefs pvfs2 smb3 smbfs vboxsf
	fuse.blobfuse fuse.blobfuse2 fuse.ceph fuse.ceph-fuse fuse.curlftpfs fuse.davfs fuse.gcsfuse fuse.geesefs fuse.glusterfs fuse.goofys
	fuse.gvfsd-fuse fuse.juicefs fuse.mfs fuse.rclone fuse.s3fs fuse.seaweedfs fuse.smbnetfs fuse.sshfs fuse.vmhgfs-fuse`)

// mountEscapes undoes the escapes of proc_pid_mountinfo(5).
var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// CheckFileSystem refuses a folder whose changes cannot be followed. dir is absolute and without symbolic
// links, and need not exist.
func CheckFileSystem(dir string) error {
	_ = unix.Access(dir+"/.", unix.F_OK)             // triggers an automount
	mounts, _ := os.ReadFile("/proc/self/mountinfo") // Open fails without /proc
	return checkMounts(string(mounts), dir)
}

func checkMounts(mountinfo, dir string) error {
	var top, kind string
	for line := range strings.Lines(mountinfo) {
		before, after, _ := strings.Cut(line, " - ")
		fields := strings.Fields(before)
		if len(fields) < 5 {
			continue
		}
		// The root may be listed after the mounts on it. Of two at one place, the later one covers the other.
		if point := mountEscapes.Replace(fields[4]); Contains(point, dir) && len(point) >= len(top) {
			top = point
			kind, _, _ = strings.Cut(after, " ")
		}
	}
	if slices.Contains(sharedFileSystems, kind) {
		return fmt.Errorf("%s is on a network file system (%s), where changes can go unnoticed; move it to a local disk, or leave it out of --data if all devices mount it", dir, kind)
	}
	return nil
}

// fileSystemOf returns the type of a file system as in statfs(2), or 0.
func fileSystemOf(dir string) uint32 {
	var st unix.Statfs_t
	_ = unix.Statfs(dir, &st)
	return uint32(st.Type)
}

// StampsMappedWrites reports whether the first write to a mapped page after a writeback changes the Stamp
// of the file at p. tmpfs has no writeback, overlayfs does not pass sync_file_range(2) on, and FAT rounds
// its times.
func (f *Folders) StampsMappedWrites(p string) bool {
	number, _, _ := strings.Cut(p, "/")
	switch f.folders[number].fileSystem {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC:
		return true
	}
	return false
}

// CheckFileSystems is CheckFileSystem for all folders.
func (l Layout) CheckFileSystems() error {
	for _, dir := range l.Dirs {
		if err := CheckFileSystem(dir); err != nil {
			return err
		}
	}
	return nil
}
