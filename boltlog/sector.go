package boltlog

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/edgeraft/edgeraft/raft"
)

// A sector is the unit of writes to the ring: one page, and one block of the
// file system. It has a CRC-32C, a head and the payload. The checksum covers the
// ring's ID, the head and the payload.
const (
	sectorSize    = pageSize
	checksumLen   = 4
	sectorHead    = checksumLen + 80        // the checksum and the head, in bytes
	sectorRoom    = sectorSize - sectorHead // bytes of payload
	sectorVersion = 1
)

var (
	order      = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// head is the stored form of a sector's head.
type head struct {
	Version, _        uint8
	Payload           uint16 // length in bytes
	Epoch, Start      uint64 // Start is the offset of the payload in the epoch's stream
	Slot, First, Last uint32 // of this sector, and of the first and the last sector of its save
	Cluster           raft.ClusterID
	Term              raft.Term
	Vote              [raft.NodeIDLen]byte // zeros: no vote
	Commit            raft.Index
}

// sector is one sector of a save.
type sector struct {
	otherVersion      bool // intact, but written by another release
	epoch, start      uint64
	slot, first, last uint32
	state             raft.HardState
	payload           []byte
}

// encode writes head and checksum of the sector into b, which has sectorSize
// bytes. The payload is already in its place in b, and has used bytes. seed
// identifies the ring.
func (s *sector) encode(b []byte, used int, seed uint32) {
	h := head{
		Version: sectorVersion, Payload: uint16(used), Epoch: s.epoch, Start: s.start, Slot: s.slot, First: s.first, Last: s.last,
		Cluster: s.state.Cluster, Term: s.state.Term, Commit: s.state.Commit,
	}
	copy(h.Vote[:], s.state.Vote)
	_, _ = binary.Encode(b[checksumLen:], order, &h) // it has a fixed length
	clear(b[sectorHead+used:])
	order.PutUint32(b, crc32.Update(seed, castagnoli, b[checksumLen:sectorHead+used]))
}

// decodeSector decodes b, which has sectorSize bytes. It reports whether b is an
// intact sector of the ring that seed identifies. The payload is a part of b.
func decodeSector(b []byte, seed uint32) (sector, bool) {
	var h head
	_, _ = binary.Decode(b[checksumLen:], order, &h)
	used := int(h.Payload)
	if used > sectorRoom || crc32.Update(seed, castagnoli, b[checksumLen:sectorHead+used]) != order.Uint32(b) {
		return sector{}, false
	}
	s := sector{
		epoch: h.Epoch, start: h.Start, slot: h.Slot, first: h.First, last: h.Last,
		state:   raft.HardState{Cluster: h.Cluster, Term: h.Term, Vote: raft.NodeID(bytes.TrimRight(h.Vote[:], "\x00")), Commit: h.Commit},
		payload: b[sectorHead : sectorHead+used],
	}
	s.otherVersion = h.Version != sectorVersion
	valid := s.state.Vote == "" || s.state.Vote.Valid()
	return s, valid && h.Version == sectorVersion && s.first <= s.slot && s.slot <= s.last
}

// sectorsFor returns the number of sectors of a save with this many bytes of
// payload. A save without payload needs one sector for its hard state.
func sectorsFor(payload int) int {
	return max(1, (payload+sectorRoom-1)/sectorRoom)
}
