package tolerance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest"
)

// graph has a bit for each pair of devices that reach each other.
type graph uint

func edge(a, b int) graph { return 1 << (max(a, b)*(max(a, b)-1)/2 + min(a, b)) }

// failure is a trial for the simulator. The voters come first, and device 0 leads.
type failure struct {
	devices, voters, dead int
	links                 graph // without those of the dead device
}

// Trials that differ only in the numbering of voters and learners, or in the links of the dead device, share
// their runs of the simulator.
func TestTheVerdictIsThatOfTheSimulator(t *testing.T) {
	testenv.Slow(t)
	simulated := map[failure]bool{}
	verdicts := map[bool]int{}
	for devices := 3; devices <= 5; devices++ {
		for _, v := range everyVoting(devices) {
			for links := range edge(0, devices) {
				indispensable := Indispensable(v.cluster(links))
				for dead, id := range v.order {
					trial := v.failure(links, dead)
					if _, known := simulated[trial]; !known {
						simulated[trial] = trial.alwaysSurvived(t, uint64(len(simulated)))
					}
					mayFail := !slices.Contains(indispensable, fmt.Sprint(id))
					if mayFail != simulated[trial] {
						t.Fatalf("%+v: the verdict is %v, but the simulator says %v", trial, mayFail, !mayFail)
					}
					verdicts[mayFail]++
				}
			}
		}
	}
	t.Logf("%d times a device may fail, and %d times not; %d different trials", verdicts[true], verdicts[false], len(simulated))
}

// voting is a choice of voters and of their leader.
type voting struct {
	order  []int // the leader, the other voters, the learners
	voters int
}

func everyVoting(devices int) (all []voting) {
	for _, order := range permutations(0, devices) {
		for voters := 1; voters <= devices; voters++ {
			if slices.IsSorted(order[1:voters]) && slices.IsSorted(order[voters:]) {
				all = append(all, voting{order, voters})
			}
		}
	}
	return all
}

// permutations returns all orders of the numbers from first to end-1.
func permutations(first, end int) (all [][]int) {
	if first == end {
		return [][]int{nil}
	}
	for _, rest := range permutations(first+1, end) {
		for i := range len(rest) + 1 {
			all = append(all, slices.Insert(slices.Clone(rest), i, first))
		}
	}
	return all
}

func (v voting) cluster(links graph) Cluster {
	var ids []string
	for _, id := range v.order {
		ids = append(ids, fmt.Sprint(id))
	}
	return Cluster{Running: ids, Voters: slices.Sorted(slices.Values(ids[:v.voters])), Leader: ids[0], Path: func(a, b string) Path {
		if links&edge(int(a[0]-'0'), int(b[0]-'0')) == 0 {
			return None
		}
		return Direct
	}}
}

func (v voting) failure(links graph, dead int) failure {
	f := failure{devices: len(v.order), voters: v.voters, dead: dead}
	for a := range v.order {
		for b := range a {
			alive := a != dead && b != dead
			if alive && links&edge(v.order[a], v.order[b]) != 0 {
				f.links |= edge(a, b)
			}
		}
	}
	return f
}

// alwaysSurvived tries equal logs, and each order in which the followers may lag.
func (f failure) alwaysSurvived(t *testing.T, seed uint64) bool {
	for _, lagging := range append(permutations(1, f.voters), nil) {
		if !f.survived(t, seed, lagging) {
			return false
		}
	}
	return true
}

const patienceTicks = 30 * rafttest.ElectionTicks

func (f failure) survived(t *testing.T, seed uint64, lagging []int) bool {
	c, node := f.start(t, seed)
	for _, follower := range lagging {
		c.Net.Cut(node[0], node[follower])
		c.Propose(node[0], []byte("under way"))
		c.RunFor(1)
	}
	c.Nodes[node[f.dead]].Crash()
	if lagging != nil && !f.leaderReachesQuorum() { // its last entries are lost, so the logs stay unequal
		c.Net.Partition(f.devices)
		c.RunUntil(patienceTicks, func() bool { return c.Leader() == nil })
	}
	c.Net.Repair()
	for a := range node {
		for b := range node {
			if a != b && f.links&edge(a, b) == 0 {
				c.Net.Cut(node[a], node[b])
			}
		}
	}
	var writes []*rafttest.Op
	for _, i := range node {
		writes = append(writes, c.Propose(i, []byte("after the failure")))
	}
	survived := c.RunUntil(patienceTicks, func() bool {
		return slices.ContainsFunc(writes, func(op *rafttest.Op) bool { return op.Outcome == rafttest.Committed })
	})
	if v := c.Failed(); v != nil {
		t.Fatal(v)
	}
	return survived
}

func (f failure) leaderReachesQuorum() bool {
	reached := 1
	for follower := 1; follower < f.voters; follower++ {
		if f.links&edge(0, follower) != 0 {
			reached++
		}
	}
	return reached > f.voters/2
}

// start returns a healthy cluster, and the simulator's node for each device.
func (f failure) start(t *testing.T, seed uint64) (*rafttest.Cluster, []int) {
	c := rafttest.New(rafttest.Options{Seed: seed, Voters: f.voters, Blank: f.devices - f.voters, Sleepy: true})
	settle := func() {
		if !c.RunUntil(patienceTicks, func() bool { return c.Leader() != nil && c.Leader().Status().CanChange }) {
			t.Fatalf("%+v: the cluster does not settle: %v", f, c.Failed())
		}
		c.RunFor(rafttest.HeartbeatTicks)
	}
	settle()
	node := rand.New(rand.NewPCG(seed, 0)).Perm(f.voters)
	node[slices.Index(node, c.Leader().Index)] = node[0]
	node[0] = c.Leader().Index
	for learner := f.voters; learner < f.devices; learner++ {
		node = append(node, learner)
		if err := c.Change(node[0], raft.Change{Kind: raft.AddLearner, Name: "learner", ID: c.Nodes[learner].ID}); err != nil {
			t.Fatal(err)
		}
		settle()
	}
	return c, node
}
