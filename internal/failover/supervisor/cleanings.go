package supervisor

import "syscall"

// A disk is full with less than fullBelow bytes for other users than root, and cleaned from cleanedFrom on.
const (
	fullBelow   = 4 << 20
	cleanedFrom = 4 * fullBelow
)

// cleanings counts how often a full disk has been cleaned, which repairs a service that has failed for lack of room.
type cleanings struct {
	full  map[string]bool // by a folder on the disk
	count int
}

// look returns the count after a look at the disks of some folders.
func (c *cleanings) look(folders []string) int {
	for _, folder := range folders {
		var disk syscall.Statfs_t
		if syscall.Statfs(folder, &disk) == nil {
			c.note(folder, disk.Bavail*uint64(disk.Bsize))
		}
	}
	return c.count
}

func (c *cleanings) note(folder string, free uint64) {
	switch {
	case free < fullBelow:
		c.full[folder] = true
	case free >= cleanedFrom && c.full[folder]:
		delete(c.full, folder)
		c.count++
	}
}
