package capture

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// use has the ways in which a program can write to a file.
type use uint8

const (
	useOpen     use = 1 << iota // open for writing, or mapped for sharing
	useMappable                 // it could write through a mapping at any time
	useMapped                   // shared and writable
	useDirect                   // O_DIRECT
	useInPlace                  // without O_APPEND, or mapped for sharing
)

// usesOf returns the inodes that processes can write to. One of another file system only costs a needless
// look. Processes come and go, so errors are expected.
func usesOf(pids []int) map[uint64]use {
	uses := map[uint64]use{}
	for _, pid := range pids {
		dir := fmt.Sprint("/proc/", pid)
		addOpenFiles(uses, dir, func(*unix.Stat_t) bool { return true })
		text, _ := os.ReadFile(dir + "/maps")
		for line := range strings.Lines(string(text)) {
			// The fields are address, permissions, offset, device, inode and path: proc_pid_maps(5).
			if fields := strings.Fields(line); len(fields) > 5 && strings.HasSuffix(fields[1], "s") {
				inode, _ := strconv.ParseUint(fields[4], 10, 64)
				uses[inode] |= useOpen | useInPlace
				if strings.Contains(fields[1], "w") {
					uses[inode] |= useMapped | useMappable
				}
			}
		}
	}
	return uses
}

// addOpenFiles adds the wanted files that a process has open for writing. dir is its directory in /proc.
func addOpenFiles(uses map[uint64]use, dir string, wanted func(*unix.Stat_t) bool) {
	descriptors, err := os.Open(dir + "/fd")
	if err != nil {
		return
	}
	defer descriptors.Close()
	numbers, _ := descriptors.Readdirnames(0)
	for _, number := range numbers {
		var link, st unix.Stat_t
		writable := unix.Fstatat(int(descriptors.Fd()), number, &link, unix.AT_SYMLINK_NOFOLLOW) == nil && link.Mode&unix.S_IWUSR != 0
		if !writable || unix.Fstatat(int(descriptors.Fd()), number, &st, 0) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG || !wanted(&st) {
			continue
		}
		uses[st.Ino] |= useOpen
		flags := openFlags(dir + "/fdinfo/" + number)
		if flags&unix.O_ACCMODE == unix.O_RDWR {
			uses[st.Ino] |= useMappable
		}
		if flags&unix.O_APPEND == 0 {
			uses[st.Ino] |= useInPlace
		}
		if flags&unix.O_DIRECT != 0 {
			uses[st.Ino] |= useDirect
		}
	}
}

// openFlags reads the flags of an open file: proc_pid_fdinfo(5).
func openFlags(fdinfo string) uint64 {
	text, _ := os.ReadFile(fdinfo)
	_, rest, _ := strings.Cut(string(text), "flags:\t")
	octal, _, _ := strings.Cut(rest, "\n")
	flags, _ := strconv.ParseUint(octal, 8, 64)
	return flags
}

// writersOfLargeFiles returns how any process of the device has files of this size or more open.
func writersOfLargeFiles(size int64) map[uint64]use {
	uses := map[uint64]use{}
	entries, _ := os.ReadDir("/proc") // tree.Open fails without it
	for _, entry := range entries {
		if _, err := strconv.Atoi(entry.Name()); err == nil {
			addOpenFiles(uses, "/proc/"+entry.Name(), func(st *unix.Stat_t) bool { return st.Size >= size })
		}
	}
	return uses
}
