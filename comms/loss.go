package comms

import "time"

const (
	// A sample of the packet loss covers at least lossPeriod and lossPackets.
	lossPeriod  = 30 * time.Second
	lossPackets = 50
	// A link is lossy after two samples in a row with at least lossyFrom percent. It is sound again after two samples
	// below soundBelow percent.
	lossyFrom  = 10
	soundBelow = 5
	// longestLoss is the longest run of missing packets that counts as loss. A longer run is an outage.
	longestLoss = 6
)

// lossMeter estimates the packet loss from one device by the gaps in its packet counters.
type lossMeter struct {
	began, heard time.Time
	// received and lost count the packets since began.
	received, lost int
	// previous is the last sample, in percent.
	previous int
	// percent is the loss of a lossy link, or 0 while the link is sound.
	percent int
}

// record notes a packet. skipped is seal.Received.Skipped.
func (m *lossMeter) record(skipped int, now time.Time) {
	if now.Sub(m.heard) > lossPeriod {
		*m = lossMeter{began: now}
	}
	m.heard = now
	m.received++
	if skipped <= longestLoss {
		// skipped is -1 for a late packet, which was counted as lost before.
		m.lost = max(m.lost+skipped, 0)
	}
	sent := m.received + m.lost
	if sent < lossPackets || now.Sub(m.began) < lossPeriod {
		return
	}
	sample := 100 * m.lost / sent
	switch {
	case min(sample, m.previous) >= lossyFrom:
		m.percent = (sample + m.previous) / 2
	case max(sample, m.previous) < soundBelow:
		m.percent = 0
	}
	*m = lossMeter{began: now, heard: now, previous: sample, percent: m.percent}
}

// lasting returns the loss in percent, or 0 for a link that is sound or unused.
func (m *lossMeter) lasting(now time.Time) int {
	if now.Sub(m.heard) > lossPeriod {
		return 0
	}
	return m.percent
}
