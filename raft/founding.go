package raft

import (
	"fmt"
	"slices"
	"strings"
)

// Founding by several blank devices (bootstrap_expect) is single-decree Paxos
// (L. Lamport, "Paxos Made Simple", 2001). The decision is the ID of the new
// cluster and its members. Every device is both proposer and acceptor. No device
// knows how many there are, so a quorum is any group of Expect devices. While
// there are fewer than 2 × Expect blank devices, any two quorums share a device,
// so two different charters can never both be chosen. With exactly Expect
// devices, all of them are needed.
//
// founding.go has the stored state and the messages, founding_accept.go the
// acceptor, founding_propose.go the proposer, founding_end.go the end of a
// founding.

// MaxExpect is the largest number of devices that may found a cluster together.
// With it, the largest safe number of blank devices, 2 × MaxExpect - 1, does not
// exceed MaxMembers.
const MaxExpect = (MaxMembers + 1) / 2

// FoundingConfig has the settings for founding a cluster together with other
// devices.
type FoundingConfig struct {
	// Expect is the number of founders, 2 to MaxExpect. 0: this device takes no
	// part. A device that belonged to a cluster before, and lost its storage, must
	// take no part.
	Expect int
	Name   string // name of this device
	// MaxVoters is the largest number of founders that become voters. It must be
	// odd. 0: DefaultMaxVoters.
	MaxVoters int
}

// Ballot identifies an attempt. No two proposers use the same ballot, and no
// proposer uses a ballot twice. The zero Ballot is lower than all others.
type Ballot struct {
	_        struct{} `cbor:",toarray"`
	Round    uint64
	Proposer NodeID
}

// Less orders ballots by round, then by proposer.
func (b Ballot) Less(o Ballot) bool {
	return b.Round < o.Round || b.Round == o.Round && b.Proposer < o.Proposer
}

// maxRound limits the rounds, so that a damaged message cannot use up all of
// them.
const maxRound = 1 << 62

// Charter is the decision of a founding: the new cluster and its first
// configuration.
type Charter struct {
	_       struct{} `cbor:",toarray"`
	Cluster ClusterID
	Config  *Configuration
}

// valid reports whether a correct proposer could have made the charter.
func (h *Charter) valid() bool {
	return h != nil && !h.Cluster.IsZero() && h.Config.sorted() && h.Config.Voters() > 0 && len(h.Config.Members) <= MaxExpect &&
		slices.IsSortedFunc(h.Config.Members, func(a, b Member) int { return strings.Compare(string(a.ID), string(b.ID)) })
}

// Founding is the promise of a blank device. Like a vote, it must be on stable
// storage before it is sent. The zero value is no promise.
type Founding struct {
	Promised Ballot   `cbor:"1,keyasint"`           // the device takes part in no lower ballot
	Accepted Ballot   `cbor:"2,keyasint"`           // ballot of the accepted Charter
	Charter  *Charter `cbor:"3,keyasint,omitempty"` // nil: none accepted
}

// IsZero reports whether there is no promise.
func (f *Founding) IsZero() bool { return *f == Founding{} }

// FoundingPrepare asks for a promise to take part in no lower ballot (phase 1a).
type FoundingPrepare struct {
	Ballot Ballot `cbor:"1,keyasint"`
	Expect int    `cbor:"2,keyasint,omitempty"` // of the sender; devices with another Expect take no part
}

// FoundingPromise answers a FoundingPrepare (phase 1b).
type FoundingPromise struct {
	Ballot   Ballot   `cbor:"1,keyasint"` // ballot of the FoundingPrepare
	Accepted Ballot   `cbor:"2,keyasint"` // ballot of the Charter
	Charter  *Charter `cbor:"3,keyasint,omitempty"`
	Name     string   `cbor:"4,keyasint,omitempty"` // name of the sender
}

// FoundingAccept asks a device to accept a charter (phase 2a).
type FoundingAccept struct {
	Ballot  Ballot   `cbor:"1,keyasint"`
	Expect  int      `cbor:"2,keyasint,omitempty"`
	Charter *Charter `cbor:"3,keyasint,omitempty"`
}

// FoundingAccepted answers a FoundingAccept (phase 2b).
type FoundingAccepted struct {
	Ballot Ballot `cbor:"1,keyasint"`
}

// FoundingRefused tells a proposer that the sender has promised a higher ballot.
type FoundingRefused struct {
	Promised Ballot `cbor:"1,keyasint"`
}

// Founded tells a founder that a charter was chosen. The choice is final.
type Founded struct {
	Charter *Charter `cbor:"1,keyasint,omitempty"`
}

func (FoundingPrepare) body()  {}
func (FoundingPromise) body()  {}
func (FoundingAccept) body()   {}
func (FoundingAccepted) body() {}
func (FoundingRefused) body()  {}
func (Founded) body()          {}

// blankDevice is another device without a cluster, with the same Expect.
type blankDevice struct {
	name   string
	silent int // ticks since its last message
}

// founding is the state of a blank device in a founding.
type founding struct {
	state Founding // durable when store.done has reached ticket
	// ticket is the save that makes state durable.
	ticket uint64
	heard  map[NodeID]*blankDevice
	// other is a blank device with a different Expect. odd is its Expect, and
	// oddSilent the ticks since its last message.
	other     NodeID
	odd       int
	oddSilent int
	hold      int // ticks for which this device founds nothing, because it heard a cluster
	wait      int // ticks until this device may propose
	enough    bool
	tries     int    // ballots that this device has started
	known     uint64 // highest round in a refusal
	attempt   attempt
	// chosen is a chosen charter without this device as a founder.
	chosen *Charter
}

// blank reports whether this device has never belonged to a cluster.
func (c *Core) blank() bool {
	return c.hard.Cluster.IsZero() && c.hard.Term == 0 && c.log.last() == 0
}

// Founds reports whether this device founds a cluster together with others.
func (c *Core) Founds() bool { return c.cfg.Founding.Expect > 0 && c.blank() }

// keepFounding marks the changed promise for the next save.
func (c *Core) keepFounding() {
	c.store.dirty = true
	c.founding.ticket = c.store.ticket()
}

// foundingDurable reports whether the promise is on stable storage.
func (c *Core) foundingDurable() bool { return c.store.done >= c.founding.ticket }

// sendFounding sends a message to another blank device. A promise waits for the
// save that makes it durable.
func (c *Core) sendFounding(to NodeID, body Body) {
	m := Message{From: c.cfg.ID, To: to, Body: body}
	switch body.(type) {
	case FoundingPromise, FoundingAccepted:
		if !c.foundingDurable() {
			c.store.withhold(c.founding.ticket, m)
			return
		}
	}
	c.out = append(c.out, m)
}

// foundingSaved continues the work that waited for storage.
func (c *Core) foundingSaved() {
	if !c.Founds() || !c.foundingDurable() {
		return
	}
	if a := &c.founding.attempt; a.running() && a.asked == 0 {
		c.ask()
	}
	c.countFounding()
}

// foundingMessage reports whether m belongs to a founding.
func foundingMessage(m Message) bool {
	switch m.Body.(type) {
	case FoundingPrepare, FoundingPromise, FoundingAccept, FoundingAccepted, FoundingRefused, Founded:
		return true
	}
	return false
}

// stepFounding handles a message of a founding.
func (c *Core) stepFounding(m Message) error {
	if m.To != c.cfg.ID || m.From == c.cfg.ID || !m.From.Valid() {
		return fmt.Errorf("message %T from %q to %q: %w", m.Body, m.From, m.To, ErrUnexpected)
	}
	if b, ok := m.Body.(Founded); ok {
		return c.receiveFounded(m.From, b)
	}
	if !c.blank() {
		c.TellFounded(m.From)
		return nil
	}
	if c.cfg.Founding.Expect == 0 || c.founding.hold > 0 {
		return nil // an acceptor may always ignore a message
	}
	if c.founding.chosen != nil {
		c.TellFounded(m.From)
		return nil
	}
	switch b := m.Body.(type) {
	case FoundingPrepare:
		return c.answerPrepare(m.From, b)
	case FoundingAccept:
		return c.answerAccept(m.From, b)
	case FoundingPromise:
		c.receivePromise(m.From, b)
	case FoundingAccepted:
		c.receiveAccepted(m.From, b)
	case FoundingRefused:
		c.receiveRefused(m.From, b)
	}
	return nil
}

// HearJoin notes a blank device that asked to join. This device may found a
// cluster with it.
func (c *Core) HearJoin(from NodeID, cluster ClusterID, b Join) {
	if !c.Founds() || !cluster.IsZero() || b.Member || b.Expect <= 0 || from == c.cfg.ID || !from.Valid() {
		return
	}
	if b.Expect != c.cfg.Founding.Expect {
		c.founding.other, c.founding.odd, c.founding.oddSilent = from, b.Expect, 0
		return
	}
	if c.founding.chosen != nil {
		c.TellFounded(from)
	}
	if c.hearBlank(from, b.Name) {
		c.sendFounding(from, Join{Name: c.cfg.Founding.Name, Expect: c.cfg.Founding.Expect})
	}
}

// hearBlank notes a message of a blank device, and reports whether the device is
// new.
func (c *Core) hearBlank(id NodeID, name string) bool {
	d := c.founding.heard[id]
	if d == nil && len(c.founding.heard) >= MaxMembers {
		return false
	}
	fresh := d == nil
	if fresh {
		d = &blankDevice{}
		c.founding.heard[id] = d
	}
	d.silent = 0
	if name != "" {
		d.name = name
	}
	return fresh
}

// HearCluster notes a message from a member of a cluster. A blank device then
// waits to join that cluster. If the cluster falls silent, the device may found
// another one.
func (c *Core) HearCluster() {
	if c.Founds() {
		c.founding.hold = 10 * c.cfg.ElectionTicks
	}
}

// blanks returns the other blank devices that were heard lately, sorted by ID.
func (c *Core) blanks() []NodeID {
	ids := make([]NodeID, 0, len(c.founding.heard))
	for id := range c.founding.heard {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// foundingQuorum returns the number of devices that must agree. It is Expect, or
// more than half of the known blank devices if that is larger. In that case too
// many devices have this setting, and two groups of Expect devices need not
// share one.
func (c *Core) foundingQuorum() int {
	return max(c.cfg.Founding.Expect, (len(c.founding.heard)+1)/2+1)
}
