package comms

import "time"

// maintain requests missing fragments, removes old messages and sends probes.
func (c *Comms) maintain() {
	for next := time.Now().Add(jitter(minRepairPause)); ; {
		select {
		case <-c.ctx.Done():
			return
		case <-c.reassembler.begun:
			next = earlier(next, time.Now().Add(minRequestPause))
			continue
		case <-time.After(time.Until(next)):
		}
		now := time.Now()
		next = earlier(c.maintainFragments(now), c.sendDueProbes(now))
	}
}

// maintainFragments requests missing fragments and removes old messages. It returns when to
// call it again.
func (c *Comms) maintainFragments(now time.Time) time.Time {
	asks, abandoned, next := c.reassembler.tick(now)
	for range abandoned {
		c.stats.drop(dropIncomplete)
	}
	if l := c.addressed; l != nil {
		for _, a := range asks {
			c.sendControl(a.from, control{link: l, packet: appendMissing(nil, a.message, a.runs)})
		}
	}
	c.outbox.removeExpired(now)
	c.expireInflows(now)
	return next
}

// sendDueProbes sends the probes that are due, and returns when to call it again.
func (c *Comms) sendDueProbes(now time.Time) time.Time {
	next := now.Add(probeInterval / 4)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		if now.Sub(p.active) > c.pace().Stretch(activeTimeout) {
			continue
		}
		for i := range p.links {
			pl := &p.links[i]
			pl.checkTimeout(now, c.cfg.AnswerTimeout)
			if !now.Before(pl.nextProbe) {
				pl.scheduleProbe(now, c.cfg.AnswerTimeout, c.pace())
				c.queueControl(p, control{link: c.links[i], packet: appendProbe(nil, kindProbe, pl.probe, probeLen)})
			}
			next = earlier(next, pl.nextProbe)
			if late := pl.owedSince.Add(c.cfg.AnswerTimeout); !pl.broken && !pl.owedSince.IsZero() {
				next = earlier(next, late)
			}
		}
	}
	return later(next, now.Add(minRepairPause/2))
}

// earlier returns the earlier of two times. The zero time means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
