package partsim

import (
	"errors"
	"slices"
	"sort"
	"time"
)

// stepTime lies between two steps of a task.
const stepTime = 100 * time.Millisecond

// clock runs functions in the order of their times.
type clock struct {
	now    time.Duration
	timers []timer // the next one last
}

type timer struct {
	at time.Duration
	do func()
}

func (c *clock) after(d time.Duration, do func()) {
	at := c.now + max(d, 0)
	i := sort.Search(len(c.timers), func(i int) bool { return c.timers[i].at <= at })
	c.timers = slices.Insert(c.timers, i, timer{at, do})
}

func (c *clock) pass(d time.Duration) {
	end := c.now + d
	for n := len(c.timers); n > 0 && c.timers[n-1].at <= end; n = len(c.timers) {
		next := c.timers[n-1]
		c.timers = c.timers[:n-1]
		c.now = next.at
		next.do()
	}
	c.now = end
}

// op is one step of a task. It is repeated while it returns errNotYet.
type op func() error

var errNotYet = errors.New("not yet")

func always(do func()) op {
	return func() error {
		do()
		return nil
	}
}

func until(holds func() bool) op {
	return func() error {
		if holds() {
			return nil
		}
		return errNotYet
	}
}

// task is a command or an action. Anything may happen between two of its steps.
type task struct {
	ops   []op
	done  func(error)
	ended bool
}

func (c *clock) begin(ops []op, done func(error)) *task {
	t := &task{ops: ops, done: done}
	var next func()
	next = func() {
		if t.step(); !t.ended {
			c.after(stepTime, next)
		}
	}
	c.after(stepTime, next)
	return t
}

func (t *task) step() {
	if t.ended || len(t.ops) == 0 {
		t.end(nil)
		return
	}
	switch err := t.ops[0](); {
	case err == nil:
		t.ops = t.ops[1:]
	case !errors.Is(err, errNotYet):
		t.end(err)
	}
}

func (t *task) end(err error) {
	if !t.ended {
		t.ended = true
		t.done(err)
	}
}
