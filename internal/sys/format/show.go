// Package format formats values for people: short IDs, sizes, durations, times, words of a shell, and
// untrusted text without control characters.
package format

import (
	"fmt"
	"strings"
	"time"
)

// shortIDLen is the number of displayed characters of an ID. They distinguish the members of a cluster,
// and all commands accept them.
const shortIDLen = 8

// ShortID returns the displayed part of an ID.
func ShortID(id string) string { return id[:min(len(id), shortIDLen)] }

// Size formats a number of bytes with a suitable unit.
func Size(n uint64) string {
	switch {
	case n < 10<<10:
		return fmt.Sprintf("%d bytes", n)
	case n < 10<<20:
		return fmt.Sprintf("%d KiB", n>>10)
	case n < 10<<30:
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d GiB", n>>30)
}

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// Duration formats a duration with suitable units. It may be negative, and as long as decades: the
// difference to a clock that was never set.
func Duration(d time.Duration) string {
	switch size := d.Abs(); {
	case size < 10*time.Second:
		return d.Round(10 * time.Millisecond).String()
	case size < time.Hour:
		return d.Round(time.Second).String()
	case size < 2*day:
		return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
	case size < 2*year:
		return fmt.Sprintf("%d days", d/day)
	}
	return fmt.Sprintf("%d years", d/year)
}

// Clock formats a past time in the time zone of this device: "02:13", or "16 Dec 02:13" for another
// day than now.
func Clock(at, now time.Time) string {
	at, now = at.Local(), now.Local()
	if at.Year() == now.Year() && at.YearDay() == now.YearDay() {
		return at.Format("15:04")
	}
	if now.Sub(at).Abs() < 300*24*time.Hour {
		return at.Format("2 Jan 15:04")
	}
	return at.Format(time.DateOnly)
}
