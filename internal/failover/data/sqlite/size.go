package sqlite

import (
	"bytes"
	"encoding/binary"
	"os"
)

// HasAllPages reports whether a database is as long as its header says, which one that is being copied is not.
func HasAllPages(db *os.File) bool {
	var header [32]byte
	info, err := db.Stat()
	if err != nil {
		return false
	}
	if _, err := db.ReadAt(header[:], 0); err != nil || !bytes.HasPrefix(header[:], []byte("SQLite format 3\x00")) {
		return false
	}
	pageSize := int64(binary.BigEndian.Uint16(header[16:]))
	if pageSize == 1 {
		pageSize = 1 << 16
	}
	return info.Size() >= pageSize*int64(binary.BigEndian.Uint32(header[28:]))
}
