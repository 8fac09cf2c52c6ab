package comms

import (
	"encoding/binary"
	"time"
)

// delayedAckHeader is the length of a delayed ack without its bitmap, and maxDelayedAck is the length with the whole
// bitmap.
const (
	delayedAckHeader = 1 + 4 + 2 + 1
	maxDelayedAck    = delayedAckHeader + ackSpan/8
)

// appendDelayedAck appends a packet of kindDelayedAck, to which the caller may append a piece. Most short messages
// carry such an ack, so equal bytes at the end of the bitmap are sent only once. Without loss, a single byte remains.
func appendDelayedAck(dst []byte, a ack, delay time.Duration) []byte {
	var bits [ackSpan / 8]byte
	for age := range uint32(ackSpan) {
		if a.has(a.newest - age) {
			bits[age/8] |= 1 << (age % 8)
		}
	}
	length := len(bits)
	for length > 1 && bits[length-1] == bits[length-2] {
		length--
	}
	// Any longer delay was not intended, so it stays a part of the measured round trip.
	delay = min(max(delay, 0), maxAckDelay)
	dst = binary.BigEndian.AppendUint32(append(dst, kindDelayedAck), a.newest)
	dst = binary.BigEndian.AppendUint16(dst, uint16(delay.Microseconds()))
	return append(append(dst, byte(length)), bits[:length]...)
}

// parseDelayedAck parses a packet of kindDelayedAck. rest is empty, or a packet of kindPiece.
func parseDelayedAck(b []byte) (a ack, delay time.Duration, rest []byte, ok bool) {
	if len(b) < delayedAckHeader {
		return ack{}, 0, nil, false
	}
	length := int(b[7])
	bits := b[delayedAckHeader:]
	if length == 0 || length > min(len(bits), len(a.stored)) {
		return ack{}, 0, nil, false
	}
	a.newest = binary.BigEndian.Uint32(b[1:])
	for age := range ackSpan {
		if bits[min(age/8, length-1)]&(1<<(age%8)) != 0 {
			a.set(a.newest - uint32(age))
		}
	}
	delay = time.Duration(binary.BigEndian.Uint16(b[5:])) * time.Microsecond
	rest = bits[length:]
	return a, delay, rest, len(rest) == 0 || rest[0] == kindPiece
}
