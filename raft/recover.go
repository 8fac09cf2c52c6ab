package raft

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// ParseClusterID parses the result of ClusterID.String.
func ParseClusterID(text string) (ClusterID, error) {
	var c ClusterID
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if copy(c[:], b); err != nil || len(b) != len(c) || c.String() != text {
		return ClusterID{}, fmt.Errorf("%q is no UUID of a cluster, 32 digits and small letters a to f in five groups", text)
	}
	return c, nil
}

// SuccessorID returns the UUID of a cluster that is recovered from another one.
// random must come from a cryptographic source. The UUID has version 8 (RFC 9562
// §5.8). One half is random, and the other half is a hash of the first half and
// the old ID. So a device that knows both IDs can detect the relation, and no
// other record is needed.
func SuccessorID(old ClusterID, random [16]byte) ClusterID {
	c := ClusterID(random)
	c[6] = c[6]&0x0f | 0x80
	copy(c[8:], successorHash(old, c[:8]))
	c[8] = c[8]&0x3f | 0x80
	return c
}

func successorHash(old ClusterID, random []byte) []byte {
	sum := sha256.Sum256(append(append([]byte("edgeraft recovered "), old[:]...), random...))
	return sum[:8]
}

// recovered reports whether SuccessorID created c.
func (c ClusterID) recovered() bool { return c[6]>>4 == 8 }

// Recovered reports whether the cluster was made by a recovery.
func (c ClusterID) Recovered() bool { return c.recovered() }

// Succeeds reports whether SuccessorID created c from old.
func (c ClusterID) Succeeds(old ClusterID) bool {
	if c.IsZero() || old.IsZero() || !c.recovered() {
		return false
	}
	want := successorHash(old, c[:8])
	want[0] = want[0]&0x3f | 0x80
	return bytes.Equal(c[8:], want)
}

// Holding is the last entry of a log.
type Holding struct {
	Index Index
	Term  Term
}

// Beyond reports whether h belongs to a more advanced log than o, by the rule of
// elections (§3.6.1). After the loss of a majority, the most advanced survivor
// has every entry that any survivor has and that was committed up to the term of
// its own last entry. An entry committed in a term is in all logs with a later
// last term (Leader Completeness, §3.6.3), and in all logs with the same last
// term that reach as far (Log Matching, §3.5). It may lack entries that were
// committed in later terms, of which no survivor has an entry. This is possible
// even if another survivor has such a committed entry. No device can detect it.
func (h Holding) Beyond(o Holding) bool {
	return h.Term > o.Term || h.Term == o.Term && h.Index > o.Index
}

// Holding returns the last stored entry.
func (s *Stored) Holding() Holding {
	last, _ := s.last()
	return Holding{last.Index, last.Term}
}

// Config returns the newest stored configuration.
func (s *Stored) Config() *Configuration {
	_, conf := s.last()
	return conf
}

// last returns the last entry, or a substitute from the snapshot, and the
// configuration in force.
func (s *Stored) last() (Entry, *Configuration) {
	last, conf := Entry{}, noMembers
	if s := s.Snapshot; s != nil {
		last, conf = Entry{Index: s.Index, Term: s.Term, Time: s.Time}, s.Config
	}
	for _, e := range s.Entries {
		if e.Index <= last.Index {
			continue
		}
		last = e
		if e.Kind == EntryConfig {
			conf = e.Config
		}
	}
	return last, conf
}

// Recover turns the stored data of one device into a new cluster with this
// device as the only member. It is for a cluster whose majority is lost for
// good. It returns the Save that makes the change. This is not part of Raft: an
// operator decides that no other member is left, and accepts the loss of entries
// that only the other members had.
//
//   - All stored entries stay, committed or not. An acknowledged entry was
//     committed, so a majority had it, and this device may be the only one left
//     of that majority. This cannot be determined here. The indexes continue
//     after the end of the log.
//   - The new configuration is one more entry, with this device as the only
//     voter. It is in force as soon as it is appended (§4.1). It has a new term,
//     in which this device has not voted.
//   - The new cluster ID separates the other members. Each message has the ID of
//     its sender's cluster, and messages of other clusters are dropped first. So
//     no member of the old cluster counts for the new one or follows its leader.
//     If the old members are a majority after all, their commits do not affect
//     the new cluster.
//
// The error is ErrBadChange, with the reason.
func Recover(from Stored, self Member, cluster ClusterID) (Save, error) {
	bad := func(why string) (Save, error) {
		return Save{}, fmt.Errorf("recover the cluster %v: %s: %w", from.State.Cluster, why, ErrBadChange)
	}
	last, conf := from.last()
	_, member := conf.Member(self.ID)
	switch {
	case from.State.Cluster.IsZero() || last.Index == 0:
		return bad("this device belongs to none, so it has nothing that could be recovered")
	case cluster.IsZero() || cluster == from.State.Cluster:
		return bad("the new cluster needs a UUID of its own")
	case !self.ID.Valid() || len(self.Name) > MaxNameLen:
		return bad("the device has no valid ID or name")
	case !member:
		return bad("this device is not a member of it, by the last configuration that it has")
	case from.State.Term >= maxTerm || last.Index >= maxIndex:
		return bad("its terms or indexes are used up")
	}
	self.Role = Voter
	state := from.State
	state.Cluster, state.Term, state.Vote = cluster, from.State.Term+1, ""
	entry := Entry{
		Index: last.Index + 1, Term: state.Term, Time: last.Time, Kind: EntryConfig, Config: noMembers.with(self),
	}
	save := Save{Seq: 1, State: state, Entries: []Entry{entry}, First: entry.Index}
	if len(from.Entries) > 0 {
		save.First = from.Entries[0].Index
	}
	return save, nil
}
