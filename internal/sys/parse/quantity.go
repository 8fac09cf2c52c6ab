package parse

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
)

const digits = "0123456789."

// cutTerm splits a text like "12 h 5m" into its first number, the unit of that number, and the rest.
func cutTerm(text string) (number, unit, rest string) {
	afterNumber := strings.TrimLeft(text, digits)
	number = strings.TrimSuffix(text, afterNumber)
	afterNumber = strings.TrimSpace(afterNumber)
	rest = strings.TrimLeftFunc(afterNumber, unicode.IsLetter)
	return number, strings.TrimSuffix(afterNumber, rest), strings.TrimSpace(rest)
}

// Duration reads a time span like "30s", "1d12h", "5 min" or "1 week". A number alone is seconds.
func Duration(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	if strings.Trim(rest, digits+"+-") == "" {
		rest += "s"
	}
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(rest, "-")
	var sum time.Duration
	for rest != "" {
		var number, unit string
		number, unit, rest = cutTerm(rest)
		if unit == "M" { // systemd.time(7) reads it as months
			return 0, fmt.Errorf("invalid duration %q: M could be minutes or months; write min, or d for days", text)
		}
		base, factor := timeUnit(unit)
		d, err := time.ParseDuration(number + base)
		if err != nil || factor == 0 {
			return 0, fmt.Errorf("invalid duration %q: write it like 30s, 5min, 1.5h, 1d12h or 2w", text)
		}
		if d > (math.MaxInt64-sum)/factor {
			return 0, fmt.Errorf("invalid duration %q: it is too long", text)
		}
		sum += d * factor
	}
	if negative {
		return -sum, nil
	}
	return sum, nil
}

// timeUnit returns a unit as a multiple of one that package time knows. The factor of an unknown one is 0.
func timeUnit(name string) (base string, factor time.Duration) {
	switch strings.ToLower(name) {
	case "ms", "msec", "millisecond", "milliseconds":
		return "ms", 1
	case "s", "sec", "secs", "second", "seconds":
		return "s", 1
	case "m", "min", "mins", "minute", "minutes":
		return "m", 1
	case "h", "hr", "hrs", "hour", "hours":
		return "h", 1
	case "d", "day", "days":
		return "h", 24
	case "w", "week", "weeks":
		return "h", 7 * 24
	}
	return "", 0
}

// sizeUnits follows dd(1): a letter alone is a power of 1024.
var sizeUnits = map[string]float64{
	"": 1, "b": 1,
	"k": 1 << 10, "kib": 1 << 10, "kb": 1e3,
	"m": 1 << 20, "mib": 1 << 20, "mb": 1e6,
	"g": 1 << 30, "gib": 1 << 30, "gb": 1e9,
}

// Size reads a number of bytes like "65536", "64K", "1.5 MiB" or "2MB".
func Size(text string) (int64, error) {
	const largestExact = 1 << 53
	number, unit, rest := cutTerm(strings.TrimSpace(text))
	n, err := strconv.ParseFloat(number, 64)
	factor := sizeUnits[strings.ToLower(unit)]
	grouped := factor == 1 && strings.Contains(number, ".") // as in 65.536
	if err != nil || factor == 0 || rest != "" || grouped || n*factor >= largestExact {
		return 0, fmt.Errorf("invalid size %q: write it like 65536, 64KiB or 1.5MiB", text)
	}
	return int64(math.Round(n * factor)), nil
}
