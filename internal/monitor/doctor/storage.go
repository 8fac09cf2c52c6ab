package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// disk has the facts about the file system below the data directory.
type disk struct {
	at    string // the data directory, or its nearest parent that exists
	mount mount
	// journal is the list of options from /proc/fs/ext4. It includes the default
	// options of the superblock, which the mount table leaves out.
	journal    []string
	fastCommit bool // ext4 has the feature fast_commit
	// upper is the file system of an overlay's upper layer, or "" if it is unknown.
	upper    string
	readOnly bool
	err      error
}

func (h host) storage(dir string) []Finding {
	d := h.lookAtDisk(dir)
	out := []Finding{judgeFileSystem(d)}
	if d.err != nil {
		return out
	}
	return append(out, judgeJournal(d)...)
}

// IsVolatile reports whether dir is known to lie in memory. An overlay whose upper layer cannot be
// seen, as in a container, does not count.
func IsVolatile(dir string) bool {
	d := host("/").lookAtDisk(dir)
	return slices.ContainsFunc([]string{d.mount.kind, d.upper}, func(kind string) bool { return kind == "tmpfs" || kind == "ramfs" })
}

func (h host) lookAtDisk(dir string) disk {
	d := disk{at: nearest(dir)}
	var st unix.Statfs_t
	if d.err = unix.Statfs(d.at, &st); d.err != nil {
		return d
	}
	d.readOnly = st.Flags&unix.ST_RDONLY != 0
	text, err := h.read("proc/self/mountinfo")
	if err != nil {
		return d
	}
	d.mount, _ = mountOf(text, d.at)
	switch d.mount.kind {
	case "ext4":
		if name, err := os.Readlink(h.path("sys/dev/block/" + d.mount.device)); err == nil {
			name = filepath.Base(name)
			text, _ := h.read("proc/fs/ext4/" + name + "/options") // absent: the mount's own are all there is
			d.journal = strings.Fields(text)
			d.fastCommit = h.fastCommit(name)
		}
	case "overlay":
		if upper, ok := d.mount.option("upperdir"); ok {
			if m, ok := mountOf(text, nearest(upper)); ok && lookAt(h.path(upper)).err == nil {
				d.upper = m.kind
			}
		}
	}
	return d
}

// fastCommit reports whether the ext4 on a block device has used the feature fast_commit
// since it was mounted. Mount options do not tell.
func (h host) fastCommit(device string) bool {
	counters, _ := h.read("proc/fs/ext4/" + device + "/fc_info") // absent before Linux 5.10, as is the feature
	for line := range strings.Lines(counters) {
		var n uint64
		var unit string
		if _, err := fmt.Sscan(line, &n, &unit); err == nil && n > 0 && (unit == "commits" || unit == "ineligible") {
			return true
		}
	}
	return false
}

// system is the finding for one kind of file system.
type system struct {
	level        Level
	text, remedy string
}

const (
	ownDisk  = "what is acknowledged must be on this device's own disk: put data_dir there"
	inMemory = "it is in memory, and gone with the power, and this device's votes with it: put data_dir on a disk"
)

var systems = map[string]system{
	"ext4":       {OK, "ext4", ""},
	"xfs":        {OK, "XFS", ""},
	"ext3":       {OK, "ext3", ""},
	"ext2":       {Warning, "ext2, which has no journal", "after a power cut it needs a check, and may lose files: tune2fs -j makes it ext3"},
	"f2fs":       {Note, "F2FS, on which edgeraft was not tested", "ext4 is the safe choice"},
	"ubifs":      {Note, "UBIFS, on which edgeraft was not tested", ""},
	"btrfs":      {Warning, "btrfs, which writes about ten times as much for each small save as ext4 does", "put data_dir on ext4, to spare the card"},
	"jffs2":      {Error, "JFFS2, which cannot map a file that is written", "put data_dir on another file system (UBIFS, ext4)"},
	"vfat":       {Error, "FAT, which has no journal and no owners", "put data_dir on ext4"},
	"msdos":      {Error, "FAT, which has no journal and no owners", "put data_dir on ext4"},
	"exfat":      {Error, "exFAT, which has no journal and no owners", "put data_dir on ext4"},
	"ntfs3":      {Error, "NTFS, on which edgeraft was not tested", "put data_dir on ext4"},
	"tmpfs":      {Error, "tmpfs", inMemory},
	"ramfs":      {Error, "ramfs", inMemory},
	"nfs":        {Error, "NFS", ownDisk},
	"nfs4":       {Error, "NFS", ownDisk},
	"cifs":       {Error, "a Windows share", ownDisk},
	"smb3":       {Error, "a Windows share", ownDisk},
	"9p":         {Error, "9P, a share of another machine", ownDisk},
	"fuse.sshfs": {Error, "sshfs", ownDisk},
	"fuseblk":    {Warning, "a file system in user space (NTFS or exFAT?)", "put data_dir on ext4"},
	"squashfs":   {Error, "squashfs, which cannot be written", "put data_dir on a partition that can be written"},
}

func judgeFileSystem(d disk) Finding {
	const check = "file system"
	switch {
	case d.err != nil:
		return found(groupStorage, check, Error, "%s cannot be looked at: %v", d.at, d.err).do("correct data_dir")
	case d.readOnly:
		return found(groupStorage, check, Error, "%s lies on a file system that is mounted read-only", d.at).
			do("a damaged card often becomes read-only: look for errors, then replace it").typing("dmesg | grep -iE 'ext4|mmc|I/O error' | tail")
	case d.mount.kind == "":
		return found(groupStorage, check, Note, "it is not known what %s lies on: /proc/self/mountinfo cannot be read", d.at)
	case d.mount.kind == "overlay":
		return judgeOverlay(d)
	}
	s, ok := systems[d.mount.kind]
	if !ok {
		return found(groupStorage, check, OK, "%s lies on %s, of which nothing bad is known", d.at, d.mount.kind)
	}
	return found(groupStorage, check, s.level, "%s lies on %s", d.at, s.text).do("%s", s.remedy)
}

func judgeOverlay(d disk) Finding {
	const check, writable = "file system", "put data_dir on a partition that can be written, or end the overlay (raspi-config: Performance, Overlay File System)"
	switch d.upper {
	case "tmpfs", "ramfs":
		return found(groupStorage, check, Error, "%s lies on an overlay whose upper layer is in memory: all is gone with the power, this device's votes too", d.at).do(writable)
	case "":
		return found(groupStorage, check, Warning, "%s lies on an overlay; whether its upper layer is in memory, and gone with the power, could not be seen", d.at).do(writable)
	}
	return found(groupStorage, check, OK, "%s lies on an overlay whose upper layer is on %s", d.at, d.upper)
}

// judgeJournal warns of options and features that make ext4 unsafe.
func judgeJournal(d disk) []Finding {
	if d.mount.kind != "ext4" {
		return nil
	}
	const check = "ext4"
	m := d.mount
	m.options = append(slices.Clone(m.options), d.journal...)
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(n string) bool { return slices.Contains(m.options, n) })
	}
	var out []Finding
	if has("nobarrier", "barrier=0") {
		out = append(out, found(groupStorage, check, Error, "%s is mounted with nobarrier, so what is synced may still be lost with the power", m.point).
			do("take nobarrier out of /etc/fstab").typing("sudo mount -o remount,barrier %s", m.point))
	}
	if has("data=writeback") {
		out = append(out, found(groupStorage, check, Warning, "%s is mounted with data=writeback: after a power cut files may hold what was there before", m.point).
			do("take data=writeback out of /etc/fstab (and out of rootflags= in cmdline.txt), and start the device anew"))
	}
	if d.fastCommit {
		out = append(out, found(groupStorage, check, Warning, "%s has the feature fast_commit, with which power cuts have damaged databases like this one (bbolt issue 562)", m.point).
			do("switch it off while the file system is not mounted (for the root file system: from another device)").
			typing("sudo tune2fs -O ^fast_commit %s", m.source))
	}
	if len(out) == 0 {
		out = append(out, found(groupStorage, check, OK, "no option of %s is dangerous", m.point))
	}
	return out
}
