package filesync

import "time"

// Limits of the data that a folder writes to the card of each device. A file of 100 KiB that
// changes each second is saved once a minute (restlessFor). This is 140 MiB a day.
const (
	burstBytes = 64 << 20
	dailyBytes = 512 << 20
	// fullPause is the pause after the cluster had no room. Each attempt writes to every card.
	fullPause = 10 * time.Minute
)

// budget limits the rate of saves. It refills by dailyBytes a day, up to burstBytes.
type budget struct {
	spent int64     // a save may start while this is below burstBytes
	at    time.Time // time of the last refill
	full  time.Time // end of the pause after the cluster had no room
}

func (b *budget) spend(now time.Time, bytes int) {
	b.refill(now)
	b.spent += int64(bytes)
}

func (b *budget) refill(now time.Time) {
	b.spent = max(b.spent-int64(now.Sub(b.at).Seconds()*dailyBytes/86400), 0)
	b.at = now
}

// wait returns the time until the next save may start.
func (b *budget) wait(now time.Time) time.Duration {
	b.refill(now)
	return max(time.Duration(float64(max(b.spent-burstBytes, 0))/dailyBytes*float64(24*time.Hour)), b.full.Sub(now), 0)
}
