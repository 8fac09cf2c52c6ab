package comms

import (
	"encoding/binary"

	"github.com/edgeraft/edgeraft/raft/wire"
)

// lane is one of the queues of a flow. The values are part of the wire format.
type lane uint8

const (
	laneRaft lane = iota
	laneSmallPosts
	laneLargePosts
	// laneUnordered has messages of one piece, which are delivered as they arrive. All other lanes
	// deliver in order.
	laneUnordered
	laneCount
)

// lanesByPriority orders the lanes. A lane sends only while the lanes before it have nothing to send.
var lanesByPriority = [laneCount]lane{laneUnordered, laneRaft, laneSmallPosts, laneLargePosts}

const (
	// pieceHeader is the length of a piece without its data.
	pieceHeader = 1 + 4 + 1 + 4 + 1 + 2 + 2 + 4
	// The flags share a byte with the lane.
	flagWantsAck = 0x80
	flagShort    = 0x40
)

// piece is a part of a message in a flow. Each piece except the last has size bytes of data. All
// counters have a random start and wrap around.
type piece struct {
	// number counts the packets of the flow. A repeated piece gets a new number.
	number uint32
	lane   lane
	// wantsAck asks for an ack at once.
	wantsAck bool
	// short marks the first copy of a short message, whose ack may wait for maxAckDelay.
	short bool
	// message counts the messages of the lane.
	message uint32
	// earlier is the number of messages before this message that the sender still has in the lane.
	earlier int
	index   int
	size    int
	// total is the size of the whole message, in bytes.
	total int
}

// appendPieceHeader appends a packet of kindPiece without its data.
func appendPieceHeader(dst []byte, p piece) []byte {
	flags := byte(p.lane)
	if p.wantsAck {
		flags |= flagWantsAck
	}
	if p.short {
		flags |= flagShort
	}
	dst = binary.BigEndian.AppendUint32(append(dst, kindPiece), p.number)
	dst = binary.BigEndian.AppendUint32(append(dst, flags), p.message)
	dst = binary.BigEndian.AppendUint16(append(dst, byte(p.earlier)), uint16(p.index))
	dst = binary.BigEndian.AppendUint16(dst, uint16(p.size))
	return binary.BigEndian.AppendUint32(dst, uint32(p.total))
}

// parsePiece parses a packet of kindPiece. The data shares its memory with b.
func parsePiece(b []byte) (p piece, data []byte, ok bool) {
	if len(b) <= pieceHeader {
		return piece{}, nil, false
	}
	total := binary.BigEndian.Uint32(b[15:])
	p = piece{
		number:   binary.BigEndian.Uint32(b[1:]),
		lane:     lane(b[5] &^ (flagWantsAck | flagShort)),
		wantsAck: b[5]&flagWantsAck != 0,
		short:    b[5]&flagShort != 0,
		message:  binary.BigEndian.Uint32(b[6:]),
		earlier:  int(b[10]),
		index:    int(binary.BigEndian.Uint16(b[11:])),
		size:     int(binary.BigEndian.Uint16(b[13:])),
		total:    int(total),
	}
	if p.lane >= laneCount || p.earlier >= maxOpen || p.size < minFragment || total > wire.MaxMessage {
		return piece{}, nil, false
	}
	if p.lane == laneUnordered && p.total > p.size {
		return piece{}, nil, false
	}
	data = b[pieceHeader:]
	return p, data, p.index < fragmentCount(p.total, p.size) && len(data) == min(p.size, p.total-p.index*p.size)
}

// ackSpan is the number of packets that an ack covers. It is more than four bursts, so the next ack makes up for a lost
// ack.
const ackSpan = 256

// ack tells which of the last packets of a flow the receiver has stored.
type ack struct {
	newest uint32
	// stored is a ring of bits, indexed by the number of the packet.
	stored [ackSpan / 8]byte
}

// has reports whether a packet is acknowledged.
func (a *ack) has(number uint32) bool {
	return a.newest-number < ackSpan && a.stored[number%ackSpan/8]&(1<<(number%8)) != 0
}

// add acknowledges a packet. A number that is far from the others starts the ack anew, because the
// sender has a new flow.
func (a *ack) add(number uint32) {
	switch begun := a.has(a.newest); {
	case begun && a.newest-number < ackSpan:
	case begun && number-a.newest < ackSpan:
		for a.newest != number {
			a.newest++
			a.stored[a.newest%ackSpan/8] &^= 1 << (a.newest % 8)
		}
	default:
		*a = ack{newest: number}
	}
	a.set(number)
}

func (a *ack) set(number uint32) { a.stored[number%ackSpan/8] |= 1 << (number % 8) }

// appendAck appends a packet of kindAck.
func appendAck(dst []byte, a ack) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, kindAck), a.newest)
	return append(dst, a.stored[:]...)
}

// parseAck parses a packet of kindAck.
func parseAck(b []byte) (a ack, ok bool) {
	if len(b) != 1+4+len(a.stored) {
		return ack{}, false
	}
	a.newest = binary.BigEndian.Uint32(b[1:])
	copy(a.stored[:], b[5:])
	return a, true
}
