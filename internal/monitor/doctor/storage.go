package doctor

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

// disk has the facts about the file system below the data directory.
type disk struct {
	storage.Verdict // on the data directory, or on its nearest parent that exists
	// journal is the list of options from /proc/fs/ext4. It includes the default
	// options of the superblock, which the mount table leaves out.
	journal    []string
	fastCommit bool // ext4 has the feature fast_commit
	readOnly   bool
	err        error

	memoryAllowed bool // volatile_storage is "allow"
}

func (h host) storage(s Subject) []Finding {
	d := h.lookAtDisk(storage.Judge(storage.Nearest(s.DataDir)))
	d.memoryAllowed = s.AllowVolatile
	out := []Finding{judgeFileSystem(d)}
	if d.err != nil {
		return out
	}
	return append(out, judgeJournal(d)...)
}

func (h host) lookAtDisk(v storage.Verdict) disk {
	d := disk{Verdict: v}
	var st unix.Statfs_t
	if d.err = unix.Statfs(d.Dir, &st); d.err != nil {
		return d
	}
	d.readOnly = st.Flags&unix.ST_RDONLY != 0
	if name, err := os.Readlink(h.path("sys/dev/block/" + d.Mount.Device)); err == nil && d.Mount.Type == "ext4" {
		name = filepath.Base(name)
		text, _ := h.read("proc/fs/ext4/" + name + "/options") // absent: the mount's own are all there is
		d.journal = strings.Fields(text)
		d.fastCommit = h.fastCommit(name)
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
	writable = "put data_dir on a partition that can be written, or end the overlay (raspi-config: Performance, Overlay File System)"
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
		return found(groupStorage, check, Error, "%s cannot be looked at: %v", d.Dir, d.err).do("correct data_dir")
	case d.readOnly:
		return found(groupStorage, check, Error, "%s lies on a file system that is mounted read-only", d.Dir).
			do("a damaged card often becomes read-only: look for errors, then replace it").typing("dmesg | grep -iE 'ext4|mmc|I/O error' | tail")
	case d.Lifetime == storage.InMemory && d.memoryAllowed:
		return found(groupStorage, check, Note, "%s lies in memory (%s), as volatile_storage allows: all is gone with the power", d.Dir, d.Name())
	case d.Lifetime == storage.InMemory:
		return found(groupStorage, check, Error, "%s lies in memory (%s): all is gone with the power, so this device has no vote", d.Dir, d.Name()).do(writable)
	case d.Mount.Type == "":
		return found(groupStorage, check, Note, "it is not known what %s lies on: /proc/self/mountinfo cannot be read", d.Dir)
	case d.Lifetime == storage.Unknown:
		return found(groupStorage, check, Warning, "%s lies on an overlay; whether that is in memory could not be seen without the right to write there", d.Dir).
			typing("sudo edgeraft doctor")
	}
	s, known := systems[cmp.Or(d.Upper, d.Mount.Type)]
	switch {
	case s.level == Error:
	case d.Unmappable:
		s = system{Error, d.Name() + ", which cannot map a file that is written", systems["jffs2"].remedy}
	case len(d.Loses) > 0:
		s = system{Error, d.Name() + ", which does not keep " + strings.Join(d.Loses, ", nor "), "put data_dir on ext4"}
	case !known:
		s = system{OK, d.Name() + ", of which nothing bad is known", ""}
	case d.Upper != "":
		s.text = "an overlay on " + s.text
	}
	return found(groupStorage, check, s.level, "%s lies on %s", d.Dir, s.text).do("%s", s.remedy)
}

// judgeJournal warns of options and features that make ext4 unsafe.
func judgeJournal(d disk) []Finding {
	if d.Mount.Type != "ext4" {
		return nil
	}
	const check = "ext4"
	m := d.Mount
	options := append(strings.Split(m.Options, ","), d.journal...)
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(n string) bool { return slices.Contains(options, n) })
	}
	var out []Finding
	if has("nobarrier", "barrier=0") {
		out = append(out, found(groupStorage, check, Error, "%s is mounted with nobarrier, so what is synced may still be lost with the power", m.Point).
			do("take nobarrier out of /etc/fstab").typing("sudo mount -o remount,barrier %s", m.Point))
	}
	if has("data=writeback") {
		out = append(out, found(groupStorage, check, Warning, "%s is mounted with data=writeback: after a power cut files may hold what was there before", m.Point).
			do("take data=writeback out of /etc/fstab (and out of rootflags= in cmdline.txt), and start the device anew"))
	}
	if d.fastCommit {
		out = append(out, found(groupStorage, check, Warning, "%s has the feature fast_commit, with which power cuts have damaged databases like this one (bbolt issue 562)", m.Point).
			do("switch it off while the file system is not mounted (for the root file system: from another device)").
			typing("sudo tune2fs -O ^fast_commit %s", m.Source))
	}
	if len(out) == 0 {
		out = append(out, found(groupStorage, check, OK, "no option of %s is dangerous", m.Point))
	}
	return out
}
