package seal

import "encoding/binary"

// A twin is another running device with this device's key pair. The two can have no session, so they prove
// themselves in the last bytes of introductions, which other devices ignore: the sender's nonce (8), the nonce
// that it answers or 0 (8), and a MAC with the private key (16). Only an answer to the nonce of this run is a
// proof, so neither a packet that comes back nor a recording of an earlier run passes for a twin.
const (
	offTwinMAC   = introductionLen - macLen
	offTwinEcho  = offTwinMAC - 8
	offTwinNonce = offTwinEcho - 8
)

// Announcement returns an introduction to all devices. A twin answers it, too, and then Receive returns ErrTwin on both.
func (t *Trust) Announcement() []byte { return t.twinPacket(allDevices, wantsAnswer, 0) }

func (t *Trust) twinPacket(to deviceID, flags byte, echo uint64) []byte {
	packet := t.introduction(to, flags)[:offTwinNonce]
	packet = binary.BigEndian.AppendUint64(packet, t.nonce)
	packet = binary.BigEndian.AppendUint64(packet, echo)
	return appendMAC(packet, t.private[:])
}

// receiveOwnKey handles an introduction with this device's public key.
func (t *Trust) receiveOwnKey(packet []byte, flags byte) Received {
	nonce := binary.BigEndian.Uint64(packet[offTwinNonce:])
	echo := binary.BigEndian.Uint64(packet[offTwinEcho:])
	switch {
	case nonce == t.nonce, !validMAC(packet[:offTwinMAC], packet[offTwinMAC:], t.private[:]):
		return Received{Err: ErrOwn}
	case echo == 0:
		return Received{Err: ErrOwn, Replies: [][]byte{t.twinPacket(t.self, wantsAnswer, nonce)}}
	case echo != t.nonce:
		return Received{Err: ErrOwn}
	case flags&wantsAnswer != 0:
		return Received{Err: ErrTwin, Replies: [][]byte{t.twinPacket(t.self, 0, nonce)}}
	}
	return Received{Err: ErrTwin}
}

// TwinNote returns the same three fields without an introduction, for a twin that reads them later.
// They answer the last note of another run.
func (t *Trust) TwinNote() []byte {
	note := binary.BigEndian.AppendUint64(nil, t.nonce)
	note = binary.BigEndian.AppendUint64(note, t.noted.Load())
	return appendMAC(note, t.private[:])
}

// ReadTwinNote reports whether a note proves a twin.
func (t *Trust) ReadTwinNote(note []byte) bool {
	const signed = offTwinMAC - offTwinNonce
	if len(note) < signed || !validMAC(note[:signed], note[signed:], t.private[:]) {
		return false
	}
	nonce := binary.BigEndian.Uint64(note)
	if nonce == t.nonce {
		return false
	}
	t.noted.Store(nonce)
	return binary.BigEndian.Uint64(note[offTwinEcho-offTwinNonce:]) == t.nonce
}
