package raft

import (
	"slices"
	"unicode/utf8"
)

// MemberRole is the role of a member in the configuration.
type MemberRole uint8

// The roles of a member. The numbers are stored and sent: never reuse one.
const (
	Learner MemberRole = 1 // has the whole state, but no vote (thesis §4.2.1)
	Voter   MemberRole = 2
)

// String returns the name of the role, as the socket and the commands show it.
func (r MemberRole) String() string {
	switch r {
	case Learner:
		return "learner"
	case Voter:
		return "voter"
	}
	return "unknown"
}

// Limits on a configuration. Decoders refuse larger ones.
const (
	MaxMembers = 64 // members of one cluster
	MaxNameLen = 64 // bytes of a member's name
)

// Member is one device in a configuration.
type Member struct {
	_    struct{} `cbor:",toarray"`
	ID   NodeID
	Name string // for people; nothing depends on it
	Role MemberRole
}

// Configuration is the set of members, sorted by ID. It is immutable: a change
// creates a new one.
type Configuration struct {
	_       struct{} `cbor:",toarray"`
	Members []Member
}

// sorted reports whether c is not nil and its members are sorted by ID, without
// duplicates. find depends on it.
func (c *Configuration) sorted() bool {
	if c == nil {
		return false
	}
	for i := 1; i < len(c.Members); i++ {
		if c.Members[i-1].ID >= c.Members[i].ID {
			return false
		}
	}
	return true
}

// find returns the position of a member, and whether the member exists.
func (c *Configuration) find(id NodeID) (int, bool) {
	return slices.BinarySearchFunc(c.Members, id, func(m Member, id NodeID) int {
		switch {
		case m.ID < id:
			return -1
		case m.ID > id:
			return 1
		}
		return 0
	})
}

// Member returns the member with this ID, and whether it exists.
func (c *Configuration) Member(id NodeID) (Member, bool) {
	if i, ok := c.find(id); ok {
		return c.Members[i], true
	}
	return Member{}, false
}

// IsVoter reports whether id has a vote.
func (c *Configuration) IsVoter(id NodeID) bool {
	m, ok := c.Member(id)
	return ok && m.Role == Voter
}

// Voters returns the number of voters.
func (c *Configuration) Voters() int {
	n := 0
	for _, m := range c.Members {
		if m.Role == Voter {
			n++
		}
	}
	return n
}

// Quorum returns the smallest majority of the voters.
func (c *Configuration) Quorum() int { return c.Voters()/2 + 1 }

// with returns a copy that has m in addition, or in place of the member with the
// same ID.
func (c *Configuration) with(m Member) *Configuration {
	i, ok := c.find(m.ID)
	members := slices.Clone(c.Members)
	if ok {
		members[i] = m
	} else {
		members = slices.Insert(members, i, m)
	}
	return &Configuration{Members: members}
}

// without returns a copy without the member with this ID.
func (c *Configuration) without(id NodeID) *Configuration {
	members := slices.Clone(c.Members)
	if i, ok := c.find(id); ok {
		members = slices.Delete(members, i, i+1)
	}
	return &Configuration{Members: members}
}

// ChangeKind is the kind of a membership change.
type ChangeKind uint8

// The kinds of membership change. Each alters one member, so that old and new
// majorities always overlap (thesis §4.1).
const (
	AddLearner ChangeKind = 1
	Promote    ChangeKind = 2 // learner to voter
	Demote     ChangeKind = 3 // voter to learner; the leader may promote it again
	Remove     ChangeKind = 4
	Rename     ChangeKind = 5
)

// Change is a requested change of one member.
type Change struct {
	_    struct{} `cbor:",toarray"`
	Kind ChangeKind
	ID   NodeID
	Name string // AddLearner and Rename only
}

// Valid reports whether the kind, the ID and the name are possible in any
// cluster.
func (c Change) Valid() bool {
	return c.Kind >= AddLearner && c.Kind <= Rename && c.ID.Valid() && len(c.Name) <= MaxNameLen && utf8.ValidString(c.Name)
}

// confAt is a configuration and the index of its entry.
type confAt struct {
	index Index
	conf  *Configuration
}

// confHistory has the last committed configuration and all later ones, so that a
// truncated change can be rolled back. The newest one is in force. There are
// few, because only one change is pending at a time. The history is never
// empty: a new log has no members at index 0.
type confHistory []confAt

var noMembers = &Configuration{}

// current returns the configuration in force.
func (h confHistory) current() *Configuration { return h[len(h)-1].conf }

// index returns the index of the configuration in force, 0 for none.
func (h confHistory) index() Index { return h[len(h)-1].index }

func (h *confHistory) push(i Index, c *Configuration) { *h = append(*h, confAt{i, c}) }

// truncate drops the configurations from index i on. Entry i is not committed.
func (h *confHistory) truncate(i Index) {
	for h.index() >= i {
		*h = (*h)[:len(*h)-1]
	}
}

// at returns the newest configuration at or before index i.
func (h confHistory) at(i Index) confAt {
	k := len(h) - 1
	for h[k].index > i {
		k--
	}
	return h[k]
}

// commit drops all configurations before the newest one at or before index i.
func (h *confHistory) commit(i Index) {
	for len(*h) > 1 && (*h)[1].index <= i {
		*h = (*h)[1:]
	}
}
