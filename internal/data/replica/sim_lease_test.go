package replica_test

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica"
)

const (
	renewEvery = 500 * time.Millisecond
	// crashFor is the time for which a device restarts a crashing program, before another one may try.
	crashFor = 4 * time.Second
	// othersFirst is the time for which a device leaves the lock to the others after a failure.
	othersFirst = 2 * time.Second
)

// compete drives a Replica as internal/service/runner does, until the power is cut.
func (a *agent) compete(r *replica.Replica) {
	for a.power.Err() == nil {
		id, err := r.Admit(a.power, 5*time.Second)
		if err != nil {
			continue
		}
		var token uint64
		var before takeover
		_ = a.ask(a.power, "acquire", func() error { // without power there is no token
			before = a.w.beforeTakeover(a.device)
			token = a.w.acquire(a.device, id)
			return nil
		})
		if token == 0 {
			pause(a.power, renewEvery)
			continue
		}
		planned := a.hold(r, token, before)
		_ = a.ask(a.power, "release", func() error {
			a.w.release(token)
			return nil
		})
		if !planned {
			pause(a.power, othersFirst)
		}
	}
}

// hold runs the program under the lock, and reports whether a person has ended that.
func (a *agent) hold(r *replica.Replica, token uint64, before takeover) (planned bool) {
	w := a.w
	leased, lose := context.WithCancel(a.power)
	defer lose()
	go func() {
		for renewed := time.Now(); pause(leased, renewEvery); {
			if r.Overdue() == nil {
				renewed = time.Now()
			} else if time.Since(renewed) >= ttl-renewEvery {
				lose()
			}
		}
	}()
	if err := r.Take(leased, token, false); err != nil {
		a.powered(func() { w.judgeRefusal(a.device, before, err) })
		r.Hand(leased)
		return false
	}
	a.powered(func() { w.judgeStart(a.device) })
	var why string
	for healthy := time.Now(); why == ""; {
		pause(leased, renewEvery)
		failure := r.Failed()
		var successor *device
		w.locked(func() { successor = w.cluster.successor })
		near := successor != nil && r.Approach(successor.id)
		w.locked(func() {
			switch {
			case leased.Err() != nil:
				why = "the end of the lease"
			case failure != nil:
				why = failure.Error()
			case near || w.cluster.stopped:
				why = "a person"
				planned = true
			case !w.crashes():
				healthy = time.Now()
			case time.Since(healthy) >= crashFor:
				why = "a crash loop"
			}
		})
	}
	a.powered(func() { w.judgeStop(a.device, why) })
	r.Hand(leased)
	failure := leased.Err()
	a.powered(func() { w.judgeHandover(a.device, failure == nil) })
	return planned
}
