package queue

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/internal/fair"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// MaxSubscriptions is part of the format. Each subscription makes every command cost one more job.
const MaxSubscriptions = 16

// readSubscriptions returns the names of the subscribed queues, in order.
func readSubscriptions(keys kv.Private) []string {
	return strings.Fields(string(keys.Get(subscriptionsKey)))
}

func (t *jobTable) setSubscriptions(names []string) {
	slices.Sort(names)
	t.subscriptions = names
	t.keys.Set(subscriptionsKey, []byte(strings.Join(names, " ")))
}

func (t *jobTable) isSubscribed(queue string) bool { return slices.Contains(t.subscriptions, queue) }

// isForCommands reports whether a queue is subscribed, or still has commands. Such a queue has no other jobs, because
// their attempts, times and order would contradict those of the commands.
func (t *jobTable) isForCommands(queue string) bool {
	return t.isSubscribed(queue) || t.queues[queue].commands > 0
}

// IsForCommands reports whether a Put into the queue would have the outcome Mixed.
func (a *App) IsForCommands(queue string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.jobs.isForCommands(queue)
}

// subscribe applies a Subscribe. The caller of each unexported method in this file holds mu, unless it says otherwise.
func (a *App) subscribe(queue string) Result {
	x, hasJobs := a.jobs.queues[queue]
	switch {
	case a.jobs.isSubscribed(queue):
		return Result{Count: uint64(x.commands)}
	case hasJobs && x.commands == 0:
		return Result{Outcome: Mixed}
	case len(a.jobs.subscriptions) >= MaxSubscriptions:
		return Result{Outcome: TooMany}
	case a.jobs.keys.Room() < ReservedBytes:
		// The subscription would refuse every command from its start.
		return Result{Outcome: Full}
	}
	a.jobs.setSubscriptions(append(a.jobs.subscriptions, queue))
	return Result{Count: uint64(x.commands)}
}

// unsubscribe applies an Unsubscribe. The commands of the queue stay, because they were acknowledged.
func (a *App) unsubscribe(queue string) Result {
	i := slices.Index(a.jobs.subscriptions, queue)
	if i < 0 {
		return Result{Outcome: NotSubscribed}
	}
	a.jobs.setSubscriptions(slices.Delete(a.jobs.subscriptions, i, i+1))
	return Result{Count: uint64(a.jobs.queues[queue].commands)}
}

// publish applies an entry with opaque commands while queues are subscribed. Either the watchers and all subscribers get
// the commands, or nobody does. It returns nil, or the encoded refusal. The caller does not hold mu.
func (a *App) publish(e raft.Entry, commands [][]byte) []byte {
	if refusal := a.RoomFor(len(commands), kv.BatchBytes(commands)); refusal.Outcome != OK {
		a.skipInner(e)
		return refusal.encode()
	}
	a.Inner.Apply(e)
	a.mu.Lock()
	defer a.notifyAndUnlock()
	// A command has the same ID in every queue.
	first := a.jobs.reserveIDs(len(commands), e.Index)
	for _, queue := range a.jobs.subscriptions {
		j := commandJob(queue, e)
		for i, command := range commands {
			j.ID = first + uint64(i)
			j.Value = command
			a.jobs.store(j)
		}
		a.added += len(commands)
	}
	return nil
}

// commandJob returns a job of the commands in an entry, without its ID and value.
func commandJob(queue string, e raft.Entry) Job {
	return Job{Queue: queue, Terms: Terms{Since: e.Time, Index: e.Index, hasTerms: true}}.waitingWithDue()
}

// RoomFor returns the outcome that so many commands with so many bytes in all would have now. After Full, the result
// names the largest subscription, and counts its commands.
func (a *App) RoomFor(commands, bytes int) Result {
	a.mu.Lock()
	defer a.mu.Unlock()
	cost := func(queue string) int { return commands*commandJob(queue, raft.Entry{Index: 1}).fixedCost() + bytes }
	if a.subscriptionsCanGrow(cost) {
		return Result{}
	}
	largest := a.largestSubscription()
	return Result{Outcome: Full, Queue: largest, Count: uint64(a.jobs.queues[largest].commands)}
}

// Changed returns a channel that the next change of a queue closes.
func (a *App) Changed() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.nextChange()
}

// subscriptionsCanGrow reports whether all subscribed queues may grow at once, each by its cost.
func (a *App) subscriptionsCanGrow(cost func(queue string) int) bool {
	left := a.jobs.keys.Room()
	for _, queue := range a.jobs.subscriptions {
		left -= cost(queue)
	}
	return !slices.ContainsFunc(a.jobs.subscriptions, func(queue string) bool {
		held := a.jobs.queues[queue].bytes
		more := cost(queue)
		room := left + more
		return !fits(held, more, room) || !fair.JobBytes.Admits(room-ReservedBytes, more, held)
	})
}

func (a *App) largestSubscription() string {
	return slices.MaxFunc(a.jobs.subscriptions, func(p, q string) int { return a.jobs.queues[p].bytes - a.jobs.queues[q].bytes })
}

// outgrows reports whether a subscription is to blame if all of them cannot grow by one part in share.
func (a *App) outgrows(queue string, share int) bool {
	if !a.jobs.isSubscribed(queue) {
		return false
	}
	held := a.jobs.queues[queue].bytes
	isLarge := 2*held > a.jobs.queues[a.largestSubscription()].bytes
	return isLarge && !a.subscriptionsCanGrow(func(each string) int { return a.jobs.queues[each].bytes / share })
}
