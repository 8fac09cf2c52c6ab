// Package stream brings the versions of a capture.Source into a store.Store on another device.
//
// The sender makes numbered calls. It first compares both sides: the sums of all entries,
// then of groups of paths, then single entries, then the hashes of blocks. After that it sends operations,
// and a commit whenever they add up to a version. So a first copy, a return and a repair are one procedure.
// The receiver checks each commit against its own sums.
//
// Several calls with nothing but operations may be under way, and the receiver puts them in order. Any other
// call waits for the answers to all earlier ones.
//
// A message is one line of JSON, followed by a compressed body. A side uses an addition to the format only if
// the other one has announced it. Any other change needs a new Topic.
package stream

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"iter"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/origin"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// Topic is the topic of the relayed calls.
const Topic = "data-stream-1"

const (
	// groups is the number of groups into which the comparison divides the paths.
	groups = 1024
	// listBytes and hashSegments limit one answer of the comparison.
	listBytes    = 32 << 10
	hashSegments = 8
	// MaxWindow is the most calls that may be under way.
	MaxWindow = 6
)

// The kinds of requests, with their bodies.
const (
	kindOffer  = "offer"
	kindGroups = "groups" // the sum of each group; the answer has the numbers of those that differ
	kindList   = "list"   // the answer has a Put for the next entries of these groups
	kindHashes = "hashes" // the sums of segments; the answer has number and hashes of those that differ
	kindOps    = "ops"    // a batch, which may be empty
)

// Offer begins a stream.
type Offer struct {
	ID    string           `json:"id"`
	Run   takeover.Version `json:"run"`  // the holder's Live version
	Base  takeover.Version `json:"base"` // on which its program has started
	Shape string           `json:"shape"`
	Used  int64            `json:"used"`
	// Starts has the last takeovers, oldest first.
	Starts []origin.Takeover `json:"starts,omitempty"`
}

type request struct {
	Stream  uint64           `json:"stream"`
	Seq     uint64           `json:"seq"`
	Kind    string           `json:"kind"`
	Offer   Offer            `json:"offer,omitzero"`
	Path    []byte           `json:"path,omitempty"` // not always UTF-8
	Segment uint32           `json:"segment,omitempty"`
	Commit  *store.Commit    `json:"commit,omitempty"`
	Safe    takeover.Version `json:"safe,omitzero"`
	// Suspect asks the receiver to keep what the next version changes. It names a file for people.
	Suspect string `json:"suspect,omitempty"`
	// Window, in an offer, is the number of calls that the sender would like to have under way. It is at least 1, or a
	// receiver of release 0.7 would take no tree.Move.
	Window int `json:"window,omitempty"`
	// Settle asks the receiver to give its folders the last version. It comes between two versions.
	Settle bool `json:"settle,omitempty"`
}

// onlyOps reports whether a request may arrive before earlier ones.
func (r request) onlyOps() bool {
	return r.Kind == kindOps && r.Commit == nil && r.Suspect == "" && !r.Settle
}

type answer struct {
	Sums     tree.Sums `json:"sums,omitzero"`
	Contents []byte    `json:"contents,omitempty"` // the sum of the hashes of each listed entry
	Worn     bool      `json:"worn,omitempty"`     // the receiver asks for fewer versions
	Window   int       `json:"window,omitempty"`   // that the receiver grants; without one, release 0.7 sends idle calls more often
	// Packing asks that a planned move wait, because the saved states of the receiver do not stand alone yet.
	Packing bool `json:"packing,omitempty"`
	// MovesFrom is the size from which renamed files are worth a tree.Move. It is 0 while the receiver takes none.
	MovesFrom int64 `json:"moves_from,omitempty"`
}

func encode(head any, body []byte) ([]byte, error) {
	line, err := json.Marshal(head)
	return tree.Compress(append(line, '\n'), body), err
}

func decode(message []byte, head any) (body []byte, err error) {
	compressed, err := decodeHead(message, head)
	if err != nil {
		return nil, err
	}
	return tree.Expand(compressed)
}

func decodeHead(message []byte, head any) (compressed []byte, err error) {
	line, compressed, _ := bytes.Cut(message, []byte{'\n'})
	if err := json.Unmarshal(line, head); err != nil {
		return nil, fmt.Errorf("%w: %w", tree.ErrMalformed, err)
	}
	return compressed, nil
}

func appendWords(b []byte, words ...uint64) []byte {
	for _, word := range words {
		b = binary.BigEndian.AppendUint64(b, word)
	}
	return b
}

func wordsOf(b []byte) (words []uint64) {
	for word := range slices.Chunk(b[:len(b)&^7], 8) {
		words = append(words, binary.BigEndian.Uint64(word))
	}
	return words
}

func groupOf(path string) uint64 { return tree.HashText(path) % groups }

func groupSums(entries iter.Seq2[string, *tree.Entry]) []uint64 {
	sums := make([]uint64, groups)
	for p, e := range entries {
		share := tree.SumsOf(p, e)
		sums[groupOf(p)] += share.Outline + share.Content + share.Owners
	}
	return sums
}
