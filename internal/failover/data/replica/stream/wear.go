package stream

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// dailyBytes is the rate of writes above which a device asks for fewer versions.
	dailyBytes = int64(2) << 30
	// wearPeriod is the time over which the rate is measured. It is excessive if it stays high for
	// excessivePeriods.
	wearPeriod       = time.Hour
	excessivePeriods = 3
)

// Wear measures how much a device writes, without a first copy. The zero value is ready.
type Wear struct {
	// PerDay is the rate of the last period, in bytes.
	PerDay int64
	// Busiest is the path that gets most blocks, if one gets more than half (Boyer-Moore majority vote).
	Busiest string
	lead    int

	began       time.Time
	written     int64
	highPeriods int
}

// Note counts the bytes that some operations have written.
func (w *Wear) Note(ops []tree.Op, written int64) {
	for _, op := range ops {
		switch {
		case op.Verb != tree.Write:
		case w.lead == 0 || op.Path == w.Busiest:
			w.Busiest = op.Path
			w.lead++
		default:
			w.lead--
		}
	}
	if w.began.IsZero() {
		w.began = time.Now()
	}
	w.written += written
	if elapsed := time.Since(w.began); elapsed >= wearPeriod {
		*w = Wear{PerDay: int64(float64(w.written) * 24 / elapsed.Hours()), Busiest: w.Busiest, lead: w.lead / 4, began: time.Now(), highPeriods: w.highPeriods + 1}
		if w.PerDay <= dailyBytes {
			w.highPeriods = 0
		}
	}
}

// High reports whether there should be fewer versions.
func (w *Wear) High() bool { return w.highPeriods > 0 }

// Excessive reports whether fewer versions have not been enough.
func (w *Wear) Excessive() bool { return w.highPeriods >= excessivePeriods }
