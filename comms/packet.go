package comms

import (
	"encoding/binary"
	"net/netip"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// The kinds of decrypted packets. After its kind, a packet has these fields, with big-endian
// numbers:
//
//	message    the message, encoded by package wire; or postMarker and the data of a post
//	fragment   ID of the message (8 bytes), index (2), data length of the other fragments (4), total length (4), data
//	missing    ID of the message (8), then runs: first index (2), count (2)
//	where-is   device ID (16)
//	address    device ID (16), IP (0, 4 or 16), port (2, little-endian)
//	told       data of the program
//	probe      a number (8), then zeros up to any length
//	echo       the number of the probe (8), then as many zeros
//	offer      1 to ask for an answer, or 2 to answer. Further bytes are ignored.
//	piece      number of the packet (4), lane (1; plus 128: asks for an ack; plus 64: short), number of the message (4),
//	           earlier messages in the lane (1), index (2), data length of the other pieces (2), total length (4), data
//	ack        number of the newest packet (4), bits for the 256 packets up to it (32): packet n has bit n%8 of byte n%256/8
//	delayed    an ack: number of the newest packet (4), microseconds since it arrived (2), length of the bits (1), bits
//	           (1 to 32), then nothing or a whole packet with a piece. The packet that is n older than the newest one has
//	           bit n%8 of byte n/8. Missing bytes equal the last one.
//
// A change of a layout needs a new kind, and old kinds are never used again. A packet of an
// unknown kind is dropped and counted as malformed.
const (
	kindMessage  = 1
	kindFragment = 2
	kindMissing  = 3
	kindWhereIs  = 4
	kindAddress  = 5
	kindTold     = 6
	kindProbe    = 8
	kindEcho     = 9
	kindOffer    = 10
	kindPiece    = 11
	kindAck      = 12

	kindDelayedAck = 13
)

// fragmentHeader is the length of a fragment without its data.
const fragmentHeader = 1 + 8 + 2 + 4 + 4

// fragment is a part of a message that is too large for one packet. Each fragment except the
// last has size bytes of data.
type fragment struct {
	message uint64 // the ID: a counter of the sender with a random start
	index   int
	size    int
	total   int // bytes of the whole message
	data    []byte
	ordered bool // the link delivers packets in order
	member  bool // the sender is a member
}

// fragmentCount returns the number of fragments of size bytes for a message of this length.
func fragmentCount(total, size int) int { return (total + size - 1) / size }

// appendFragment appends the packet with fragment index of a message.
func appendFragment(dst []byte, message uint64, index, size int, whole []byte) []byte {
	dst = append(dst, kindFragment)
	dst = binary.BigEndian.AppendUint64(dst, message)
	dst = binary.BigEndian.AppendUint16(dst, uint16(index))
	dst = binary.BigEndian.AppendUint32(dst, uint32(size))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(whole)))
	return append(dst, whole[index*size:min((index+1)*size, len(whole))]...)
}

// The parse functions report whether a packet has a valid format.

// parseFragment parses a packet of kindFragment. The data shares its memory with b.
func parseFragment(b []byte) (f fragment, ok bool) {
	if len(b) <= fragmentHeader {
		return fragment{}, false
	}
	size, total := binary.BigEndian.Uint32(b[11:]), binary.BigEndian.Uint32(b[15:])
	if size < minFragment || total < size || total > wire.MaxMessage {
		return fragment{}, false
	}
	f = fragment{
		message: binary.BigEndian.Uint64(b[1:]),
		index:   int(binary.BigEndian.Uint16(b[9:])),
		size:    int(size),
		total:   int(total),
		data:    b[fragmentHeader:],
	}
	return f, f.index < fragmentCount(f.total, f.size) && len(f.data) == min(f.size, f.total-f.index*f.size)
}

// run is a range of successive fragments.
type run struct{ first, count int }

// appendMissing appends a request for at most maxRanges runs of fragments.
func appendMissing(dst []byte, message uint64, runs []run) []byte {
	dst = append(dst, kindMissing)
	dst = binary.BigEndian.AppendUint64(dst, message)
	for _, r := range runs {
		dst = binary.BigEndian.AppendUint16(dst, uint16(r.first))
		dst = binary.BigEndian.AppendUint16(dst, uint16(r.count))
	}
	return dst
}

// parseMissing parses a packet of kindMissing. The runs are ascending and do not overlap. They
// may exceed the length of the message.
func parseMissing(b []byte) (message uint64, runs []run, ok bool) {
	const head, size = 1 + 8, 4
	if len(b) <= head || (len(b)-head)%size != 0 || (len(b)-head)/size > maxRanges {
		return 0, nil, false
	}
	end := 0
	for rest := b[head:]; len(rest) > 0; rest = rest[size:] {
		r := run{int(binary.BigEndian.Uint16(rest)), int(binary.BigEndian.Uint16(rest[2:]))}
		if r.first < end || r.count == 0 || r.first+r.count > maxFragments {
			return 0, nil, false
		}
		end = r.first + r.count
		runs = append(runs, r)
	}
	return binary.BigEndian.Uint64(b[1:]), runs, true
}

// appendWhereIs appends a request for the addresses of a device.
func appendWhereIs(dst []byte, id raft.NodeID) []byte {
	return append(append(dst, kindWhereIs), id...)
}

// parseWhereIs parses a packet of kindWhereIs.
func parseWhereIs(b []byte) (id raft.NodeID, ok bool) {
	id = raft.NodeID(b[1:])
	return id, id.Valid()
}

// appendAddress appends an answer with the address of a device, which may be invalid. It omits the
// IPv6 zone, because it is valid on this device only.
func appendAddress(dst []byte, id raft.NodeID, a netip.AddrPort) []byte {
	dst = append(append(dst, kindAddress), id...)
	dst, _ = netip.AddrPortFrom(a.Addr().WithZone(""), a.Port()).AppendBinary(dst) // never fails
	return dst
}

// parseAddress parses a packet of kindAddress. It does not check whether packets can be sent to the
// address.
func parseAddress(b []byte) (id raft.NodeID, a netip.AddrPort, ok bool) {
	const head = 1 + raft.NodeIDLen
	if len(b) < head || a.UnmarshalBinary(b[head:]) != nil {
		return "", a, false
	}
	id = raft.NodeID(b[1:head])
	return id, netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port()), id.Valid()
}

// probeLen is the least length of a probe and of an echo.
const probeLen = 1 + 8

// appendProbe appends a probe or an echo of size bytes. size is at least probeLen.
func appendProbe(dst []byte, kind byte, n uint64, size int) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, kind), n)
	return append(dst, make([]byte, size-probeLen)...)
}

// parseProbe returns the number of a probe or an echo.
func parseProbe(b []byte) (n uint64, ok bool) {
	if len(b) < probeLen {
		return 0, false
	}
	return binary.BigEndian.Uint64(b[1:]), true
}
