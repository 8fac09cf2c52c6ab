package store

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// ErrFull means that the Store has refused data. It still has its last version.
var ErrFull = errors.New("the disk is full")

// room returns the bytes that the Store may still use on the disk of a directory. It may be negative.
func (s *Store) room(dir string) (int64, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, fmt.Errorf("%s: %w", dir, err)
	}
	return int64(st.Bavail)*int64(st.Bsize) - s.Reserve, nil
}

// makeRoom drops the oldest restore points until the bytes fit, unless that would not be enough.
func (s *Store) makeRoom(dir string, bytes int64) error {
	room, err := s.room(dir)
	if err != nil || bytes <= max(room, 0) {
		return err
	}
	missing := bytes - room
	if points := s.Points(); tree.MountOf(dir) == tree.MountOf(s.Dir) && sizeOf(points) >= missing {
		return s.prunePoints(points, sizeOf(points)-missing)
	}
	const step = 16 << 20 // keeps the text steady
	return fmt.Errorf("%w: %s needs %s more", ErrFull, dir, format.Size(uint64(missing/step+1)*step))
}
