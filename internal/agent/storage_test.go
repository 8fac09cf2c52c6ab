package agent

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/monitor/card"
)

func TestForecast(t *testing.T) {
	const day = 24 * time.Hour
	known := api.Card{Bytes: 32e9, FileSystemBytes: 30e9}
	for name, c := range map[string]struct {
		card    api.Card
		written uint64
		running time.Duration
		perDay  uint64 // 0 for no forecast
		size    uint64
	}{
		"a known card":                 {known, 1000, 10 * day, 100, 32e9},
		"too early":                    {known, 1000, day / 2, 0, 0},
		"a disk that is not known":     {api.Card{FileSystemBytes: 30e9}, 50, 2 * day, 25, 30e9},
		"nothing is known":             {api.Card{}, 50, 2 * day, 0, 0},
		"a file system in memory":      {api.Card{FileSystemBytes: 30e9, Kind: card.InMemory}, 50, 2 * day, 0, 0},
		"nothing was written for days": {known, 0, 2 * day, 0, 0},
	} {
		f := forecast(c.card, boltlog.Stats{Ever: boltlog.Written{Bytes: c.written}, Running: c.running})
		if f == nil {
			f = &api.Forecast{}
		}
		if f.BytesPerDay != c.perDay || f.CardBytes != c.size {
			t.Errorf("%s: %+v", name, *f)
		}
	}
}
