package replica

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
)

func TestNoStandbyCopiesFromAHolderThatHasNothingToSend(t *testing.T) {
	t.Parallel()
	for trouble, want := range map[error]int{nil: 1, errNoRecentVersion: 0} {
		holder := &tenure{
			Config:  Config{MaxLoss: func() time.Duration { return time.Minute }},
			tracker: takeover.NewTracker(api.DataSet{}, takeover.Version{}, time.Minute, time.Now()),
			feeds:   map[feedID]*feed{{device: "attic"}: {heard: time.Now().Add(time.Hour)}},
			trouble: trouble,
		}
		if copying, _ := holder.progress(); len(copying) != want {
			t.Errorf("with %v, the progress is %v", trouble, copying)
		}
	}
}

func TestUnconvertedStatesAreReported(t *testing.T) {
	r := New(Config{Name: "notes", Supervised: true})
	report := r.report(view{unconverted: errors.New("/private needs 16 MiB more")})
	if len(report.Warnings) != 1 {
		t.Fatalf("the warnings are %+v", report.Warnings)
	}
	w := report.Warnings[0]
	if w.Code != api.WarningDataHistory || !strings.HasSuffix(w.Text, "needs 16 MiB more") || w.Next != "sudo systemctl restart edgeraft-service@notes" {
		t.Errorf("the warning is %+v", w)
	}
}
