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
