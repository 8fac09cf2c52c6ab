package outbox

import "fmt"

// Attempts is what the forwarder remembers of the first job of a line. A restart may lose it.
type Attempts struct {
	job      string
	refusals int  // the cluster remembers a refusal under its key, so each one needs a new key
	alone    bool // the job was proposed alone, and that proposal may still be under way
}

// Refused notes that the cluster will store nothing under the key of the last Proposal.
func (a *Attempts) Refused() {
	a.refusals++
	a.alone = false
}

// Proposal is the next step of a line.
type Proposal struct {
	Key   string
	Jobs  []Job
	Batch bool // even if it has one job
	Known bool // the cluster has a result for Key, so the jobs need no room
}

// Plan chooses from the first jobs of a line, which must be at least one. knows tells whether the cluster has a result
// for an idempotency key, and batches whether it takes many jobs at once.
func (a *Attempts) Plan(front []Job, knows func(key string) bool, batches bool) Proposal {
	first := front[0]
	if name := first.name(); a.job != name {
		*a = Attempts{job: name, alone: first.Proposed}
	}
	batchKey := fmt.Sprintf("%s/%d+", a.job, a.refusals)
	if knows(batchKey) {
		return Proposal{Key: batchKey, Jobs: batchOf(front, func(Job) bool { return false }), Batch: true, Known: true}
	}
	ownKey := first.ownKey(a.refusals)
	known := knows(ownKey)
	if known || !batches {
		a.alone = true
	}
	if a.alone {
		return Proposal{Key: ownKey, Jobs: front[:1], Known: known}
	}
	goesAlone := func(j Job) bool { return j.Proposed || knows(j.ownKey(0)) }
	return Proposal{Key: batchKey, Jobs: batchOf(front, goesAlone), Batch: true}
}

// batchOf stops at a gap, so that the count in a repeated result covers only jobs that the first proposal had.
func batchOf(front []Job, goesAlone func(Job) bool) []Job {
	for i := 1; i < len(front); i++ {
		if !front[i].follows(front[i-1]) || goesAlone(front[i]) {
			return front[:i]
		}
	}
	return front
}

func (j Job) name() string { return fmt.Sprintf("outbox/%x/%x", j.Series, j.Number) }

func (j Job) ownKey(refusals int) string {
	if refusals == 0 && len(j.Key) > 0 {
		return string(j.Key)
	}
	return fmt.Sprintf("%s/%d", j.name(), refusals)
}
