package sqlite

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"golang.org/x/sys/unix"
)

// SQLite changes only those pages of a database file that are in its WAL. The last connection removes the WAL
// and its index, but the Follower still has them open. So it can name the changes up to the very end.

// checkpointsOffset is the place in the header of the WAL that counts its resets.
const checkpointsOffset = 12

// Closing reports whether a connection has the database for itself, as the last one does for its checkpoint.
func (f *Follower) Closing() bool { return lockOfOthers(f.db, sharedLock) == unix.F_WRLCK }

// Remainder ends the Follower. It returns the pages in which the database file may now differ from the last
// Snapshot, in order. ok is false if the Follower may have missed a frame, or another write.
func (f *Follower) Remainder() (pages []uint32, pageSize int64, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = f.fail(ErrClosed)
	h, ok := f.header()
	if !ok || h.salt != f.head.salt || h.frames < f.head.frames || f.isOverwritten(h) {
		return nil, 0, false
	}
	if h.frames == 0 {
		return slices.Sorted(maps.Keys(f.changed)), f.pageSize, true
	}
	// A connection in exclusive mode may have added frames without the index.
	all := h.commit
	all.frames = math.MaxUint32
	var frames uint32
	all.readFrames(f.wal, 0, func(_, page uint32) {
		f.changed[page] = true
		frames++
	})
	return slices.Sorted(maps.Keys(f.changed)), h.pageSize, frames >= h.frames && (f.pageSize == 0 || f.pageSize == h.pageSize)
}

// lastLook takes note of a reset that the locks have allowed, just before they are released.
func (f *Follower) lastLook() {
	h, ok := f.header()
	if !ok || h.salt == f.head.salt || !f.noBackfill || f.noReset != 0 {
		return
	}
	// A reset counts the first half of the salt up. The first frame of a new WAL makes it random.
	next := binary.BigEndian.Uint32(h.salt[:]) == binary.BigEndian.Uint32(f.head.salt[:])+1
	var resets [4]byte
	_, err := f.wal.ReadAt(resets[:], checkpointsOffset)
	if first := f.head.frames == 0 && h.frames > 0 && err == nil && resets == [4]byte{}; next || first {
		f.head.salt = h.salt
		f.head.frames = 0
		f.head.backfilled = 0
	}
}
