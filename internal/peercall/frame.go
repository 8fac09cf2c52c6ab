package peercall

import "encoding/binary"

// The kinds of frames.
const (
	kindRequest  = 1
	kindAnswer   = 2
	kindFailure  = 3 // the body is the text of the handler's error
	kindQuestion = 4 // asks whether the request is still served
	kindUnknown  = 5 // answers a question if it is not
)

type frame struct {
	kind   byte
	number uint64
	topic  string
	body   []byte
}

const headerLen = 1 + 8 + 1

// head returns the encoded frame without its body.
func (f frame) head() []byte {
	b := make([]byte, 0, headerLen+len(f.topic))
	b = binary.BigEndian.AppendUint64(append(b, f.kind), f.number)
	return append(append(b, byte(len(f.topic))), f.topic...)
}

// decode parses a frame. Its body shares its memory with b.
func decode(b []byte) (f frame, ok bool) {
	if len(b) < headerLen || b[0] < kindRequest || b[0] > kindUnknown {
		return frame{}, false
	}
	bodyAt := headerLen + int(b[headerLen-1])
	if bodyAt > len(b) || len(b)-bodyAt > MaxBody {
		return frame{}, false
	}
	return frame{b[0], binary.BigEndian.Uint64(b[1:]), string(b[headerLen:bodyAt]), b[bodyAt:]}, true
}
