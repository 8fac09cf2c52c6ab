package rafttest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
	"github.com/edgeraft/edgeraft/raft"
)

// lockNames are the locks of a run.
var lockNames = []string{"boiler", "zigbee"}

// lockWorld simulates the processes of each device in a run with locks: the
// agent (Node), wrappers, and their programs. Each process may stall or die
// alone. A wrapper talks to its agent over a socket with delays. All clocks run
// at different rates.
type lockWorld struct {
	*campaign
	rng         *Rand // for wrappers and agents
	ttl         raft.Time
	spread      Time // longest random wait before a device takes a free lock
	refuseAfter Time // if not 0, how soon a device that waits looks at the lock again
	wrappers    []*wrapper
	stats       LockStats
	calm        bool                  // no program may be stopped now
	backups     [][]byte              // of the replicated state
	programs    int                   // number of started programs
	freezeShare int                   // of the others that freeze their programs
	fastShare   int                   // of those that also ask for a short lease
	misjudges   bool                  // each device seems to be off
	newest      map[string]raft.Index // the highest token with which a program has run
	lostAt      map[string]Time
	boots       map[*Node]uint64 // boot counters of the operating systems
	// judgeEntry gets each applied entry and its result. It may be nil.
	judgeEntry func(*lockDevice, raft.Entry, []byte)
}

// LockStats has the statistics of a run with locks.
type LockStats struct {
	Starts, Renewals int // started programs; renewals of locks
	Revoked          int // locks that a leader revoked from a silent device
	Unclaimed        int // locks that an agent released because no wrapper claimed them
	Killed, Guarded  int // programs killed by their wrapper, and by the guard
	Restores         int // restored backups with old owners
	Acquired, Failed int // acquire commands
	Late             int // acquire commands whose caller had given up
	Lost             int // programs that stopped in a cluster without faults
	Pins, Unpins     int // stored pins; unpin commands
	Resumed          int // starts with a stored pin
	Thawed, Adopted  int // frozen programs that ran again; programs that outlasted their wrapper
	TakenAfter       int // most ticks until a lost owner was replaced
}

func (s *LockStats) add(o LockStats) {
	s.Starts += o.Starts
	s.Renewals += o.Renewals
	s.Revoked += o.Revoked
	s.Unclaimed += o.Unclaimed
	s.Killed += o.Killed
	s.Guarded += o.Guarded
	s.Restores += o.Restores
	s.Acquired += o.Acquired
	s.Failed += o.Failed
	s.Late += o.Late
	s.Lost += o.Lost
	s.Pins += o.Pins
	s.Unpins += o.Unpins
	s.Resumed += o.Resumed
	s.Thawed += o.Thawed
	s.Adopted += o.Adopted
	s.TakenAfter = max(s.TakenAfter, o.TakenAfter)
}

// lockDevice is the App of a node with locks, and the agent's state beside it.
// It is created at each start.
type lockDevice struct {
	*envelope.App
	locks      *lock.App
	keys       *kv.Store
	queues     *queue.App // only in runs with a queue
	world      *lockWorld
	queueAgent *queueAgent // nil until its first use
	lessor     *lock.Lessor
	holder     *lock.Holder
	start      lock.Start
	acquiring  map[string]bool
	releasing  *Op // release of unclaimed locks
	stats      *LockStats
}

func (w *lockWorld) open(n *Node) App {
	keys := kv.New(kv.Options{})
	locks, start := lock.New(keys), lock.Start{Boot: w.boots[n], Agent: n.boot}
	var queues *queue.App
	if w.profile.queues {
		locks, queues = w.stackQueues(keys)
	}
	d := &lockDevice{
		App: envelope.New(locks), locks: locks, keys: keys, queues: queues, world: w, start: start, acquiring: map[string]bool{}, stats: &w.stats,
		lessor: lock.NewLessor(&locks.State, n.ID), holder: lock.NewHolder(&locks.State, n.ID, start),
	}
	d.lessor.Gone = w.seemsGone
	return d
}

// Apply shows each applied entry to the judge.
func (d *lockDevice) Apply(e raft.Entry) []byte {
	result := d.App.Apply(e)
	if d.world.judgeEntry != nil {
		d.world.judgeEntry(d, e, result)
	}
	return result
}

// seemsGone is arbitrary while there are faults, because safety must not depend on it.
func (w *lockWorld) seemsGone(id raft.NodeID) bool {
	if !w.ending || w.misjudges {
		return w.misjudges || w.rng.Chance(700)
	}
	return slices.ContainsFunc(w.Nodes, func(n *Node) bool { return n.ID == id && n.core == nil })
}

// shortLease returns the lease of the wrappers that ask for one, or 0 if the TTL is too short for that.
func (w *lockWorld) shortLease() raft.Time {
	if lease := max(w.ttl*15/100, lock.MinLease); lease < w.ttl {
		return lease
	}
	return 0
}

func locksOf(n *Node) *lockDevice { return n.app.(*lockDevice) }

// acceptRead is the function for raft.Config.AcceptRead.
func (n *Node) acceptRead(from raft.NodeID, now raft.Time) bool {
	d, ok := n.app.(*lockDevice)
	return !ok || d.lessor.AcceptRead(from, now)
}

// proposeRevocation makes a leader revoke the locks of a silent device, as
// raft/server does. It reports whether it has proposed a command.
func (c *Cluster) proposeRevocation(n *Node) bool {
	d, ok := n.app.(*lockDevice)
	if !ok {
		return false
	}
	var lead raft.Term
	if n.core.Role() == raft.Leader {
		lead = n.core.State().Term
	}
	command := d.lessor.Revoke(lead, n.core.LedBefore(), n.now())
	if command == nil {
		return false
	}
	id, err := n.core.Propose(command)
	if err != nil {
		d.lessor.Revoked(lead, err)
		return false
	}
	d.stats.Revoked++
	c.tracef("%v takes locks away from a silent device: %v", n, d.locks.Locks())
	if n.revocations == nil {
		n.revocations = map[raft.ProposalID]raft.Term{}
	}
	n.revocations[id] = lead
	return true
}

// endRevocation reports the outcome to the Lessor, if the proposal is its
// command. The result tells whether it is.
func (n *Node) endRevocation(id raft.ProposalID, err error) bool {
	term, ours := n.revocations[id]
	if !ours {
		return false
	}
	delete(n.revocations, id)
	locksOf(n).lessor.Revoked(term, err)
	return true
}

// proposeLock proposes a command for a lock on a node.
func (w *lockWorld) proposeLock(n *Node, command []byte, err error) *Op {
	if err == nil {
		command, err = envelope.Command("", 0, command)
	}
	if err != nil {
		w.violate("commands can be encoded", "%v", err)
	}
	return w.Propose(n.Index, command)
}

// done reports whether a lock command has taken effect.
func (op *Op) done() bool {
	if op.Outcome != Committed {
		return false
	}
	r, err := envelope.ParseResult(op.Result)
	outcome, ok := lock.ParseOutcome(r.Data)
	return err == nil && ok && outcome == lock.Done
}

// releaseUnclaimed releases unclaimed locks on each device, four times within each TTL.
func (w *lockWorld) releaseUnclaimed() {
	for _, n := range w.Nodes {
		if n.core == nil || n.paused > w.clock.now {
			continue
		}
		d := locksOf(n)
		if d.releasing != nil && d.releasing.Outcome == Open {
			continue
		}
		if locks := d.holder.Unclaimed(n.now()); len(locks) > 0 {
			w.stats.Unclaimed += len(locks)
			w.tracef("%v frees %v, for which no wrapper asks", n, locks)
			command, err := lock.Release(0, locks[:min(len(locks), lock.MaxRelease)]...)
			d.releasing = w.proposeLock(n, command, err)
		} else if step, due := d.holder.Expire(n.now()); due {
			d.releasing = w.expire(n, step)
		}
	}
	w.clock.after(Time(w.ttl)/4, w.releaseUnclaimed)
}

// expire proposes a step in the expiry of inherited locks.
func (w *lockWorld) expire(n *Node, step lock.Expiry) *Op {
	w.tracef("%v expires inherited locks: %+v", n, step)
	holder := locksOf(n).holder
	command, err := step.Command()
	op := w.proposeLock(n, command, err)
	op.Then = func() {
		if op.Outcome == Committed {
			holder.Committed(step, n.now())
		}
	}
	op.Then() // with a single voter, the outcome is immediate
	return op
}

// acquire takes a lock for a wrapper, as the agent does. It calls answer with the
// lock, or with none after a while, unless the agent ends first. If the outcome of the
// command comes too late, the next call gets the lock.
func (w *lockWorld) acquire(n *Node, name string, lease raft.Time, priority string, answer func(lock.Lock)) {
	d := locksOf(n)
	free := func() bool {
		l := d.locks.Lock(name)
		return l.FreeFor(n.ID, n.core.ClusterTime())
	}
	refuse := func() { w.clock.after(cmp.Or(w.refuseAfter, n.real(w.ttl/8)), func() { answer(lock.Lock{}) }) }
	deliver := func() bool {
		l, ok := d.holder.Deliver(name, n.now())
		if ok && l.Lease != 0 && lease == 0 { // as the socket does
			w.release(n, lock.Held{Name: name, Token: l.Token})
			return false
		}
		if ok {
			answer(l)
		}
		return ok
	}
	if !d.acquiring[name] && deliver() {
		return
	}
	if d.acquiring[name] || !free() {
		refuse()
		return
	}
	d.acquiring[name] = true
	boot := n.boot
	delay := w.rng.Between(1, w.spread)
	switch priority {
	case "high":
		delay = 1
	case "failed":
		delay = w.spread + w.spread/5
	}
	w.clock.after(delay, func() {
		if n.boot != boot || n.core == nil {
			return
		}
		if !free() || n.paused > w.clock.now {
			d.acquiring[name] = false
			refuse()
			return
		}
		w.stats.Acquired++
		began := w.clock.now
		command, err := lock.AcquireWithLease(name, n.ID, w.ttl, lease, d.start)
		op := w.proposeLock(n, command, err)
		then := func() {
			d.acquiring[name] = false
			switch {
			case n.boot != boot:
				return
			case op.done() && w.clock.now-began > Time(w.ttl)/5:
				w.stats.Late++
			case !op.done():
				w.stats.Failed++
			case deliver():
				return
			}
			refuse()
		}
		if op.Outcome != Open {
			then()
			return
		}
		op.Then = func() { w.clock.after(0, then) }
	})
}

// renew asks the agent of a wrapper whether a lock is still held. The answer may never come.
func (w *lockWorld) renew(p *wrapper, held lock.Held, answer func(holds bool)) {
	d := locksOf(p.n)
	if !d.holder.Claim(held, p.n.now()) {
		answer(false)
		return
	}
	boot, r := p.n.boot, w.Read(p.n.Index)
	if r == nil {
		return
	}
	r.Then = func() {
		if p.n.boot == boot {
			answer(d.holder.Holds(held))
		}
	}
	if r.Done { // with a single voter, the answer is immediate
		r.Then()
	}
	w.stall(p, 20)
}

// renewLate is lock.Agent.RenewLate.
func (w *lockWorld) renewLate(p *wrapper, held lock.Held, answer func(holds bool)) {
	d := locksOf(p.n)
	if !d.holder.Claim(held, p.n.now()) || !d.holder.NeedsFence(held) {
		w.renew(p, held, answer)
		return
	}
	boot := p.n.boot
	command, err := lock.Fence(held)
	op := w.proposeLock(p.n, command, err)
	op.Then = func() {
		if op.Outcome != Committed {
			return
		}
		d.holder.Fenced()
		w.clock.after(0, func() {
			if p.n.boot == boot && p.n.core != nil {
				w.renew(p, held, answer)
			}
		})
	}
	op.Then() // with a single voter, the outcome is immediate
}

// release is lock.Agent.Release.
func (w *lockWorld) release(n *Node, held lock.Held) {
	if d := locksOf(n); d.locks.Lock(held.Name).Pin == 0 && d.holder.Release(held, n.now()) {
		command, err := lock.Release(0, held)
		w.proposeLock(n, command, err)
	}
}

// holders describes the locks and the running programs, for reports.
func (w *lockWorld) holders() string {
	lead := w.Leader()
	if lead == nil {
		return "no leader"
	}
	text := fmt.Sprintf("%v leads, locks %+v;", lead, locksOf(lead).locks.Locks())
	for _, p := range w.wrappers {
		text += fmt.Sprintf(" %v: %v, token %d, program %d;", p, p.loop, p.held.Token, p.program)
	}
	return text
}
