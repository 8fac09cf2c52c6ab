package agentsim

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/app/queue"
)

// subscriber is a queue that the programs subscribe and unsubscribe, and what has happened to it.
type subscriber struct {
	queue string
	// work is the longest time of an attempt, before it is stretched.
	work time.Duration

	// changing is held during a call that subscribes or unsubscribes, and guards changes.
	changing sync.Mutex
	// changes has the indexes at which a subscription began and ended, in turns.
	changes []uint64

	mu       sync.Mutex
	attempts []*attempt // in the order of their beginnings
}

// attempt has the commands that a worker has begun.
type attempt struct {
	jobs []api.Job
	// The work ends at the time until. It is done if it has succeeded by then, whether or not the cluster hears that.
	began, until time.Time
	done         bool
}

// newSubscribers returns none for two of three seeds, because commands take another path without subscriptions.
func newSubscribers(seed uint64) []*subscriber {
	if seed%3 != 1 {
		return nil
	}
	return []*subscriber{{queue: "quick", work: time.Millisecond}, {queue: "slow", work: time.Second}}
}

func (s *subscriber) isSubscribed() bool { return len(s.changes)%2 == 1 }

// changeSubscription ends a subscription, or begins one.
func (p *program) changeSubscription() {
	if p.w.subscribers == nil {
		return
	}
	s := oneOf(p.dice, p.w.subscribers...)
	if !s.changing.TryLock() {
		return
	}
	defer s.changing.Unlock()
	_ = p.toggle(s) // the next call repeats it
}

// toggle makes the next change of a subscription. The judge needs its index, so each call uses the same idempotency key
// until one gets the answer. The caller holds s.changing, or runs alone.
func (p *program) toggle(s *subscriber) error {
	verb := "subscribes"
	change := (*client.Client).Subscribe
	if s.isSubscribed() {
		verb = "unsubscribes"
		change = (*client.Client).Unsubscribe
	}
	keyed := p.client.WithKey(client.Key{Text: fmt.Sprint(s.queue, len(s.changes))})
	var answer api.Subscription
	err := p.call(verb+" "+s.queue, func(ctx context.Context) (_ any, err error) {
		answer, err = change(keyed, ctx, s.queue)
		return answer, err
	})
	if code := client.Code(err); code == api.CodeNotFound || code == api.CodeConflict {
		p.w.violate("%s %s %s: %v", p.name, verb, s.queue, err)
	}
	if err != nil {
		return err
	}
	s.changes = append(s.changes, answer.Index)
	if answer.Commands > 0 {
		p.w.count("subscribers: " + verb + " with commands left")
	}
	return nil
}

// consume is the worker of a subscriber for the time of one session. Each queue has workers on one to three devices.
func (p *program) consume() {
	if all := p.w.subscribers; all != nil {
		p.consumeFrom(all[p.place%len(all)])
	}
}

// consumeFrom follows the rules of package held, which cannot run here because it reads the kernel's clock.
func (p *program) consumeFrom(s *subscriber) {
	session, err := p.acquire(lock.SessionPrefix + rand.Text())
	if err != nil {
		return
	}
	ttl := time.Duration(session.TTLMS) * time.Millisecond
	most := api.MaxBatch
	if p.inRound {
		most = oneOf(p.dice, 1, 7, 100, 100)
	}
	for range 1 + p.dice.below(10) {
		leaseEnd := time.Now().Add(ttl / 2)
		if !p.pause(time.Millisecond) || p.renew(session) != nil {
			break
		}
		taken, err := p.takeFrom(s.queue, session, most, p.w.stretch(time.Second/2))
		if err != nil {
			break
		}
		if len(taken) == 0 {
			continue
		}
		if p.report("begins", taken, p.client.BeginJob) != nil || p.life.Err() != nil || !time.Now().Before(leaseEnd) {
			break
		}
		if !p.attemptCommands(s, taken, leaseEnd) {
			return // the worker has died, so its session has to expire
		}
	}
	p.release(session)
}

// isBadCommand reports whether a command makes its batch fail, and then fails once alone.
func isBadCommand(j api.Job) bool { return j.ID%300 == 0 && j.Error == "" }

// attemptCommands reports whether the worker is still alive.
func (p *program) attemptCommands(s *subscriber, taken []api.Job, leaseEnd time.Time) bool {
	takes := min(p.dice.upTo(p.w.stretch(s.work)), time.Until(leaseEnd))
	a := &attempt{jobs: taken, began: time.Now(), until: time.Now().Add(takes)}
	s.mu.Lock()
	s.attempts = append(s.attempts, a)
	s.mu.Unlock()

	finishes := p.pause(takes)
	fails := p.inRound && slices.ContainsFunc(taken, isBadCommand)
	s.mu.Lock()
	a.until = time.Now()
	a.done = finishes && !fails
	s.mu.Unlock()

	// A lost report needs no repetition, because the session's next take has the same commands.
	switch ttl := p.w.shortestTTL(); {
	case p.life.Err() != nil:
		return false
	case !finishes:
		_ = p.report("returns", taken, p.client.ReturnJob)
	case fails:
		p.w.count("subscribers: failed attempts")
		_ = p.report("fails", taken, func(ctx context.Context, j api.Job) error { return p.client.FailJob(ctx, j, "bad") })
	case p.inRound && p.dice.chance(5):
		p.w.count("subscribers: dead workers")
		// The report of a worker that was only suspended arrives after the end of its session.
		if p.dice.chance(50) && p.pause(ttl+p.dice.upTo(ttl)) {
			_ = p.report("finishes late", taken, p.client.FinishBatch)
		}
		return false
	default:
		_ = p.report("finishes", taken, p.client.FinishBatch)
	}
	return true
}

// subscribeAll leaves all queues subscribed. It also settles a change without an answer, which may have taken effect.
func (w *world) subscribeAll() {
	p := w.loneProgram(context.Background(), 4)
	for _, s := range w.subscribers {
		before := len(s.changes)
		w.await(s.queue+" is subscribed", w.recoveryTime(), func() error {
			for len(s.changes) == before || !s.isSubscribed() {
				if err := p.toggle(s); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// holdProducerBack fills the subscriptions while no worker runs. Further queues share the room for that time, so that
// few commands are enough.
func (w *world) holdProducerBack() {
	p := w.loneProgram(context.Background(), 5)
	eachFurther := func(what string, call func(queue string) error) {
		for i := len(w.subscribers); i < queue.MaxSubscriptions; i++ {
			w.await(what, w.recoveryTime(), func() error { return call(fmt.Sprint("absent", i)) })
		}
	}
	eachFurther("a further queue is subscribed", func(queue string) error {
		_, err := p.client.Subscribe(p.life, queue)
		return err
	})
	w.await("a full subscription refuses a command", w.recoveryTime(), func() error {
		for range 20 {
			if err := p.propose(w.commands.newBatch(4, 15<<10)); client.Code(err) == api.CodeQueueFull {
				return nil
			} else if err != nil {
				return err
			}
		}
		return errors.New("the subscriptions have taken more than the state can hold")
	})
	eachFurther("a further queue is removed", func(queue string) error {
		if _, err := p.client.Unsubscribe(p.life, queue); err != nil && client.Code(err) != api.CodeNotFound {
			return err
		}
		_, err := p.client.DropJobs(p.life, queue, client.JobSelection{State: api.JobWaiting})
		return err
	})
}

// proposeLast commits a command after all others, so that a gap at the end of the deliveries would show.
func (w *world) proposeLast() {
	p := w.loneProgram(context.Background(), 6)
	w.await("a command is committed", w.recoveryTime(), func() error { return p.propose(w.commands.newBatch(1, 0)) })
}
