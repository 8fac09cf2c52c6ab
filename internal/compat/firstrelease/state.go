package firstrelease

import (
	"encoding/binary"
	"errors"

	"github.com/edgeraft/edgeraft/raft/wire"
)

var errBadState = errors.New("the state of release 0.1 is malformed")

// convertState converts the idempotency keys and the key/value state of a snapshot or backup. It
// writes the format of release 0.2, which every later release reads. The records of both parts have
// the same encoding there; only what surrounds them differs.
func convertState(old []byte) ([]byte, error) {
	const (
		tableWithBarrier = 2 // the version of a table that has keys of another cluster
		oldStoreVersion  = 2
		newVersion       = 1
		noRestoreBytes   = 8 + 3      // zeros: ID, index and term of the last restore, and none staged
		noLocks          = "\x01\x80" // a length, and an empty CBOR array
	)
	r := wire.Reader{Rest: old}
	mark := r.Byte()
	version := r.Byte()
	floor := r.Number()
	if version == tableWithBarrier {
		floor = max(floor, r.Number())
	}
	table := takeTable(&r)
	if mark != markKeyed || version > tableWithBarrier || r.Byte() != oldStoreVersion {
		return nil, errBadState
	}
	state := binary.AppendUvarint([]byte{newVersion}, floor)
	state = append(state, table...)
	state = append(state, make([]byte, noRestoreBytes)...)
	state = append(state, noLocks...)
	state = append(state, newVersion)
	return append(state, r.Rest...), nil
}

// takeTable returns the number of idempotency keys and their records, still encoded.
func takeTable(r *wire.Reader) []byte {
	const digestBytes, sumBytes, flagSameResult = 16, 8, 4
	start := r.Rest
	for n := r.Number(); n > 0 && !r.Failed; n-- {
		r.Take(digestBytes)
		r.Number() // index
		r.Number() // term
		r.Number() // time
		r.Take(sumBytes)
		if r.Byte()&flagSameResult == 0 {
			r.Take(r.Size(len(start)))
		}
	}
	return start[:len(start)-len(r.Rest)]
}
