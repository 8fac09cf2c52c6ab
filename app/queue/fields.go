package queue

import "encoding/binary"

// maxHeaderBytes holds the header of a job in any version.
const maxHeaderBytes = 96

// fieldCodec moves big-endian fields out of its buffer or into it, so that one list of fields serves both directions.
// Reflection, as in binary.Decode, would take as long as all other work on a job.
type fieldCodec struct {
	reading bool
	buffer  [maxHeaderBytes]byte
	// at is the number of bytes that have been moved.
	at int
}

func (c *fieldCodec) next(size int) []byte {
	c.at += size
	return c.buffer[c.at-size : c.at]
}

func (c *fieldCodec) raw(v []byte) {
	if c.reading {
		copy(v, c.next(len(v)))
	} else {
		copy(c.next(len(v)), v)
	}
}

func (c *fieldCodec) flag(v *bool) {
	if b := c.next(1); c.reading {
		*v = b[0] != 0
	} else if *v {
		b[0] = 1
	}
}

func (c *fieldCodec) u8(v *uint8) {
	if b := c.next(1); c.reading {
		*v = b[0]
	} else {
		b[0] = *v
	}
}

func (c *fieldCodec) u16(v *uint16) {
	if b := c.next(2); c.reading {
		*v = binary.BigEndian.Uint16(b)
	} else {
		binary.BigEndian.PutUint16(b, *v)
	}
}

func (c *fieldCodec) u32(v *uint32) {
	if b := c.next(4); c.reading {
		*v = binary.BigEndian.Uint32(b)
	} else {
		binary.BigEndian.PutUint32(b, *v)
	}
}

func (c *fieldCodec) u64(v *uint64) {
	if b := c.next(8); c.reading {
		*v = binary.BigEndian.Uint64(b)
	} else {
		binary.BigEndian.PutUint64(b, *v)
	}
}
