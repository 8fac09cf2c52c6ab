package packstore

import (
	"encoding/binary"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

func appendBytes(b, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(data))), data...)
}

func appendHashes(b []byte, hashes []uint64) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(hashes)))
	for _, hash := range hashes {
		b = binary.BigEndian.AppendUint64(b, hash)
	}
	return b
}

// decoder reads numbers, hashes and byte strings. Beyond the end of its input it returns zeros, and sets err.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) more() bool     { return d.err == nil && len(d.rest) > 0 }
func (d *decoder) number() uint32 { return binary.BigEndian.Uint32(d.take(numberBytes)) }
func (d *decoder) hash() uint64   { return binary.BigEndian.Uint64(d.take(hashBytes)) }
func (d *decoder) bytes() []byte  { return d.take(int64(d.number())) }

func (d *decoder) hashes() []uint64 {
	words := d.take(int64(d.number()) * hashBytes)
	hashes := make([]uint64, 0, len(words)/hashBytes)
	for word := range slices.Chunk(words, hashBytes) {
		hashes = append(hashes, binary.BigEndian.Uint64(word))
	}
	return hashes
}

func (d *decoder) take(n int64) []byte {
	if n > int64(len(d.rest)) {
		d.err = tree.ErrMalformed
		return make([]byte, hashBytes)
	}
	taken := d.rest[:n]
	d.rest = d.rest[n:]
	return taken
}
