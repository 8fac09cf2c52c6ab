package envelope

import (
	"encoding/binary"
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
)

// Status tells whether a committed command took effect, and the reason if it did not.
type Status uint8

// The statuses. Only Applied changes the state.
const (
	Applied Status = 0
	// Malformed means that this version cannot decode the command, or that the command does not fit
	// the plan of its restore.
	Malformed Status = 1

	// KeyReused means that the key belongs to another command, which was applied at Result.Index.
	KeyReused Status = 2
	// KeyForgotten means that the keys up to Result.Index are forgotten, and that this key may be
	// one of them.
	KeyForgotten Status = 3
	// TooManyKeys means that the table is full of keys that must be kept for Result.RetryAfter.
	TooManyKeys Status = 4
	// SinceAhead means that since is not below the index of the command. Result.Index has the value
	// of since.
	SinceAhead Status = 5

	// RestoreBusy means that another restore is staged. It is dropped after Result.RetryAfter
	// without a new piece.
	RestoreBusy Status = 6
	// RestoreGone means that the restore is not staged.
	RestoreGone Status = 7
	// RestoreIncomplete means that a piece is missing.
	RestoreIncomplete Status = 8
	// RestoreDamaged means that the pieces do not match the checksum of the commit. The pieces are
	// dropped.
	RestoreDamaged Status = 9
	// RestoreUnreadable means that the pieces match their checksum, but the App cannot read the
	// state in them. The pieces are dropped.
	RestoreUnreadable Status = 10
	// RestoreNoRoom means that the keys which the two clusters must keep do not fit into one table for
	// Result.RetryAfter. The pieces are dropped.
	RestoreNoRoom Status = 11
)

var statusTexts = [...]string{
	Applied:           "applied",
	Malformed:         "the command is malformed",
	KeyReused:         "the key belongs to another command",
	KeyForgotten:      "the key may have been forgotten",
	TooManyKeys:       "too many keys",
	SinceAhead:        "since is ahead of the log",
	RestoreBusy:       "another restore is under way",
	RestoreGone:       "the restore is not staged any more",
	RestoreIncomplete: "a piece of the restore is missing",
	RestoreDamaged:    "the restored state does not have its checksum",
	RestoreUnreadable: "the restored state cannot be read by this version",
	RestoreNoRoom:     "the keys of the restore find no room",
}

func (s Status) String() string {
	if int(s) < len(statusTexts) {
		return statusTexts[s]
	}
	return fmt.Sprintf("status %d", uint8(s))
}

// Result is the result of a committed command.
type Result struct {
	Status Status
	// Index and Term belong to the entry that took effect. For a Repeated command this is the first
	// entry. Some statuses give Index another meaning.
	Index raft.Index
	Term  raft.Term
	// Repeated means that the command took effect earlier and changed nothing now.
	Repeated bool
	// Data is the result of the App when the command took effect. DataLost means that this result
	// was longer than MaxResultBytes and is not available for a repetition.
	Data     []byte
	DataLost bool
	// RetryAfter is in milliseconds.
	RetryAfter raft.Time
}

func (r Result) encode() []byte {
	b := make([]byte, 0, 3+3*binary.MaxVarintLen64+len(r.Data))
	b = append(b, byte(r.Status))
	b = appendBool(b, r.Repeated)
	b = appendBool(b, r.DataLost)
	b = binary.AppendUvarint(b, uint64(r.Index))
	b = binary.AppendUvarint(b, uint64(r.Term))
	b = binary.AppendUvarint(b, uint64(r.RetryAfter))
	return append(b, r.Data...)
}

// ParseResult decodes the result of Apply for a command. Result.Data shares memory with b.
func ParseResult(b []byte) (Result, error) {
	r := readerOf(b)
	out := Result{
		Status: Status(r.Byte()), Repeated: r.Bool(), DataLost: r.Bool(),
		Index: raft.Index(r.Number()), Term: raft.Term(r.Number()), RetryAfter: raft.Time(r.Number()),
	}
	if r.Failed || int(out.Status) >= len(statusTexts) {
		return Result{}, fmt.Errorf("these bytes are not the result of a command: %.100x", b)
	}
	if len(r.Rest) > 0 {
		out.Data = r.Rest
	}
	return out, nil
}
