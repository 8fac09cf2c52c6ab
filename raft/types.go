package raft

import (
	"encoding/base32"
	"fmt"
	"strings"
)

// Term is a period with at most one leader (thesis §3.3). It has its own type,
// so that it cannot be confused with an Index.
type Term uint64

// Index is a position in the log. The first entry has index 1. 0 means none.
type Index uint64

// NodeID identifies a device for the lifetime of its database. It has 16
// characters of [a-z2-7] (80 random bits). Names and addresses may change
// without affecting it. A device with a new card gets a new ID, because a device
// that lost its vote must not continue under the same ID.
type NodeID string

// NodeIDLen is the length of a valid NodeID, in bytes.
const NodeIDLen = 16

var idEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// NodeIDFrom creates a NodeID from random bytes, which must come from a
// cryptographic source.
func NodeIDFrom(b [10]byte) NodeID {
	return NodeID(strings.ToLower(idEncoding.EncodeToString(b[:])))
}

// Valid reports whether id has the form that NodeIDFrom creates. Every decoder
// calls it, because IDs come from the network.
func (id NodeID) Valid() bool {
	if len(id) != NodeIDLen {
		return false
	}
	for _, c := range []byte(id) {
		if (c < 'a' || c > 'z') && (c < '2' || c > '7') {
			return false
		}
	}
	return true
}

// ClusterID is the UUID that a cluster gets when it is founded. Every message
// has it. The zero value means that the device belongs to no cluster yet.
type ClusterID [16]byte

// ClusterIDFrom creates a version 4 UUID (RFC 9562 §5.4) from random bytes,
// which must come from a cryptographic source.
func ClusterIDFrom(b [16]byte) ClusterID {
	c := ClusterID(b)
	c[6] = c[6]&0x0f | 0x40
	c[8] = c[8]&0x3f | 0x80
	return c
}

// IsZero reports whether c means "no cluster".
func (c ClusterID) IsZero() bool { return c == ClusterID{} }

// String returns the canonical 8-4-4-4-12 form.
func (c ClusterID) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", c[0:4], c[4:6], c[6:8], c[8:10], c[10:16])
}

// EntryKind is the kind of an Entry.
type EntryKind uint8

// The kinds of entry. The numbers are stored and sent: never reuse one.
const (
	EntryNoOp    EntryKind = 1 // a new leader's first entry (thesis §3.6.2, §6.4)
	EntryCommand EntryKind = 2 // a command for the App, in Data
	EntryConfig  EntryKind = 3 // a new configuration, in Config
)

// ProposalID identifies a proposal. With it, the proposing device recognises the
// command when it is committed. IDs are unique with overwhelming probability
// (see Config.ProposalBase). Zero means that no caller waits.
type ProposalID uint64

// Entry is one record of the log. Entries are immutable. The log, messages and
// the App share them without copying.
type Entry struct {
	Index  Index
	Term   Term
	Kind   EntryKind
	ID     ProposalID
	Time   Time           // cluster time of the append; never decreases along a log
	Data   []byte         // EntryCommand only
	Config *Configuration // EntryConfig only
}

// entryOverhead is the size of an entry without its data, in bytes. It is the
// size of the struct in memory, and about the size of the framing in a message.
const entryOverhead = 96

// Size returns the size that counts against limits on memory and messages, in
// bytes.
func (e Entry) Size() int {
	n := entryOverhead + len(e.Data)
	if e.Config != nil {
		n += len(e.Config.Members) * (entryOverhead + NodeIDLen)
	}
	return n
}

// sizeOf returns the size of several entries together, in bytes.
func sizeOf(es []Entry) int {
	n := 0
	for i := range es {
		n += es[i].Size()
	}
	return n
}

// HardState is the state that must be on stable storage before a promise that
// depends on it is sent (thesis fig. 3.1 "persistent state").
type HardState struct {
	_       struct{}  `cbor:",toarray"`
	Cluster ClusterID // set once: by founding, or by the first leader that contacts a blank device
	Term    Term
	Vote    NodeID // vote of this device in Term; "" for none
	Commit  Index  // a lower bound, saved together with other changes, and by Core.SaveCommit
}

// Save is one durable write. Either all of it becomes durable, or nothing.
type Save struct {
	// Seq numbers the saves from 1, in the order in which they must become durable.
	// The caller passes it to Core.Saved.
	Seq uint64
	// State is the complete hard state, not a difference.
	State HardState
	// Reset deletes every stored entry first, because the entries do not belong to
	// the cluster's log, or because the Snapshot replaces them.
	Reset bool
	// Entries, if not empty, replace every stored entry from Entries[0].Index on.
	// They are contiguous. The first one directly follows a stored entry or the
	// Snapshot, or overwrites a stored entry.
	Entries []Entry
	// Snapshot, if not nil, replaces the stored snapshot.
	Snapshot *Snapshot
	// First is the first entry that is still needed. Earlier entries may be
	// deleted. It is at most one above the index of the stored Snapshot.
	First Index
	// Founding, if not nil, replaces the stored promise of a founding. The zero
	// Founding deletes it.
	Founding *Founding
}

// Snapshot is the state after an entry, and replaces all entries up to it. It
// has only committed entries. It is immutable.
type Snapshot struct {
	Index Index `cbor:"1,keyasint,omitempty"`
	Term  Term  `cbor:"2,keyasint,omitempty"`
	Time  Time  `cbor:"3,keyasint,omitempty"` // of entry Index
	// Config is the configuration in force at Index, and ConfigIndex its index in
	// the log.
	Config      *Configuration `cbor:"4,keyasint,omitempty"`
	ConfigIndex Index          `cbor:"5,keyasint,omitempty"`
	// Data is the state as the App encoded it, and Sum its CRC-32C.
	Data []byte `cbor:"-"`
	Sum  uint32 `cbor:"6,keyasint,omitempty"`
}

// Merge adds the later save next to s, so that one write makes both durable
// (group commit).
func (s *Save) Merge(next Save) {
	s.Seq, s.State, s.First = next.Seq, next.State, next.First
	if next.Snapshot != nil {
		s.Snapshot = next.Snapshot
	}
	if next.Founding != nil {
		s.Founding = next.Founding
	}
	if next.Reset {
		s.Reset, s.Entries = true, next.Entries
		return
	}
	if len(next.Entries) == 0 {
		return
	}
	keep := len(s.Entries)
	for keep > 0 && s.Entries[keep-1].Index >= next.Entries[0].Index {
		keep--
	}
	// The core may still share the slice, so it must not be written in place. The
	// cut capacity forces a copy.
	s.Entries = append(s.Entries[:keep:keep], next.Entries...)
}

// Stored is the content of a Log when it was opened. It is the input of New.
type Stored struct {
	State    HardState
	Founding Founding  // of a device that belongs to no cluster yet
	Snapshot *Snapshot // nil: none
	// Entries are contiguous. The index of the first one is 1, or at most one above
	// that of the Snapshot.
	Entries []Entry
}
