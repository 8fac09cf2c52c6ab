package wire

import (
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/fxamacker/cbor/v2"

	"github.com/edgeraft/edgeraft/raft"
)

// kind is the number of a body's type in a message. It is sent: never reuse one.
type kind uint16

// bodies has the decoder of each kind of body. The types in package raft have the
// tags for the encoding.
var bodies = map[kind]decoder{
	1:  decodes[raft.PreVoteRequest],
	2:  decodes[raft.PreVoteResponse],
	3:  decodes[raft.VoteRequest],
	4:  decodes[raft.VoteResponse],
	5:  decodeAppendRequest,
	6:  decodes[raft.AppendResponse],
	7:  decodeForward,
	8:  decodes[raft.ForwardRefused],
	9:  decodes[raft.ReadRequest],
	10: decodes[raft.ReadResponse],
	11: decodes[raft.Join],
	12: decodes[raft.JoinAnswer],
	13: decodes[raft.TimeoutNow],
	15: decodes[raft.TransferRequest],
	16: decodes[raft.Removed],
	17: decodeSnapshotRequest,
	18: decodes[raft.SnapshotResponse],
	19: decodes[raft.FoundingPrepare],
	20: decodes[raft.FoundingPromise],
	21: decodes[raft.FoundingAccept],
	22: decodes[raft.FoundingAccepted],
	23: decodes[raft.FoundingRefused],
	24: decodes[raft.Founded],
	25: decodes[raft.CommitNotice],
	26: decodes[raft.Leaving],
}

type decoder func(cbor.RawMessage) (raft.Body, error)

func decodes[B raft.Body](b cbor.RawMessage) (raft.Body, error) { return decodeLenient[B](b) }

// kinds has the kind of each type of body.
var kinds = sync.OnceValue(func() map[reflect.Type]kind {
	all := map[reflect.Type]kind{}
	for k, decode := range bodies {
		zero, err := decode(cbor.RawMessage{emptyMap})
		if err != nil {
			panic("wire: an empty body does not decode: " + err.Error())
		}
		all[reflect.TypeOf(zero)] = k
	}
	return all
})

const emptyMap = 0xa0

// fromBody returns the kind of b and the value to encode.
func fromBody(b raft.Body) (kind, any, error) {
	k, ok := kinds()[reflect.TypeOf(b)]
	if !ok {
		return 0, nil, fmt.Errorf("%w: a body of type %T", ErrMalformed, b)
	}
	if request, ok := b.(raft.AppendRequest); ok {
		return k, fromAppendRequest(request), nil
	}
	return k, b, nil
}

// toBody decodes a body of kind k.
func toBody(k kind, b cbor.RawMessage) (raft.Body, error) {
	decode := bodies[k]
	if decode == nil {
		return nil, fmt.Errorf("%w: message kind %d", ErrVersion, k)
	}
	return decode(b)
}

// appendRequest is the encoded form of raft.AppendRequest. The times of its entries are
// differences to Clock, which need fewer bytes.
type appendRequest struct {
	raft.AppendRequest
	Encoded []entry `cbor:"3,keyasint,omitempty"`
}

func fromAppendRequest(b raft.AppendRequest) appendRequest {
	w := appendRequest{b, make([]entry, len(b.Entries))}
	for i, e := range b.Entries {
		w.Encoded[i] = fromEntry(e)
		w.Encoded[i].Time = b.Clock - e.Time
	}
	return w
}

func decodeAppendRequest(raw cbor.RawMessage) (raft.Body, error) {
	w, err := decodeLenient[appendRequest](raw)
	if err != nil {
		return nil, err
	}
	w.Entries = slices.Grow(w.Entries, len(w.Encoded))
	for i, encoded := range w.Encoded {
		if encoded.Time > w.Clock {
			return nil, fmt.Errorf("%w: entry %d of the request was made before the founding", ErrMalformed, i)
		}
		encoded.Time = w.Clock - encoded.Time
		e, err := encoded.entry()
		if err != nil {
			return nil, fmt.Errorf("entry %d of the request: %w", i, err)
		}
		w.Entries = append(w.Entries, e)
	}
	return w.AppendRequest, nil
}

func decodeForward(raw cbor.RawMessage) (raft.Body, error) {
	b, err := decodeLenient[raft.Forward](raw)
	b.Proposals = orNil(b.Proposals)
	for i := range b.Proposals {
		b.Proposals[i].Data = orNil(b.Proposals[i].Data)
	}
	return b, err
}

func decodeSnapshotRequest(raw cbor.RawMessage) (raft.Body, error) {
	b, err := decodeLenient[raft.SnapshotRequest](raw)
	b.Data = orNil(b.Data)
	return b, err
}

// orNil returns nil for an empty list, so that equal values are deeply equal.
func orNil[E any](list []E) []E {
	if len(list) == 0 {
		return nil
	}
	return list
}
