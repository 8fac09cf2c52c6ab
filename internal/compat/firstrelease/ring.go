package firstrelease

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/edgeraft/edgeraft/raft"
)

const (
	sectorBytes = 4096
	// ringHeadBytes come before the first sector: the rest of the page in which the ring begins.
	ringHeadBytes = sectorBytes - 33
)

// sectorHead precedes the payload of a sector.
type sectorHead struct {
	Sum               uint32
	Version, _        uint8
	Length            uint16
	Epoch, Start      uint64
	Slot, First, Last uint32 // of this sector, and of the first and the last one of its save
	Cluster           raft.ClusterID
	Term              raft.Term
	Vote              [raft.NodeIDLen]byte
	Commit            raft.Index
}

func decodeSector(b []byte, seed uint32) (head sectorHead, payload []byte, intact bool) {
	start, err := binary.Decode(b, littleEndian, &head)
	end := start + int(head.Length)
	if err != nil || end > len(b) || head.Sum != crc32.Update(seed, castagnoli, b[4:end]) {
		return head, nil, false
	}
	return head, b[start:end], true
}

// readRing applies the saves since the last transaction. An incomplete last save was never
// acknowledged, and is ignored. A save after an incomplete one proves damage.
func (l *Log) readRing(ring []byte, epoch uint64, seed uint32) error {
	if len(ring) <= ringHeadBytes || (len(ring)-ringHeadBytes)%sectorBytes != 0 {
		return errors.New("the ring is missing or cut off")
	}
	sectors := ring[ringHeadBytes:]
	var save []byte
	next := uint32(1) // slot 0 has the boot counter
	for slot := next; int(slot) < len(sectors)/sectorBytes; slot++ {
		head, payload, intact := decodeSector(sectors[slot*sectorBytes:][:sectorBytes], seed)
		switch {
		case !intact || head.Slot != slot || head.Epoch < epoch:
			continue
		case head.Epoch > epoch:
			return errors.New("the newest transaction is missing")
		case head.First > next:
			return fmt.Errorf("slot %d of the ring is unreadable, and slot %d has a later save", next, slot)
		case slot != next:
			continue
		}
		next++
		save = append(save, payload...)
		if slot == head.Last {
			if err := l.readRecords(save); err != nil {
				return err
			}
			l.stored.State = raft.HardState{Cluster: head.Cluster, Term: head.Term, Commit: head.Commit}
			save = nil
		}
	}
	return nil
}
