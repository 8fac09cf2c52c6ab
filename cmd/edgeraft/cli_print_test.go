package main

import (
	"bytes"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/edgeraft/edgeraft/app/api"
)

// On 80 columns no line of the status is longer, but for commands.
func TestStatusFitsATerminal(t *testing.T) {
	var screen bytes.Buffer
	long := strings.Repeat("something is wrong, ", 20)
	s := api.Status{
		Answer:   api.Answer{Level: api.LevelLook, Text: long, Detail: long + "!"},
		Findings: []api.Finding{{Level: api.LevelFine, Text: long + "?", Detail: long, Next: "edgeraft members remove abcdefghijklmnop   (" + long + ")"}},
		Cluster:  api.Cluster{ID: "9a6dfbcc-c2d3-4174-b950-bc0a9caac8b5", Name: "default", Leader: "abcdefghijklmnop", LeaderName: "kitchen"},
		Members:  []api.Member{{Name: strings.Repeat("küche-", 10), State: api.MemberRestarting, Since: "2026-01-02T03:04:05Z", Self: true}},
		Storage:  api.Storage{Card: &api.Card{FileSystemBytes: 1 << 40}, Forecast: &api.Forecast{Years: 5}},
	}
	printStatus(&screen, s, time.Now(), 80)
	for line := range strings.Lines(screen.String()) {
		if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 80 {
			t.Errorf("%d characters: %s", n, line)
		}
	}
	if n := strings.Count(screen.String(), "something"); n != 5*20 {
		t.Errorf("something is on the screen %d times", n)
	}
}
