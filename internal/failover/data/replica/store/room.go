package store

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/retention"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/trash"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// ErrFull means that the Store has refused data. It still has its last version.
var ErrFull = saved.ErrFull

const (
	// reserveInodes are left to other programs, and to the private directory.
	reserveInodes = 64
	// A takeover needs this much besides the replay, for the state, the hashes and a restore point.
	takeoverBytes  = 64 << 10
	takeoverInodes = 8
)

// demand is an amount of room on a disk.
type demand struct{ bytes, inodes int64 }

// free returns all the room that this process could take on the disk of a directory.
func free(dir string) (all demand, forUsers int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return all, 0, fmt.Errorf("%s: %w", dir, err)
	}
	forUsers = int64(st.Bavail) * int64(st.Bsize)
	all = demand{bytes: forUsers, inodes: int64(min(st.Ffree, math.MaxInt32))}
	if os.Geteuid() == 0 {
		// ext4 counts blocks as free that it gives to nobody: 2 % of the device, up to 4,096. Blocks lacks the
		// overhead of the file system, and a few more blocks stay unused, so this takes more.
		withheld := min(st.Blocks/30, 4096+256)
		all.bytes = max(forUsers, (int64(st.Bfree)-int64(withheld))*int64(st.Bsize))
	}
	if st.Files == 0 { // btrfs and others have no limit
		all.inodes = math.MaxInt32
	}
	return all, forUsers, nil
}

// room returns the bytes that the private directory may still take. It may be negative.
func (s *Store) room() int64 {
	_, forUsers, _ := free(s.path()) // after an error there is none
	return forUsers - s.Reserve
}

func errNeeds(dir string, missing int64) error {
	const step = 16 << 20 // keeps the text steady
	return fmt.Errorf("%w: %s needs %s more", ErrFull, dir, format.Size(uint64(missing/step+1)*step))
}

func errNoInodes(dir string) error {
	return fmt.Errorf("%w: %s has too few inodes for the files; see: df -i", ErrFull, dir)
}

// makeRoom drops the oldest restore points until the demand fits beside the reserve, unless that would not
// be enough.
func (s *Store) makeRoom(dir string, need demand) error {
	all, forUsers, err := free(dir)
	if err != nil {
		return err
	}
	if missing := need.inodes + reserveInodes - all.inodes; need.inodes > 0 && missing > 0 {
		if s.states.Trash().Taken(dir).Files < missing {
			return errNoInodes(dir)
		}
		if err := s.states.TrimTrash(dir, trash.Amount{Files: missing}, nil); err != nil {
			return err
		}
	}
	if need.bytes <= max(forUsers-s.Reserve, 0) {
		return nil
	}
	return s.freeBytes(dir, need.bytes-forUsers+s.Reserve)
}

func (s *Store) freeBytes(dir string, missing int64) error {
	if s.states.Freeable(dir) < missing || s.restoring {
		return errNeeds(dir, missing)
	}
	left, err := s.states.Free(context.Background(), saved.Need{Dir: dir, Bytes: missing, Level: retention.Urgent})
	if err != nil {
		return err
	}
	if left > 0 {
		return errNeeds(dir, left)
	}
	return nil
}

// journalCrowds reports whether the versions in the journal hold so much room that the next ones might take that of the
// restore points. Until the replay, new files count twice, and removed ones cannot be given up.
func (s *Store) journalCrowds() bool {
	const share = 8
	if !s.hashesFit() {
		return false
	}
	held := max(s.growth.bytes+s.journal.Committed(), s.hashes.Used()-s.index.Used())
	return held > max(s.room(), tree.MaxBatch)/share
}

// MakeWay gives the programs their reserve back once they have used a quarter of it. It may be called while the program runs.
func (s *Store) MakeWay(ctx context.Context) error {
	for _, dir := range append([]string{s.Dir}, s.Layout.Dirs...) {
		all, forUsers, err := free(dir)
		if err != nil {
			continue // a missing folder has a finding of its own
		}
		if err := s.states.TrimTrash(dir, trash.Amount{Files: reserveInodes/2 - all.inodes}, nil); err != nil {
			return err
		}
		if missing := s.Reserve - forUsers; missing > s.Reserve/4 {
			if err := s.states.FreeForProgram(ctx, dir, missing); err != nil {
				return err
			}
		}
	}
	return nil
}

// fitReplay checks that a replay, which must not stop halfway, finds its room. It may use the reserve.
// short gets the bytes that are missing on a disk.
func (s *Store) fitReplay(need demand, short func(dir string, missing int64) error) error {
	for _, dir := range append([]string{s.Dir}, s.Layout.Dirs...) {
		all, _, err := free(dir)
		if err != nil {
			return err
		}
		wanted := demand{takeoverBytes, takeoverInodes}
		if dir != s.Dir && s.receivesOn(dir) {
			wanted.bytes += need.bytes
			wanted.inodes += need.inodes
		}
		if wanted.inodes > all.inodes {
			return errNoInodes(dir)
		}
		if wanted.bytes <= all.bytes {
			continue
		}
		if err := short(dir, wanted.bytes-all.bytes); err != nil {
			return err
		}
	}
	return nil
}

// receivesOn reports whether all growth of the folders lands on the disk of one of them.
func (s *Store) receivesOn(dir string) bool {
	for _, other := range s.Layout.Dirs {
		if tree.MountOf(other) != tree.MountOf(dir) {
			return false
		}
	}
	return true
}

// Obstacle returns the reason why a takeover would fail, or nil.
func (s *Store) Obstacle() error {
	if err := s.viewerObstacle(); err != nil {
		return err
	}
	return s.fitReplay(s.growth, func(dir string, missing int64) error {
		if s.states.Freeable(dir) >= missing {
			return nil
		}
		return errNeeds(dir, missing)
	})
}

// Space tells how much room the program has on this device.
type Space int

// The values of Space.
const (
	Full  Space = iota // its writes fail, or are about to
	Tight              // a copy could not grow
	Roomy
)

// A disk is Full with less than one part in fullShare of the reserve. A write that fails may leave that much.
const fullShare = 128

// Space returns that of the fullest disk with a folder. It leaves out what only root may use, and may be called at any time.
func (c Config) Space() Space {
	reserve := c.Reserved()
	space := Roomy
	for _, dir := range c.Layout.Dirs {
		switch all, forUsers, err := free(dir); {
		case err != nil:
			space = min(space, Tight)
		case forUsers < reserve/fullShare || all.inodes == 0:
			space = Full
		case forUsers < reserve || all.inodes < reserveInodes:
			space = min(space, Tight)
		}
	}
	return space
}

// IsFull reports whether an error is a lack of room.
func IsFull(err error) bool { return saved.IsFull(err) }

// Reserved returns the bytes of a disk that are left to other programs.
func (c Config) Reserved() int64 { return cmp.Or(c.Reserve, defaultReserve) }
