package rafttest

import (
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/object"
	"github.com/edgeraft/edgeraft/raft"
)

// objectsSeed gives runs with objects their own random stream.
const objectsSeed = 0x0b1ec7

// objectNames are the objects of a run. With two, checkpoints compete for the one
// that the cluster receives at a time.
var objectNames = []string{"bank", "queue"}

// objectWorld is a cluster with replicated objects, and their programs.
type objectWorld struct {
	*campaign
	rng       *Rand
	judge     *objectJudge
	replicas  []*replica
	versions  map[string]int // number of versions of each program that were released after the first
	commands  uint32         // ID of the newest command
	backups   []objectBackup
	restoring bool
	stats     ObjectStats
}

// ObjectStats has the statistics of a run with objects.
type ObjectStats struct {
	Acked, Repeated   int // acknowledged commands; those of them that were repetitions
	Stored, Loaded    int // checkpoints that a program completed, and began with
	Resumed, Marks    int // streams from a position; marks "current"
	Switches          int // applied switches to a later version than the first
	Restores, Deletes int
}

func (s *ObjectStats) add(o ObjectStats) {
	s.Acked += o.Acked
	s.Repeated += o.Repeated
	s.Stored += o.Stored
	s.Loaded += o.Loaded
	s.Resumed += o.Resumed
	s.Marks += o.Marks
	s.Switches += o.Switches
	s.Restores += o.Restores
	s.Deletes += o.Deletes
}

// objectDevice is the App of a node with objects, layered as in the agent.
type objectDevice struct {
	*envelope.App
	objects *object.App
}

func newObjectDevice(*Node) App {
	store := kv.New(kv.Options{})
	objects := object.New(store, store)
	return &objectDevice{App: envelope.New(lock.New(objects)), objects: objects}
}

func objectsOf(n *Node) *objectDevice { return n.app.(*objectDevice) }

// RunObjects runs one seed of a cluster with replicated objects (package
// app/object). In the first phase there are random faults, restores and deletes,
// and programs crash. In the second phase there are no faults, and every program
// on a member must reach the present, also one that starts from nothing.
func RunObjects(seed uint64, trace int) (ObjectStats, *Violation) {
	w := newObjectWorld(seed, trace)
	w.addReplicas()
	w.setNet()
	w.planFault()
	w.planClient()
	w.planMembership()
	if w.profile.snapshots {
		w.planSnapshot()
	}
	if w.rng.Chance(600) {
		w.planOperator()
	}
	w.RunFor(faultyTicks)
	w.recover()
	w.RunFor(lateTicks) // a late message may still change the membership
	w.converge()
	w.reachesPresent()
	return w.stats, w.Failed()
}

func newObjectWorld(seed uint64, trace int) *objectWorld {
	rng := NewRand(seed ^ objectsSeed)
	p := newProfile(rng.Fork())
	// Commands and snapshots are too large for the low limits.
	p.shop = false
	p.tight = false
	p.tiny = false
	p.piece = 0
	p.rate = 0
	p.every = 20 * p.every
	p.trail = 10 * p.trail
	c := &campaign{rng: rng.Fork(), profile: p, res: Result{Seed: seed}}
	c.Cluster = New(Options{
		Seed: seed, Voters: p.voters, Blank: p.blank, Config: p.config, Trace: trace, SnapshotBytes: p.every, App: newObjectDevice, Sleepy: p.sleepy,
	})
	c.tracef("profile %+v", p)
	if p.voters == 0 {
		c.found()
	}
	return &objectWorld{campaign: c, rng: rng.Fork(), judge: newObjectJudge(c.Cluster), versions: map[string]int{}}
}

// addReplicas starts one program for each object on each node.
func (w *objectWorld) addReplicas() {
	for _, n := range w.Nodes {
		for _, name := range objectNames {
			p := &replica{w: w, id: len(w.replicas) + 1, n: n, name: name}
			w.replicas = append(w.replicas, p)
			p.planStep()
		}
	}
}

// objectAnswer is the result of a committed command of package object.
type objectAnswer struct {
	object.Result
	index    raft.Index
	repeated bool
}

// change is callWith for a command of package object. An empty key means none.
func (w *objectWorld) change(n *Node, key string, command []byte, then func(*objectAnswer)) {
	wrapped, err := envelope.Command(key, 0, command)
	if err != nil {
		w.violate("commands can be encoded", "key %q: %v", key, err)
		return
	}
	w.callWith(w.rng, n, wrapped, func(r *envelope.Result) {
		if r == nil {
			then(nil)
			return
		}
		result, err := object.ParseResult(r.Data)
		if err != nil || result.Outcome == object.Malformed {
			w.violate("commands are taken", "%v: status %v, result %+v: %v", n, r.Status, result, err)
			return
		}
		then(&objectAnswer{result, r.Index, r.Repeated})
	})
}

func (w *objectWorld) anyNode() *Node { return w.Nodes[w.rng.Intn(len(w.Nodes))] }

// reachesPresent checks that the programs on all members get a new mark
// "current", and that new programs without a state get one too.
func (w *objectWorld) reachesPresent() {
	if w.Failed() != nil {
		return
	}
	w.tracef("--- all programs follow again, and new ones start ---")
	for _, p := range w.replicas {
		p.stream = nil
	}
	w.addReplicas()
	var late *replica
	arrived := func() bool {
		lead := w.Leader()
		for _, late = range w.replicas {
			if lead == nil {
				return false
			}
			if _, member := lead.Status().Config.Member(late.n.ID); member && !late.n.gone && !late.isCurrent() {
				return false
			}
		}
		return true
	}
	for range recoveryTicks {
		if w.RunFor(1); w.Failed() != nil || arrived() {
			break
		}
	}
	if !arrived() {
		w.violate("a program reaches the present", "%v is at %+v, %d ticks after the cluster converged", late, late.at, recoveryTicks)
	}
	for _, n := range w.Nodes {
		if n.Up() {
			w.appSnapshot(n) // compared with the state of the other nodes
		}
	}
}
