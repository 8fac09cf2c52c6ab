package comms

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/raft"
)

// linkSet is a set of links, with one bit for each link.
type linkSet uint8

func (s linkSet) has(i int) bool { return s&(1<<i) != 0 }

func (s linkSet) without(i int) linkSet { return s &^ (1 << i) }

func (s linkSet) single() bool { return s&(s-1) == 0 }

func (c *Comms) allLinks() linkSet { return 1<<len(c.cfg.Links) - 1 }

// recordPacket records an authentic packet from the device.
func (pl *peerLink) recordPacket(now time.Time, certain time.Duration) {
	if pl.broken && now.Sub(pl.heard) > certain {
		// The device was away and is back, so a probe can succeed now.
		pl.nextProbe = now
	}
	pl.heard, pl.waitingSince = now, time.Time{}
}

// recordEcho records the answer to a probe. It shows that the link works in both directions.
func (pl *peerLink) recordEcho(now time.Time) {
	pl.probe, pl.roundTrip, pl.confirmed = 0, max(now.Sub(pl.probeSent), time.Microsecond), true
	pl.waitingSince, pl.owedSince = time.Time{}, time.Time{}
	if pl.broken {
		pl.broken, pl.probePause = false, 0
		pl.nextProbe = now.Add(minRepairPause) // the answer may have waited for a session, so its round trip is too long
	}
}

// checkTimeout marks the link as broken if an answer is overdue.
func (pl *peerLink) checkTimeout(now time.Time, timeout time.Duration) {
	if !pl.broken && (overdue(pl.waitingSince, now, timeout) || overdue(pl.owedSince, now, timeout)) {
		pl.broken, pl.confirmed, pl.probePause, pl.nextProbe = true, false, 0, now
	}
}

func overdue(since, now time.Time, timeout time.Duration) bool {
	return !since.IsZero() && now.Sub(since) > timeout
}

// works reports whether the link is known to work in both directions.
func (pl *peerLink) works(now time.Time, beat pace.Pace) bool {
	return pl.confirmed && !pl.heard.IsZero() && now.Sub(pl.heard) < beat.Stretch(linkTimeout)
}

// recordRequest records that a message leaves now, after which the device is expected to send
// something. always means that the device answers this message in any case.
func (pl *peerLink) recordRequest(always bool, now time.Time) {
	if pl.waitingSince.IsZero() {
		pl.waitingSince = now
	}
	if always && pl.owedSince.IsZero() {
		pl.owedSince = now
	}
}

// scheduleProbe sets the number of a probe that leaves now, and the time of the next one.
func (pl *peerLink) scheduleProbe(now time.Time, timeout time.Duration, beat pace.Pace) {
	pl.probe, pl.probeSent = rand.Uint64()|1, now
	if pl.broken {
		pl.probePause = min(max(2*pl.probePause, minRepairPause), beat.Stretch(maxRepairPause))
		pl.nextProbe = now.Add(jitter(pl.probePause))
		return
	}
	if !pl.waitingSince.IsZero() && now.Sub(pl.waitingSince) <= timeout {
		pl.nextProbe = now.Add(beat.Stretch(minRepairPause))
	} else {
		pl.nextProbe = now.Add(jitter(beat.Stretch(probeInterval)))
	}
	pl.recordRequest(true, now)
}

// route returns the links for a message to a device. The caller holds mu.
func (c *Comms) route(p *peer, m raft.Message, now time.Time) (use linkSet) {
	p.active = now
	best, answer := c.bestLink(p, now), isAnswer(m)
	// If no link works in both directions, the link of the request may not reach the device.
	if answer && best >= 0 {
		if lately := p.recentLinks(now); lately != 0 {
			return lately
		}
	}
	use = c.linksTo(p, best, now)
	if !answer {
		for i := range p.links {
			if use.has(i) {
				p.links[i].recordRequest(alwaysAnswered(m), now)
			}
		}
	}
	return use
}

// linksTo returns the best link if the device was heard on it lately, and otherwise all links.
func (c *Comms) linksTo(p *peer, best int, now time.Time) linkSet {
	if best >= 0 && now.Sub(p.links[best].heard) < c.presenceTimeout() {
		return 1 << best
	}
	return c.allLinks()
}

// presenceTimeout returns the time after its last packet for which a device counts as present.
func (c *Comms) presenceTimeout() time.Duration {
	return max(c.pace().Stretch(minPresenceTimeout), 10*c.cfg.AnswerTimeout)
}

// recentLinks returns the links on which the device sent a message lately.
func (p *peer) recentLinks(now time.Time) (s linkSet) {
	for i := range p.links {
		if pl := &p.links[i]; !pl.lastMessage.IsZero() && now.Sub(pl.lastMessage) < recentMessage {
			s |= 1 << i
		}
	}
	return s
}

// bestLink returns the index of the first working link, or -1.
func (c *Comms) bestLink(p *peer, now time.Time) int {
	for i := range p.links {
		p.links[i].checkTimeout(now, c.cfg.AnswerTimeout)
	}
	return slices.IndexFunc(p.links, func(pl peerLink) bool { return pl.works(now, c.pace()) })
}

// isAnswer reports whether a message is an answer, which gets no answer itself.
func isAnswer(m raft.Message) bool {
	switch m.Body.(type) {
	case raft.AppendResponse, raft.SnapshotResponse, raft.VoteResponse, raft.PreVoteResponse,
		raft.ReadResponse, raft.ForwardRefused, raft.JoinAnswer, raft.Removed:
		return true
	}
	return false
}

// alwaysAnswered reports whether the receiver of a message answers it in any case.
func alwaysAnswered(m raft.Message) bool {
	switch m.Body.(type) {
	case raft.AppendRequest, raft.SnapshotRequest:
		return true
	}
	return false
}
