package agent

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/household"
)

func TestGibberishChangesNoFindingAndNoEvent(t *testing.T) {
	decide := func(words household.Words) (all []string) {
		var before api.Status
		household.Play(household.RandomScenes(20), words, func(s api.Status, _ time.Time) {
			line := s.Answer.Level
			for _, x := range s.Findings {
				line += household.Decided(x)
			}
			for _, e := range eventsOf(before, s) {
				line += " " + e.Kind
			}
			all = append(all, line)
			before = s
		})
		return all
	}
	want := decide(household.Plain)
	for _, words := range household.Gibberish {
		for i, got := range decide(words) {
			if got != want[i] {
				t.Fatalf("status %d:\n%s\nwant:\n%s", i, got, want[i])
			}
		}
	}
}
