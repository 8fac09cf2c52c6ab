package kv

import "fmt"

// Description describes a stored command for people who read a log.
type Description struct {
	Op    string // command, batch, put, delete, txn
	Key   string // of a put or delete
	Value []byte // of a put or an opaque command; it shares the command's memory
	Text  string // for a batch or a transaction: its size
}

// Describe describes a stored command. ok is false for a malformed command, which has no effect.
func Describe(command []byte) (Description, bool) {
	if batch := decodeBatch(command); batch != nil {
		return Description{Op: "batch", Text: fmt.Sprintf("%d commands", len(batch))}, true
	}
	_, command = cutFence(command)
	opaque, t, ok := decode(command)
	switch {
	case !ok:
		return Description{}, false
	case opaque != nil:
		return Description{Op: "command", Value: opaque}, true
	case len(t.Then) != 1 || len(t.Compare) > 1 || len(t.Else) > 0:
		text := fmt.Sprintf("%d compares, then %d operations, else %d", len(t.Compare), len(t.Then), len(t.Else))
		return Description{Op: "txn", Text: text}, true
	}
	op := "put"
	if t.Then[0].Kind == OpDelete {
		op = "delete"
	}
	return Description{Op: op, Key: t.Then[0].Key, Value: t.Then[0].Value}, true
}
