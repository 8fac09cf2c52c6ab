package sqlite

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
)

// The program owns the three files, so they may contain anything.
func FuzzWAL(f *testing.F) {
	valid := make([]byte, walHeaderBytes+frameHeaderBytes+MinPageSize)
	valid[walHeaderBytes+3] = 2
	f.Add(uint16(MinPageSize), uint32(1), uint32(2), valid)
	f.Add(uint16(1), ^uint32(0), ^uint32(0), valid)
	f.Add(uint16(0), uint32(1), uint32(0), valid)
	file, err := os.Create(filepath.Join(f.TempDir(), "wal"))
	if err != nil {
		f.Fatal(err)
	}
	defer file.Close()
	f.Fuzz(func(t *testing.T, pageSize uint16, frames, pages uint32, wal []byte) {
		if _, err := file.WriteAt(wal, 0); err != nil || file.Truncate(int64(len(wal))) != nil {
			t.Fatal(err)
		}
		h, ok := parseHeader(indexWith(pageSize, frames, pages))
		if pageSize == MinPageSize && !ok {
			t.Fatal("a valid header is refused")
		}
		if !ok {
			return
		}
		read, whole := h.readFrames(file, 0)
		if !whole {
			return
		}
		h.hasNextFrame(file)
		follower := newFollower(file, file, file)
		follower.group = new(Group)
		follower.adopt(h, true, read)
		s := Snapshot{follower}
		changed, size := s.TakeChanges()
		if s.Size() < 0 || len(changed) > len(wal)/MinPageSize+1 {
			t.Fatalf("%d bytes of WAL give %d pages and the size %d", len(wal), len(changed), s.Size())
		}
		for _, page := range changed {
			if n, err := s.ReadAt(make([]byte, 700), int64(page)*size+1); err == nil && n != 700 {
				t.Fatalf("a read of %d bytes", n)
			}
		}
	})
}

func indexWith(pageSize uint16, frames, pages uint32) *[indexHeaderBytes]byte {
	b := [indexHeaderBytes]byte{12: 1}
	order := binary.NativeEndian
	order.PutUint32(b[0:], indexVersion)
	order.PutUint16(b[14:], pageSize)
	order.PutUint32(b[16:], frames)
	order.PutUint32(b[20:], pages)
	for at := 0; at < 40; at += 4 {
		order.PutUint32(b[40+at%8:], order.Uint32(b[40:])+order.Uint32(b[44:])+order.Uint32(b[at:]))
	}
	copy(b[indexCopyBytes:], b[:indexCopyBytes])
	return &b
}
