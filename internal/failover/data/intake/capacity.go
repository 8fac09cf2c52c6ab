package intake

import (
	"fmt"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Estimates of memory, in bytes.
const (
	entryBytes  = 80  // an entry of a tree.Index, without its path and hashes
	hashBytes   = 8   // a block
	changeBytes = 300 // a changed path, while the journal is replayed
)

// Usage is what some entries take.
type Usage struct {
	Entries   int64 `json:"entries"`
	PathBytes int64 `json:"path_bytes"`
	Bytes     int64 `json:"bytes"`
	Blocks    int64 `json:"blocks"`
}

func (u *Usage) add(p string, size int64) {
	u.Entries++
	u.PathBytes += int64(len(p))
	u.Bytes += size
	u.Blocks += tree.Blocks(size)
}

func (u Usage) indexBytes() int64 { return u.Entries*entryBytes + u.PathBytes + u.Blocks*hashBytes }

func sum(all []Usage) (total Usage) {
	for _, u := range all {
		total.Entries += u.Entries
		total.PathBytes += u.PathBytes
		total.Bytes += u.Bytes
		total.Blocks += u.Blocks
	}
	return total
}

// check refuses an archive with this usage of each folder, unless the device can take it.
func (s *Survey) check(archive []Usage) error {
	if err := s.checkMemory(sum(archive)); err != nil {
		return err
	}
	return s.checkRoom(archive, min(sum(s.Usage).Bytes, sum(archive).Bytes))
}

func (s *Survey) checkMemory(archive Usage) error {
	lists := sum(s.Usage).indexBytes() + archive.indexBytes() + archive.Blocks*packstore.BlobMemory
	peak := lists + archive.indexBytes() + archive.Entries*changeBytes
	// Both lists must pass a tree.Budget. The peak comes while the program is stopped, and may take half as much again.
	share := int64(tree.MemoryShare(s.Memory))
	if lists > share || peak > share+share/2 {
		return fmt.Errorf("%s of memory is too little for %d entries with %s; import fewer files, or move the service to a larger device",
			format.Size(s.Memory), archive.Entries, format.Size(uint64(archive.Bytes)))
	}
	return nil
}

// checkRoom adds up the demands on each disk. The archive becomes a saved state, passes through the journal, and
// lands in the folders. Before that, the bytes replaced are saved.
func (s *Survey) checkRoom(archive []Usage, replaced int64) error {
	size := sum(archive).Bytes
	bytes := map[uint64]int64{s.StateDisk.Device: 2*size + replaced}
	inodes := map[uint64]int64{}
	for i, disk := range s.Disks {
		bytes[disk.Device] += max(archive[i].Blocks-s.Usage[i].Blocks, 0) * tree.BlockSize
		inodes[disk.Device] += max(archive[i].Entries-s.Usage[i].Entries, 0)
	}
	// Only the steps after the upload may use the reserve.
	bytes[s.StateDisk.Device] = max(bytes[s.StateDisk.Device], size+s.Reserve)
	for _, disk := range append([]Disk{s.StateDisk}, s.Disks...) {
		if need := bytes[disk.Device]; need > disk.Bytes {
			return fmt.Errorf("the disk of %s has %s free, and the import needs %s; make room there",
				disk.Dir, format.Size(uint64(disk.Bytes)), format.Size(uint64(need)))
		}
		if need := inodes[disk.Device]; need > disk.Inodes {
			return fmt.Errorf("the disk of %s has %d free inodes, and the import needs %d; see: df -i", disk.Dir, disk.Inodes, need)
		}
	}
	return nil
}
