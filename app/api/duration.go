package api

import (
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/parse"
)

// ParseDuration reads a duration from a person: "30s", "1d12h", "5 min", "1w", or a number of seconds.
func ParseDuration(text string) (time.Duration, error) { return parse.Duration(text) }
