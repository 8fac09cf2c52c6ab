package rafttest

import (
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// oldLoop is a model of the wrapper of release 0.2, with which today's agents and wrappers must be safe.
type oldLoop struct {
	*wrapper
	tenure   *lock.Tenure
	starting bool
	fed      raft.Time // the last reset of the watchdog
}

func (l *oldLoop) String() string { return "old" }

// begin asks the agent for the lock regularly.
func (l *oldLoop) begin() {
	if l.tenure != nil {
		return
	}
	asked := l.clock()
	l.call(func(_ *lockDevice, reply func(func())) {
		l.w.acquire(l.n, l.held.Name, 0, "", func(taken lock.Lock) {
			reply(func() {
				if taken.Token != 0 && l.tenure == nil && l.loop == l {
					l.held.Token = taken.Token
					l.tenure = lock.NewTenure(asked, l.w.ttl)
					l.renew()
				}
			})
		})
	})
	l.after(l.n.real(l.w.ttl/4), l.begin)
}

func (l *oldLoop) stop() { l.terminate() }

// exited releases the lock.
func (l *oldLoop) exited() {
	held := l.held
	l.call(func(*lockDevice, func(func())) { l.w.release(l.n, held) })
	l.restart()
}

// renew asks the agent whether the lock is still held, and repeats this regularly.
func (l *oldLoop) renew() {
	if !l.act() || (!l.patient && l.tenure.Phase(l.clock()) >= lock.Stopping) {
		return
	}
	held := l.held
	asked := l.clock()
	l.call(func(_ *lockDevice, reply func(func())) {
		l.w.renew(l.wrapper, held, func(holds bool) {
			reply(func() { l.answered(asked, holds) })
		})
	})
	l.renewLater()
}

// renewLater asks again after a part of the TTL, or soon if the connection to the agent breaks.
func (l *oldLoop) renewLater() {
	const steps = 4
	boot := l.n.boot
	step := l.n.real(l.w.ttl / lock.RenewalsPerTTL / steps)
	waited := 0
	var wait func()
	wait = func() {
		if waited++; waited == steps || l.n.boot != boot || l.n.core == nil {
			l.renew()
			return
		}
		l.after(step, wait)
	}
	l.after(step, wait)
}

func (l *oldLoop) answered(asked raft.Time, holds bool) {
	if l.loop != l {
		return
	}
	if l.patient && holds {
		l.tenure = lock.NewTenure(asked, l.w.ttl)
	}
	if !holds {
		l.tenure.Lost()
	} else if l.tenure.Renewed(asked, l.clock()) == lock.Running {
		l.w.stats.Renewals++
		l.ownUntil(l.tenure.Deadline())
	}
	if l.act() {
		l.after(l.until(l.tenure.Next()), func() { l.act() })
	}
}

// act does the work of the current phase, and reports whether the tenure continues.
func (l *oldLoop) act() bool {
	switch l.tenure.Phase(l.clock()) {
	case lock.Running:
		if l.program == 0 && !l.starting {
			l.launch()
		}
		l.guard()
	case lock.Stopping:
		l.terminate()
		l.after(l.until(l.tenure.Next()), func() { l.act() })
	case lock.Over:
		if l.program != 0 {
			l.w.stats.Killed++
		}
		l.starting = false
		l.ended("SIGKILL")
		if !l.patient {
			l.exited()
		}
		return l.patient
	}
	return true
}

// launch starts the program. With a guard process, the program does not start if too much time has passed.
func (l *oldLoop) launch() {
	l.starting = true
	l.fed = l.clock()
	l.w.clock.after(l.startDelay(), func() {
		if l.loop != l || !l.starting {
			return
		}
		l.starting = false
		if l.watchdog || l.clock() < l.tenure.GuardAt() {
			l.started()
			l.guard()
			l.feed()
		}
	})
}

// feed resets the watchdog regularly.
func (l *oldLoop) feed() {
	if l.program == 0 || !l.watchdog {
		return
	}
	if l.clock() < l.tenure.FeedUntil() {
		l.fed = l.clock()
		l.guard()
	}
	l.after(l.n.real(l.w.ttl/20), l.feed)
}

func (l *oldLoop) guard() {
	if l.watchdog {
		l.arm(l.fed + l.w.ttl/lock.WatchdogShare)
		return
	}
	l.arm(l.tenure.GuardAt())
}
