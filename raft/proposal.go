package raft

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
)

// A proposal made on any device reaches the log at most once, although messages
// may be lost or repeated and leaders change. This needs no replicated record:
//
//   - The leader of a term takes each proposal number of a sender once
//     (seqWindow). So a device may repeat a Forward during that term.
//   - A proposal forwarded in term t can reach the log only as an entry of term
//     t. Terms never decrease along a log (§3.6.3). So after an entry of a later
//     term is committed, the old copy can no longer enter the log. A proposal that
//     was not committed before that entry may be forwarded again.

// proposals are the uncommitted proposals of this device.
type proposals struct {
	boot    uint64
	base    uint64
	made    uint64      // number of proposals so far; the ID of the last one is base+made
	lastSeq uint64      // last number used with a leader
	list    []*proposal // in the order of their IDs
	bytes   int         // sum of their sizes
	top     Term        // term of the last committed entry
	failed  []Failed
}

type proposal struct {
	ForwardedProposal      // Seq is its number with the leader of term
	term              Term // term in which it was forwarded; 0 if it cannot be in any log
	in                bool // the log of this device has it
	age               int  // ticks since it was last forwarded
	tries             int  // number of times it was forwarded in term
}

func (p *proposal) size() int { return entryOverhead + len(p.Data) }

// Propose takes a command to commit. It works on every device. The ID comes back
// in the committed entry, or in Ready.Failed. Without a leader the proposal
// waits, until Cancel is called. The data must not be changed afterwards.
func (c *Core) Propose(data []byte) (ProposalID, error) {
	if len(data) > c.cfg.MaxCommandBytes {
		return 0, fmt.Errorf("propose %d bytes where %d are allowed: %w", len(data), c.cfg.MaxCommandBytes, ErrTooLarge)
	}
	return c.addProposal(ForwardedProposal{Data: data})
}

func (c *Core) addProposal(f ForwardedProposal) (ProposalID, error) {
	ps, p := &c.proposals, &proposal{ForwardedProposal: f}
	switch {
	case c.hard.Cluster.IsZero():
		return 0, fmt.Errorf("propose: %w", ErrNotFounded)
	case c.Removed():
		return 0, fmt.Errorf("propose: %w", ErrRemoved)
	case len(ps.list) >= c.cfg.MaxProposals || len(ps.list) > 0 && ps.bytes+p.size() > c.cfg.MaxProposalBytes:
		return 0, fmt.Errorf("propose: %d are waiting here: %w", len(ps.list), ErrBusy)
	}
	if len(ps.list) == 0 {
		c.watch.expectAt = math.MaxInt // it belongs to proposals that have ended
	}
	ps.made++
	p.ID = ProposalID(ps.base + ps.made)
	ps.list = append(ps.list, p)
	ps.bytes += p.size()
	return p.ID, nil
}

// Cancel drops a proposal and reports whether it may still take effect.
func (c *Core) Cancel(id ProposalID) (mayTakeEffect bool) {
	i, found := c.proposals.find(id)
	if !found {
		return false
	}
	mayTakeEffect = c.proposals.list[i].term != 0
	c.proposals.drop(i)
	return mayTakeEffect
}

// find returns the position of a proposal in the list, and whether it is there.
func (ps *proposals) find(id ProposalID) (int, bool) {
	return slices.BinarySearchFunc(ps.list, uint64(id)-ps.base, func(p *proposal, n uint64) int {
		return cmp.Compare(uint64(p.ID)-ps.base, n) // IDs may overflow, their distance to base does not
	})
}

func (ps *proposals) drop(i int) {
	ps.bytes -= ps.list[i].size()
	ps.list = slices.Delete(ps.list, i, i+1)
}

func (ps *proposals) fail(i int, err error) {
	ps.failed = append(ps.failed, Failed{ps.list[i].ID, err})
	ps.drop(i)
}

func (ps *proposals) tick() {
	for _, p := range ps.list {
		p.age++
	}
}

// seen notes that this device's log has the proposal, so it need not be
// repeated.
func (ps *proposals) seen(id ProposalID) {
	if i, found := ps.find(id); found {
		ps.list[i].in = true
	}
}

// committed ends the proposal of a committed entry. It also allows the
// forwarding of proposals that can no longer be in the log with an earlier term.
func (ps *proposals) committed(e Entry) {
	if i, found := ps.find(e.ID); found && e.ID != 0 {
		ps.drop(i)
	}
	if e.Term <= ps.top {
		return
	}
	ps.top = e.Term
	for _, p := range ps.list {
		if p.term != 0 && p.term < e.Term {
			p.term, p.in = 0, false
		}
	}
}

// skipped ends the proposals that may be among the entries that a snapshot
// replaced. This device has not seen those entries. term is the term of the
// snapshot's last entry.
func (ps *proposals) skipped(term Term) {
	for i := 0; i < len(ps.list); {
		if ps.list[i].term != 0 {
			ps.fail(i, fmt.Errorf("this device was sent a snapshot: %w", ErrOutcomeUnknown))
			continue
		}
		i++
	}
	ps.top = max(ps.top, term)
}

// endAll ends every proposal of a removed device. No leader answers it any more,
// so it never learns the outcome of forwarded proposals.
func (ps *proposals) endAll() {
	for len(ps.list) > 0 {
		err := fmt.Errorf("propose: %w", ErrRemoved)
		if ps.list[0].term != 0 {
			err = fmt.Errorf("%w: %w", err, ErrOutcomeUnknown)
		}
		ps.fail(0, err)
	}
}

// refused ends a proposal that the leader of term refused.
func (ps *proposals) refused(term Term, b ForwardRefused) {
	for i, p := range ps.list {
		if b.Boot == ps.boot && p.Seq == b.Seq && p.term == term && !p.in {
			ps.fail(i, fmt.Errorf("the leader refused the proposal: %w", cmp.Or(refusals[b.Reason], ErrBusy)))
			return
		}
	}
}

// refusals has the error of each reason.
var refusals = map[RefusalReason]error{
	RefusedBusy:          ErrBusy,
	RefusedLogFull:       ErrLogFull,
	RefusedChangePending: ErrChangePending,
	RefusedBadChange:     ErrBadChange,
	RefusedTooLarge:      ErrTooLarge,
	RefusedBehind:        ErrBehind,
	RefusedDiskFull:      ErrDiskFull,
	RefusedNoQuorum:      ErrNoQuorum,
}

// Valid reports whether r is a known reason.
func (r RefusalReason) Valid() bool { return refusals[r] != nil }

// routeProposals forwards new proposals, and repeats those that the current
// leader may have missed.
func (c *Core) routeProposals() {
	switch {
	case len(c.proposals.list) == 0 || c.leader == "" || c.Transferring():
	case c.role == Leader:
		c.takeOwnProposals()
	default:
		c.forwardProposals()
	}
}

func (c *Core) takeOwnProposals() {
	ps := &c.proposals
	for i := 0; i < len(ps.list); {
		if p := ps.list[i]; p.term == 0 {
			if err := c.takeProposal(c.cfg.ID, p.ForwardedProposal); err != nil {
				ps.fail(i, err)
				continue
			}
			p.term = c.hard.Term
		}
		i++
	}
}

// takeProposal appends a proposal to the leader's log.
func (c *Core) takeProposal(from NodeID, p ForwardedProposal) error {
	if p.Change != nil {
		return c.startChange(*p.Change, p.ID)
	}
	c.TrimFullLog() // the limit falls at the end of a catch-up
	if reason := c.refusalReason(p); reason != 0 {
		return fmt.Errorf("propose: %w", refusals[reason])
	}
	return c.takeCommand(from, p)
}

// forwardProposals sends proposals to the leader, as many in one message as fit
// into an AppendRequest. New numbers are at most MaxForwardWindow ahead of the
// oldest open one, because the leader remembers only a limited range.
func (c *Core) forwardProposals() {
	ps := &c.proposals
	var batch []ForwardedProposal
	size := 0
	flush := func() {
		if len(batch) > 0 {
			c.send(c.leader, Forward{Boot: ps.boot, Proposals: batch})
			batch, size = nil, 0
			c.expectAnswer()
		}
	}
	oldest := ps.lastSeq + 1
	for _, p := range ps.list {
		if c.onItsWay(p) {
			oldest = min(oldest, p.Seq)
		}
	}
	for _, p := range ps.list {
		fresh := p.term == 0 && ps.lastSeq+1-oldest < uint64(c.cfg.MaxForwardWindow)
		again := c.onItsWay(p) && p.age >= c.repeatTicks(p)
		if !fresh && !again {
			continue
		}
		if fresh {
			ps.lastSeq++
			p.Seq, p.term, p.tries = ps.lastSeq, c.hard.Term, 0
		}
		p.age = 0
		p.tries++
		if size+p.size() > c.cfg.MaxAppendBytes {
			flush()
		}
		size += p.size()
		batch = append(batch, p.ForwardedProposal)
	}
	flush()
}

// onItsWay reports whether p was forwarded to the current leader and is not in
// this device's log yet.
func (c *Core) onItsWay(p *proposal) bool { return p.term == c.hard.Term && !p.in }

// maxBackoff limits the doubling of the time between repetitions.
const maxBackoff = 2

// repeatTicks returns the ticks after which a forwarded proposal is repeated:
// two heartbeats or roll calls, then four, then eight.
func (c *Core) repeatTicks(p *proposal) int {
	return c.presenceTicks() << min(p.tries-1, maxBackoff)
}

// ticksUntilRepeat returns the ticks until forwardProposals repeats a proposal.
func (c *Core) ticksUntilRepeat() int {
	n := math.MaxInt
	if c.leader == "" || c.role == Leader {
		return n
	}
	for _, p := range c.proposals.list {
		if c.onItsWay(p) {
			n = min(n, c.repeatTicks(p)-p.age)
		}
	}
	return n
}

// maxSenders limits the members whose proposal numbers a leader remembers.
// Removed members are included, because one may be admitted again while copies
// of its messages are still on the network. The limit is reached only if the
// whole membership is replaced three times in one term. Then the leader takes no
// proposals from new senders.
const maxSenders = 4 * MaxMembers

// newestBoot notes a boot of a member, and returns the window of its newest boot
// in this term. It returns nil beyond maxSenders.
func (c *Core) newestBoot(from NodeID, boot uint64) *seqWindow {
	w := c.lead.seen[from]
	if (w == nil && len(c.lead.seen) < maxSenders) || (w != nil && boot > w.boot) {
		w = newSeqWindow(boot, 2*c.cfg.MaxForwardWindow)
		c.lead.seen[from] = w
	}
	return w
}

// receiveForward appends the proposals of another member, each one once.
func (c *Core) receiveForward(m Message, b Forward) error {
	if c.lead.peers[m.From] == nil {
		return fmt.Errorf("proposals from %s, which is no member: %w", m.From, ErrUnexpected)
	}
	w := c.newestBoot(m.From, b.Boot)
	switch {
	case w == nil:
		return fmt.Errorf("proposals from %s, after those of %d others in this term: %w", m.From, maxSenders, ErrUnexpected)
	case b.Boot < w.boot:
		return nil // from before the sender's last restart: the callers are gone
	}
	if c.Transferring() {
		return nil // the sender forwards the proposals again to the successor
	}
	for _, p := range b.Proposals {
		if w.take(p.Seq) {
			if c.takeProposal(m.From, p) == nil {
				continue
			}
			w.refuse(p.Seq)
		}
		if w.wasRefused(p.Seq) {
			// A refusal is final, even if there is room by now. The answer to an
			// earlier copy may be lost.
			c.send(m.From, ForwardRefused{Boot: b.Boot, Seq: p.Seq, Reason: c.whyRefused(p)})
		}
	}
	return nil
}

// whyRefused returns the reason for which a leader refused a proposal. If it
// could take the proposal by now, the reason is one that passes.
func (c *Core) whyRefused(p ForwardedProposal) RefusalReason {
	if p.Change == nil {
		return cmp.Or(c.refusalReason(p), RefusedBusy)
	}
	_, _, err := c.planChange(*p.Change)
	for _, reason := range []RefusalReason{RefusedBadChange, RefusedBehind, RefusedNoQuorum} {
		if errors.Is(err, refusals[reason]) {
			return reason
		}
	}
	return RefusedChangePending
}

// refusalReason returns the reason for which a leader cannot take a command now, or 0.
func (c *Core) refusalReason(p ForwardedProposal) RefusalReason {
	switch {
	case len(p.Data) > c.cfg.MaxCommandBytes: // the limit of the sender may be higher
		return RefusedTooLarge
	case c.store.short || c.majorityFull():
		return RefusedDiskFull
	case c.logFull():
		return RefusedLogFull
	case c.lead.pending > c.cfg.MaxPendingBytes || c.diskBehind():
		return RefusedBusy
	}
	return 0
}
