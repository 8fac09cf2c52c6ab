package firstrelease

import (
	"bytes"
	"encoding/json"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// The first byte of a command. The last two also begin their parts of a snapshot.
const (
	markOpaque    = 1
	markOperation = 2
	markRestore   = 0xfe
	markKeyed     = 0xff
)

// opTxn is the kind of an operation that is a transaction.
const opTxn kv.OpKind = 3

// operation is a put, a delete or a transaction. Today all three are transactions.
type operation struct {
	Kind    kv.OpKind      `cbor:"1,keyasint"`
	Key     string         `cbor:"2,keyasint,omitempty"`
	Value   []byte         `cbor:"3,keyasint,omitempty"`
	IfIndex *uint64        `cbor:"4,keyasint,omitempty"`
	Compare []kv.Compare   `cbor:"5,keyasint,omitempty"`
	Then    []kv.Operation `cbor:"6,keyasint,omitempty"`
	Else    []kv.Operation `cbor:"7,keyasint,omitempty"`
	TTL     kv.TTL         `cbor:"8,keyasint,omitempty"`
}

// convertEntry returns an entry in today's encoding. Anything but a user's command becomes a no-op,
// which still expires keys by its time.
func convertEntry(old raft.Entry) (raft.Entry, error) {
	e := raft.Entry{Index: old.Index, Term: old.Term, Time: old.Time, Kind: raft.EntryNoOp}
	var key string
	var since raft.Index
	r := wire.Reader{Rest: old.Data}
	mark := r.Byte()
	if mark == markKeyed {
		key = string(r.Take(int(r.Byte())))
		since = raft.Index(r.Number())
		mark = r.Byte()
	}
	var command []byte
	var err error
	switch mark {
	case markOpaque:
		command = kv.Command(r.Rest)
	case markOperation:
		if command, err = convertOperation(r.Rest); err != nil {
			return e, err
		}
	default:
		return e, nil
	}
	e.Kind = raft.EntryCommand
	e.Data, err = envelope.Command(key, since, command)
	return e, err
}

func convertOperation(encoded []byte) ([]byte, error) {
	var op operation
	if err := wire.Unmarshal(encoded, &op); err != nil {
		return nil, err
	}
	switch op.Kind {
	case kv.OpPut:
		return kv.PutTTL(op.Key, op.Value, op.TTL, op.IfIndex)
	case kv.OpDelete:
		return kv.Delete(op.Key, op.IfIndex)
	}
	return kv.Txn(kv.Transaction{Compare: op.Compare, Then: op.Then, Else: op.Else})
}

// Repeat finds out whether a command that was refused with envelope.KeyReused repeats a change
// made under release 0.1. It returns the result of that change, or else refused.
//
// A snapshot has only the checksum of the command that belongs to an idempotency key, and a checksum
// cannot be converted. So Repeat proposes the command in its old encoding. That never changes the
// state: the key is either still known, or forgotten and then refused because of since.
func Repeat(command []byte, refused envelope.Result, propose func([]byte) (envelope.Result, error)) (envelope.Result, error) {
	const since = 1
	described, _ := envelope.Describe(command)
	for _, op := range oldForms(described.Data) {
		encoded, err := wire.Marshal(op)
		if err != nil {
			return refused, err
		}
		old, err := envelope.Command(string(described.Key), since, append([]byte{markOperation}, encoded...))
		if err != nil {
			return refused, err
		}
		result, err := propose(old)
		if err != nil {
			return refused, err
		}
		if result.Repeated {
			if op.Kind == opTxn {
				result.Data, err = convertTxnResult(result.Data)
			}
			return result, err
		}
	}
	return refused, nil
}

// oldForms returns the operations that convertOperation turns into command.
func oldForms(command []byte) []operation {
	var t kv.Transaction
	encoded, ok := bytes.CutPrefix(command, []byte{markOperation})
	if !ok || wire.Unmarshal(encoded, &t) != nil {
		return nil
	}
	txn := operation{Kind: opTxn, Compare: t.Compare, Then: t.Then, Else: t.Else}
	if len(t.Then) != 1 || len(t.Else) > 0 || len(t.Compare) > 1 {
		return []operation{txn}
	}
	step := t.Then[0]
	single := operation{Kind: step.Kind, Key: step.Key, Value: step.Value, TTL: step.TTL}
	if len(t.Compare) == 1 {
		if t.Compare[0].Key != step.Key {
			return []operation{txn}
		}
		single.IfIndex = &t.Compare[0].Index
	}
	return []operation{single, txn}
}

// convertTxnResult converts the result of a transaction, which was "done" also if a compare failed.
func convertTxnResult(data []byte) ([]byte, error) {
	var old struct {
		kv.Result
		Held bool `json:"held"`
	}
	if err := json.Unmarshal(data, &old); err != nil {
		return nil, err
	}
	if old.Outcome == kv.Done && !old.Held {
		old.Outcome = kv.CompareFailed
	}
	return json.Marshal(old.Result)
}
