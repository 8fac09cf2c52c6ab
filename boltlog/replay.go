package boltlog

import (
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
)

// replay applies the saves in all, which has the ring's slots in order, to c, up
// to the first gap. After a gap only sectors of the save that a power cut
// interrupted are allowed. Any other sector belongs to an acknowledged save,
// which means damage.
func (r *ring) replay(all []byte, c *content) error {
	slot := func(i int) (sector, bool) {
		s, ok := decodeSector(all[i*sectorSize:(i+1)*sectorSize], r.seed)
		return s, ok && s.slot == uint32(i)
	}
	if err := c.bootFrom(slot(bootSlot)); err != nil {
		return err
	}
	var save sector   // first sector of the current save
	var stream []byte // payload of the current save so far
	at, end := firstSlot, uint64(0)
	for ; at < r.slots; at++ {
		s, ok := slot(at)
		if !ok || s.epoch != c.ring.Epoch || s.start != end {
			break
		}
		if s.slot == s.first {
			save, stream = s, nil
		} else if s.first != save.first || s.last != save.last {
			break
		}
		end += uint64(len(s.payload))
		stream = append(stream, s.payload...)
		if s.slot < s.last {
			continue
		}
		if err := c.apply(s.state, stream); err != nil {
			return fmt.Errorf("slot %d of the ring: %w", at, err)
		}
		c.inRing = Written{Bytes: uint64(at) * sectorSize, Syncs: c.inRing.Syncs + 1}
	}
	for i := at; i < r.slots; i++ {
		s, ok := slot(i)
		switch {
		case s.otherVersion:
			return fmt.Errorf("%w: slot %d of the ring", ErrVersion, i)
		case !ok || s.epoch < c.ring.Epoch:
		case s.epoch > c.ring.Epoch:
			return fmt.Errorf("%w: slot %d of the ring is of epoch %d, and the newest whole transaction of epoch %d",
				ErrDamaged, i, s.epoch, c.ring.Epoch)
		case int(s.first) > at:
			return fmt.Errorf("%w: slot %d of the ring is not readable, and a later save in slot %d is", ErrDamaged, at, i)
		}
	}
	return nil
}

// bootFrom takes the number of the last boot from the boot sector, if that
// sector is intact. The sector is ahead of the database if a crash interrupted
// Open, or if the meta page of the boot's transaction was damaged later.
func (c *content) bootFrom(s sector, whole bool) error {
	if !whole || len(s.payload) != 8 {
		return nil
	}
	if s.epoch > c.ring.Epoch+1 {
		return fmt.Errorf("%w: it was opened for epoch %d, and the newest whole transaction is of epoch %d",
			ErrDamaged, s.epoch, c.ring.Epoch)
	}
	c.device.Boot = max(c.device.Boot, order.Uint64(s.payload))
	return nil
}

// apply applies one save to c. The first entry of a save may replace stored
// entries.
func (c *content) apply(state raft.HardState, records []byte) error {
	for first := true; len(records) > 0; first = false {
		e, r, rest, err := nextRecord(records)
		if err != nil {
			return err
		}
		last := c.lastEntry()
		if e.Index != last+1 && (!first || e.Index < c.ring.First || e.Index > last) {
			return fmt.Errorf("%w: after entry %d there is entry %d", ErrDamaged, last, e.Index)
		}
		c.stored.Entries = append(c.stored.Entries[:e.Index-c.ring.First], e)
		c.unsealed = append(before(c.unsealed, e.Index), r)
		records = rest
	}
	c.stored.State = state
	return nil
}
