package outbox

import "fmt"

// Planner chooses the proposals for one backlog. It remembers only what has happened to the first job. A restart may
// lose that, because Plan finds the same keys again by asking which ones the cluster knows.
type Planner struct {
	// job names the first job. The other fields are reset when it changes.
	job string
	// refusals counts the refused proposals of the job. The cluster remembers a refusal under its idempotency key, so
	// each further proposal needs a new key.
	refusals int
	// alone means that the job was proposed by itself, and that this proposal may still be under way. The job must then
	// keep that key, since a group would store it a second time. Plan sets the field, and Refused clears it.
	alone bool
}

// Refused notes that the cluster will store nothing under the key of the last Proposal.
func (p *Planner) Refused() {
	p.refusals++
	p.alone = false
}

// Proposal is what the forwarder should propose next.
type Proposal struct {
	// Key is the idempotency key of the proposal.
	Key  string
	Jobs []Job
	// Grouped means that the jobs go in one queue.PutMany, even if there is only one.
	Grouped bool
	// Known means that the cluster already has a result for Key. The proposal only fetches that result, and needs no
	// room.
	Known bool
}

// Plan chooses the next proposal from the first jobs of a backlog, of which there must be at least one. knows reports
// whether the cluster has a result for an idempotency key.
func (p *Planner) Plan(front []Job, knows func(key string) bool) Proposal {
	first := front[0]
	if name := first.name(); p.job != name {
		*p = Planner{job: name, alone: first.Proposed}
	}
	groupKey := first.groupKey(p.refusals)
	// This group was proposed before. Its stored result says how many of the jobs the cluster has taken, so no job is
	// left out here: nothing is stored again.
	if knows(groupKey) {
		return Proposal{Key: groupKey, Jobs: groupOf(front, func(Job) bool { return false }), Grouped: true, Known: true}
	}
	ownKey := first.ownKey(p.refusals)
	known := knows(ownKey)
	if known {
		p.alone = true
	}
	if p.alone {
		return Proposal{Key: ownKey, Jobs: front[:1], Known: known}
	}
	// A later job would be stored a second time if the cluster has it under the job's own key, or in a group that begins
	// with it. The latter happens after damage has split the group before.
	mayBeKnown := func(j Job) bool { return j.Proposed || knows(j.ownKey(0)) || knows(j.groupKey(0)) }
	return Proposal{Key: groupKey, Jobs: groupOf(front, mayBeKnown), Grouped: true}
}

// groupOf returns the first job, and the following jobs up to one that stops the group. It also stops at a gap in the
// numbers and at a new series. A repeated proposal only gets the count of the first result. If a job had been lost or
// added in between, that count would confirm a job which the cluster never got.
func groupOf(front []Job, stops func(Job) bool) []Job {
	for i := 1; i < len(front); i++ {
		if !front[i].follows(front[i-1]) || stops(front[i]) {
			return front[:i]
		}
	}
	return front
}

func (j Job) name() string { return fmt.Sprintf("outbox/%x/%x", j.Series, j.Number) }

func (j Job) groupKey(refusals int) string { return fmt.Sprintf("%s/%d+", j.name(), refusals) }

// ownKey returns the idempotency key of a job that is proposed alone. Until the first refusal that is the key of the
// direct put, if there is one, because the cluster may already have the job under that key.
func (j Job) ownKey(refusals int) string {
	if refusals == 0 && len(j.Key) > 0 {
		return string(j.Key)
	}
	return fmt.Sprintf("%s/%d", j.name(), refusals)
}
