package replica

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

func second(n int64) time.Time { return time.Unix(n, 0) }

func TestProgressOfACopy(t *testing.T) {
	const total = 1000
	var g gauge
	for _, step := range []struct {
		what        string
		at, missing int64
		percent     int
		left        time.Duration
	}{
		{"the offer", 0, total, 0, 0},
		{"half is there from an earlier stream, which says nothing about the speed", 5, 500, 50, 0},
		{"2 a second", 15, 480, 52, 4 * time.Minute},
		{"the program has changed more", 20, 600, 40, 0},
		{"50 a second", 30, 100, 90, 2 * time.Second},
		{"only the commit is missing", 32, 0, 99, 0},
	} {
		g.note(step.missing, total, second(step.at))
		if got := g.copying(api.DataFirstCopy, second(step.at)); got.Percent != step.percent || got.LeftMS != step.left.Milliseconds() {
			t.Errorf("%s: %+v, want %d %% and %v", step.what, got, step.percent, step.left)
		}
	}
}

func TestLagRisesAtOnceAndFallsLater(t *testing.T) {
	var g gauge
	for _, step := range []struct{ at, lagMS, shownMS int64 }{{0, 200, 1000}, {1, 4200, 4000}, {2, 200, 4000}, {11, 200, 1000}} {
		if got := g.following(time.Duration(step.lagMS)*time.Millisecond, second(step.at)); got.BehindMS != step.shownMS {
			t.Errorf("%+v: got %+v", step, got)
		}
	}
}
