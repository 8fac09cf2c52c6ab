// Package pace derives periods and thresholds of silence from the heartbeat.
//
// Each package states its times for a heartbeat of one second, which is the longest default. A shorter
// heartbeat leaves them as they are, because it makes neither networks nor devices faster.
//
// Only idle periods and thresholds of silence follow a longer heartbeat. What somebody waits for is
// driven by events, or counts in Brief.
package pace

import "time"

const (
	// usual is the heartbeat for which the times are stated.
	usual = time.Second
	// newsBeats is the number of heartbeats in which news reaches every device: one to the leader, one
	// from it, and one that may be lost.
	newsBeats = 3
)

// Pace is the time between two heartbeats. Zero stands for the default.
type Pace time.Duration

// Slow reports whether the heartbeat changes any time.
func (p Pace) Slow() bool { return time.Duration(p) > usual }

// Brief returns the heartbeat, but at most one second. It is for pauses during which somebody waits.
func (p Pace) Brief() time.Duration { return min(time.Duration(p), usual) }

// Stretch makes one heartbeat of each second of d. It is for the period of a packet, and for the
// silence after which such packets are missed.
func (p Pace) Stretch(d time.Duration) time.Duration {
	if !p.Slow() {
		return d
	}
	return time.Duration(float64(d) * (float64(p) / float64(usual)))
}

// Extend adds the delay of news to d. It is for something that takes its own time, such as a reboot,
// and of whose end the others learn by heartbeats.
func (p Pace) Extend(d time.Duration) time.Duration {
	return d + newsBeats*(p.Stretch(usual)-usual)
}
