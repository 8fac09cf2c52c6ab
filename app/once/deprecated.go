// Package once encodes commands with idempotency keys for an envelope.App, and decodes their
// results.
//
// Deprecated: Use package envelope.
package once

import (
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/raft"
)

// The limits of package envelope.
const (
	MaxKeyBytes    = envelope.MaxKeyBytes
	MaxOverhead    = envelope.MaxOverhead
	MaxKeys        = envelope.MaxKeys
	KeepAtLeast    = envelope.KeepAtLeast
	MaxResultBytes = envelope.MaxResultBytes
	MaxTableBytes  = envelope.MaxTableBytes
)

// The errors of package envelope.
var (
	ErrBadKey      = envelope.ErrBadKey
	ErrBadSnapshot = envelope.ErrBadSnapshot
)

// Limits bounds the table of keys.
type Limits = envelope.Limits

// Command is like envelope.Command, but requires a key.
func Command(key string, since raft.Index, inner []byte) ([]byte, error) {
	if key == "" {
		return nil, ErrBadKey
	}
	return envelope.Command(key, since, inner)
}

// Unwrap returns the inner command and the idempotency key of a stored command. It returns
// anything else unchanged.
func Unwrap(stored []byte) (inner, key []byte) {
	d, ok := envelope.Describe(stored)
	if !ok || d.Text != "" {
		return stored, nil
	}
	return d.Data, d.Key
}

// Refusal is the reason why a command was not applied.
type Refusal uint8

// The refusals mean the same as the values of envelope.Status, but have other numbers.
const (
	Accepted Refusal = iota
	KeyReused
	KeyForgotten
	TooManyKeys
	SinceAhead
	Malformed
)

var statuses = [...]envelope.Status{
	Accepted:     envelope.Applied,
	KeyReused:    envelope.KeyReused,
	KeyForgotten: envelope.KeyForgotten,
	TooManyKeys:  envelope.TooManyKeys,
	SinceAhead:   envelope.SinceAhead,
	Malformed:    envelope.Malformed,
}

func (r Refusal) String() string {
	if int(r) >= len(statuses) {
		return fmt.Sprintf("refusal %d", uint8(r))
	}
	return statuses[r].String()
}

// Outcome is an envelope.Result with other field names.
type Outcome struct {
	Refusal    Refusal
	Index      raft.Index
	Term       raft.Term
	Repeated   bool
	Result     []byte
	ResultLost bool
	RetryAfter raft.Time
}

// ParseOutcome decodes the result of a Command. Outcome.Result shares memory with b.
func ParseOutcome(b []byte) (Outcome, error) {
	r, err := envelope.ParseResult(b)
	if err != nil {
		return Outcome{}, err
	}
	refusal := slices.Index(statuses[:], r.Status)
	if refusal < 0 {
		return Outcome{}, fmt.Errorf("not the result of a command with a key: %v", r.Status)
	}
	return Outcome{
		Refusal: Refusal(refusal), Index: r.Index, Term: r.Term, Repeated: r.Repeated,
		Result: r.Data, ResultLost: r.DataLost, RetryAfter: r.RetryAfter,
	}, nil
}
