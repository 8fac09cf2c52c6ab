package history

import (
	"math"
	"time"
)

// Minutes is the number of minutes that Measured covers.
const Minutes = 60

// Measured has one value per minute, the newest last.
type Measured struct {
	WriteMS []float64 `json:"write_ms"` // mean milliseconds of a write to the card; 0 without a write
	Traffic []float64 `json:"traffic"`  // sent and received bytes per second
}

// Counters are the totals since the start of the agent.
type Counters struct {
	TrafficBytes uint64
	Writes       uint64
	Writing      time.Duration // the duration of all writes together
}

// reading is the state of the counters at a time.
type reading struct {
	Counters
	at time.Time
}

// Measure takes the present counters. Call it a few times per minute.
func (c *Chronicle) Measure(now time.Time, n Counters) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last.at.IsZero() {
		c.last = reading{n, now}
		return
	}
	passed := now.Sub(c.last.at)
	if passed < time.Minute {
		return
	}
	took := 0.0
	if writes := n.Writes - c.last.Writes; writes > 0 {
		took = math.Ceil((n.Writing-c.last.Writing).Seconds()/float64(writes)*1e4) / 10
	}
	m := &c.measured
	// After a suspend there are no values for the minutes without a call.
	m.WriteMS = push(m.WriteMS, took)
	m.Traffic = push(m.Traffic, math.Round(float64(n.TrafficBytes-c.last.TrafficBytes)/passed.Seconds()))
	c.last = reading{n, now}
}

// push appends v and keeps the newest values.
func push(values []float64, v float64) []float64 {
	values = append(values, v)
	return values[max(len(values)-Minutes, 0):]
}

// Measured returns a copy of the measurements.
func (c *Chronicle) Measured() Measured {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Measured{append([]float64{}, c.measured.WriteMS...), append([]float64{}, c.measured.Traffic...)}
}
