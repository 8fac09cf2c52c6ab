package replica_test

import (
	"slices"
	"time"
)

// The steps of a campaign for rules 5 to 7. Each ends the faults of the network and the obstacles that it has made.

// interruption returns a random fault for the middle of a command, which mostly strikes the command's target.
func (c *campaign) interruption(target *device) func() {
	d := target
	if c.chance(3) {
		d = pick(c.world, c.where((*device).on))
	}
	messages := 1 + c.rand.IntN(24)
	faults := []func(){
		func() { c.cutAfter(d, messages) },
		func() {
			c.awaitMessages(d, messages, ttl)
			c.isolate(d)
			c.sleep(c.upTo(10 * ttl))
			c.reconnect(d)
		},
		func() {
			c.awaitMessages(d, messages, ttl)
			c.loseQuorum()
			c.sleep(c.upTo(10 * ttl))
			c.elect()
		},
		func() {
			c.cluster.delay = delay{by: time.Millisecond + c.upTo(4*ttl), onlyData: true}
			if c.chance(2) {
				c.cutAfter(d, messages)
			}
			c.endDelay()
		},
	}
	if c.ext4 {
		faults = append(faults, slices.Repeat([]func(){func() { c.cutAtOpen(d, 1+c.rand.IntN(150)) }}, 3)...)
	}
	return pick(c.world, faults)
}

// endDelay gives a proposal the time to meet the delay, and then to commit.
func (c *campaign) endDelay() {
	c.within(2*ttl, func() bool { return c.cluster.delay.by == 0 })
	c.cluster.delay = delay{}
	c.await("the late proposal has committed", func() bool { return c.cluster.delayed == 0 })
}

// maybeInterrupt runs a command that replaces the data, and checks rule 6. The command judges its own failure.
func (c *campaign) maybeInterrupt(target *device, command func(meanwhile func()) error) {
	if c.chance(2) {
		_ = command(nil)
		return
	}
	were := c.where((*device).on)
	ran := c.judge.running() != nil && !slices.ContainsFunc(were, func(d *device) bool { return !d.sound() })
	_ = command(c.interruption(target))
	if !ran || c.chance(3) {
		return // heal checks what becomes of it
	}
	for _, d := range were {
		if d.off() {
			d.boot()
		}
	}
	c.expectReturn()
}

// expectReturn checks rule 6.
func (w *world) expectReturn() {
	w.t.Helper()
	if !w.within(patience, func() bool { return w.judge.running() != nil && w.judge.last.dataID == w.set("").ID }) {
		w.fail("rule 6: after the interruption, the service does not return by itself")
	}
}

// cutAll is a power failure of the whole house. The devices, their wrappers, their network addresses and the quorum
// return in any order.
func (c *campaign) cutAll() {
	c.editAtRandom()
	c.loseQuorum()
	for _, d := range c.where((*device).on) {
		d.cutPower()
	}
	c.sleep(pick(c.world, []time.Duration{time.Second, time.Minute, 2 * time.Hour}))
	slowRouter := c.chance(2)
	returns := []func(){c.elect}
	for _, d := range c.devices {
		if slowRouter {
			d.hinder(noAddress)
			returns = append(returns, func() { d.hinder(able) })
		}
		wrapperAfter := pick(c.world, []time.Duration{0, c.upTo(ttl), c.upTo(20 * time.Second), c.upTo(45 * time.Second)})
		returns = append(returns, func() { d.bootSlowly(wrapperAfter) })
	}
	c.rand.Shuffle(len(returns), func(i, j int) { returns[i], returns[j] = returns[j], returns[i] })
	longest := pick(c.world, []time.Duration{time.Second, ttl, 20 * time.Second})
	for _, step := range returns {
		step()
		c.work(c.upTo(longest))
	}
	c.await("all wrappers have started", func() bool {
		return !slices.ContainsFunc(c.devices, func(d *device) bool { return d.agent.replica == nil })
	})
	c.sleep(time.Second)
}

// cutHolder cuts the power of the device that runs the program, if there is one, just after a write.
func (c *campaign) cutHolder() {
	c.editAtRandom()
	if holder := c.judge.running(); holder != nil {
		holder.cutPower()
	}
}

// partition cuts a device off. The holder may die meanwhile, while that device is behind and still current.
func (c *campaign) partition() {
	d := pick(c.world, c.where((*device).on))
	if d == nil {
		return
	}
	c.awaitMessages(d, 1+c.rand.IntN(8), ttl)
	c.isolate(d)
	c.work(c.upTo(pick(c.world, []time.Duration{maxLoss, 5 * ttl})))
	if c.chance(2) {
		c.cutHolder()
		c.sleep(c.upTo(2 * ttl))
	}
	c.reconnect(d)
	c.sleep(ttl)
}

func (c *campaign) outage() {
	c.loseQuorum()
	c.work(c.upTo(4 * ttl))
	if c.chance(3) {
		c.cutAny()
	}
	c.elect()
	c.sleep(ttl)
}

// commitLate delays one of the proposals that a failover, a move or the loss of a standby needs.
func (c *campaign) commitLate() {
	c.cluster.delay = delay{by: time.Millisecond + c.upTo(4*ttl), onlyData: c.chance(2)}
	if to := pick(c.world, c.where((*device).ready)); to != nil && c.chance(3) {
		_ = c.move(to) // the delay may strike the command itself
	} else {
		c.cutAny()
	}
	c.work(c.upTo(3 * ttl))
	c.endDelay()
	c.sleep(ttl)
}

// drainAny keeps the program from a device for a time.
func (c *campaign) drainAny() {
	d := pick(c.world, c.where((*device).on))
	if d == nil {
		return
	}
	d.hinder(drained)
	c.work(c.upTo(2 * ttl))
	if c.chance(2) {
		c.cutHolder()
	}
	c.work(c.upTo(4 * ttl))
	d.hinder(able)
	c.sleep(ttl)
}

func (c *campaign) preferAny() { c.prefer(pick(c.world, append([]*device{nil}, c.devices...))) }

// standby returns a random standby that follows a running program and has a file, or nil.
func (c *campaign) standby() (d *device, file string) {
	d = pick(c.world, c.where((*device).reliable))
	if d == nil || c.judge.running() == nil || c.crashes() {
		return nil, ""
	}
	if file = c.anyFile(d); file == "" {
		return nil, ""
	}
	return d, file
}

// lookAndFailOver checks that a standby can take over after a look, which may come within the TTL.
func (c *campaign) lookAndFailOver() {
	d, file := c.standby()
	if d == nil {
		return
	}
	if c.chance(2) {
		c.lookAt(d, file)
		c.work(c.upTo(noticeWithin))
		c.failOver()
		return
	}
	last := c.judge.last
	c.cutHolder()
	c.lookAt(d, file)
	if !c.within(ttl+noticeWithin, func() bool { return c.judge.last != last }) {
		c.fail("rule 7: after a look at %s, the program does not start", d)
	}
}

// meddle touches, edits or adds a file of a standby.
func (c *campaign) meddle(d *device, file string) {
	switch n := c.rand.IntN(3); {
	case n == 0:
		c.touch(d, file)
	case n == 1 && file != flows:
		c.editByHand(d, file)
	default:
		c.editByHand(d, c.newName("memo"))
	}
}

func (c *campaign) editAny() {
	if d, file := c.standby(); d != nil {
		c.meddle(d, file)
	}
}

// editAndFailOver checks that an edit costs a standby none of its versions while no other device has them.
func (c *campaign) editAndFailOver() {
	c.sleep(3 * time.Second)
	d, file := c.standby()
	if d == nil || len(c.judge.last.state.damage) > 0 || time.Since(c.judge.last.began) < noticeWithin {
		return
	}
	confirmed := c.judge.last.state
	for _, other := range c.where((*device).on) {
		if other != d {
			other.cutPower()
		}
	}
	c.meddle(d, file)
	c.sleep(noticeWithin)
	c.expectConfirmed(d, confirmed)
}
