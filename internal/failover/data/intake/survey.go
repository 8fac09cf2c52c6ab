package intake

import (
	"context"
	"fmt"
	"math"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/memory"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

const (
	// surveyTime ends the walk well before a relayed call times out.
	surveyTime = 20 * time.Second
	// listBytes limits each of the two lists of a Survey, so that it fits into a relayed answer.
	listBytes = 48 << 10
)

// Survey describes the present data of a device, and its capacity.
type Survey struct {
	// Landmarks is a tree.Batch with the folders, the entries at their top, and those with another owner than their directory.
	Landmarks []byte `json:"landmarks"`
	// Partial is true if names at the top may be missing.
	Partial bool `json:"partial,omitempty"`
	// Exclude has the patterns of the service. It is never nil, which release 0.7 would take for unknown patterns.
	Exclude []string `json:"exclude"`
	// Usage has the present data, and Disks the disk, of each folder.
	Usage []Usage `json:"usage"`
	Disks []Disk  `json:"disks"`
	// StateDisk has the journal and the saved states. Those leave Reserve bytes of it to other programs.
	StateDisk Disk   `json:"state_disk"`
	Reserve   int64  `json:"reserve"`
	Memory    uint64 `json:"memory"`
}

// Disk is the free space of a file system.
type Disk struct {
	Dir    string `json:"dir"`
	Device uint64 `json:"device"`
	Bytes  int64  `json:"bytes"`
	Inodes int64  `json:"inodes"`
}

// TakeSurvey examines the folders of this device, and the private directory stateDir.
func TakeSurvey(ctx context.Context, layout tree.Layout, stateDir string, reserve int64) (Survey, error) {
	stateDisk, err := diskOf(stateDir)
	if err != nil {
		return Survey{}, err
	}
	s := Survey{Usage: make([]Usage, len(layout.Dirs)), StateDisk: stateDisk, Reserve: reserve, Memory: memory.Limit()}
	s.Exclude = append([]string{}, layout.Exclude...)
	for _, dir := range layout.Dirs {
		disk, err := diskOf(dir)
		if err != nil {
			return Survey{}, err
		}
		s.Disks = append(s.Disks, disk)
	}
	folders, err := tree.Open(layout)
	if err != nil {
		s.Partial = true // whether a missing folder is an obstacle is for the import to say
		return s, nil
	}
	defer folders.Close()
	s.walk(ctx, folders)
	return s, nil
}

// walk takes what it can read in time. An import must also be able to replace damaged data.
func (s *Survey) walk(ctx context.Context, folders *tree.Folders) {
	var roots, names, owners tree.Batch
	dirOwners := map[string]string{}
	visit := func(p string, e *tree.Entry) error {
		s.Usage[folderOf(p)].add(p, e.Size)
		if e.Kind == tree.Dir {
			dirOwners[p] = e.Owner
		}
		put := tree.Op{Verb: tree.Put, Path: p, Meta: e.Plain()}
		switch {
		case tree.IsRoot(p):
			put.Meta = e.Meta
			roots.Add(put)
		case e.Owner != dirOwners[path.Dir(p)] && len(owners.Bytes) < listBytes:
			owners.Add(put)
		case !tree.IsRoot(path.Dir(p)):
		case len(names.Bytes) < listBytes:
			names.Add(put)
		default:
			s.Partial = true
		}
		return nil
	}
	for _, root := range folders.Roots() {
		walking, cancel := context.WithTimeout(ctx, surveyTime/time.Duration(len(s.Usage)))
		if folders.Walk(walking, root, visit) != nil {
			s.Partial = true
		}
		cancel()
	}
	s.Landmarks = slices.Concat(roots.Bytes, names.Bytes, owners.Bytes)
}

func diskOf(dir string) (Disk, error) {
	existing := storage.Nearest(dir)
	var file unix.Stat_t
	if err := unix.Stat(existing, &file); err != nil {
		return Disk{}, fmt.Errorf("stat %s: %w", dir, err)
	}
	var system unix.Statfs_t
	if err := unix.Statfs(existing, &system); err != nil {
		return Disk{}, fmt.Errorf("read the free space of %s: %w", dir, err)
	}
	disk := Disk{Dir: dir, Device: uint64(file.Dev), Bytes: int64(system.Bavail) * int64(system.Bsize), Inodes: math.MaxInt32}
	if system.Files != 0 { // btrfs and others have no limit
		disk.Inodes = int64(min(system.Ffree, math.MaxInt32))
	}
	return disk, nil
}
