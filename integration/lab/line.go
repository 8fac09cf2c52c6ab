package lab

import (
	"math/rand/v2"
	"time"
)

// Line describes a delay line. Its two directions are independent, and keep the order of the frames.
type Line struct {
	RoundTrip   time.Duration
	Jitter      time.Duration // the most by which a frame is early or late
	LossPercent float64
	Burst       float64 // the mean number of frames that are lost in a row; 0: each is lost by itself
}

// delay returns the time that the next frame takes.
func (l Line) delay() time.Duration { return l.RoundTrip/2 - l.Jitter + rand.N(2*l.Jitter+1) }

// loses decides on the next frame. Bursts follow Gilbert's model.
func (l Line) loses(lostLast bool) bool {
	chance := l.LossPercent / 100
	switch {
	case l.Burst == 0:
	case lostLast:
		chance = 1 - 1/l.Burst
	default:
		chance /= l.Burst * (1 - chance)
	}
	return rand.Float64() < chance
}
