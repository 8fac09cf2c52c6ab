package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const (
	// reportEvery is the longest pause between two reports, and reportPause the shortest.
	reportEvery = time.Second
	reportPause = 100 * time.Millisecond
	// troubleFor is the time without a version after which the holder warns.
	troubleFor = 20 * time.Second
)

func (r *Replica) keepReporting(ctx context.Context) {
	var logged []api.ServiceWarning
	for ctx.Err() == nil {
		v, changed := r.look()
		report := r.report(v)
		r.Report(report)
		for _, w := range report.Warnings {
			if !slices.Contains(logged, w) {
				r.Log("%s", w.Text)
			}
		}
		logged = report.Warnings
		pause(ctx, reportPause, nil)
		pause(ctx, reportEvery-reportPause, changed)
	}
}

func (r *Replica) report(v view) (report api.DataReport) {
	warn := func(code, text, next string) {
		report.Warnings = append(report.Warnings, api.ServiceWarning{Code: code, Text: text, Next: next})
	}
	stuck := v.broken
	if v.tenure != nil {
		report.Standbys, stuck = v.tenure.progress()
	} else {
		report.NotReady = v.explain()
		report.WrittenPerDay = v.wear.PerDay
	}
	if v.hasOtherHolder() {
		stuck = cmp.Or(stuck, v.stuck)
	}
	if stuck != nil && !errors.Is(stuck, errOpening) && !errors.Is(stuck, context.Canceled) {
		warn(api.WarningDataStuck, "the data is not copied: "+stuck.Error(), "")
	}
	if v.awaitsChoice() {
		warn(api.WarningDataChoice, errChoice.Error(), "sudo edgeraft data use "+r.Name+" DEVICE")
	}
	if v.tenure == nil && v.wear.Excessive() {
		warn(api.WarningDataWear, fmt.Sprintf("the copy writes %s a day, much of it for %s", format.Size(uint64(v.wear.PerDay)), v.busiest), "")
	}
	if dir, sets := r.Kept(); sets > 0 {
		warn(api.WarningDataKept, "files that only this device had are kept in "+dir+" until you remove them", format.Command("sudo du -h -d1 %s", dir))
	}
	return report
}

// explain returns the reason why the program cannot start here. Without a holder, a person may have to
// choose among the copies, and needs their ages.
func (v view) explain() string {
	err := v.notReady()
	switch {
	case err == nil:
		return ""
	case v.awaitsChoice():
		return errChoice.Error()
	case v.set != nil && v.set.Holder == "" && v.copy.Whole && !v.copy.Time.IsZero():
		return fmt.Sprintf("%v (last change: %s)", err, format.Clock(v.copy.Time, time.Now()))
	}
	return err.Error()
}

// progress returns the state of each standby, and the reason why there are no versions.
func (t *tenure) progress() (all map[string]api.DataProgress, trouble error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	all = map[string]api.DataProgress{}
	for id, f := range t.feeds {
		switch lag, confirmed := t.tracker.Behind(id.device, now); {
		case id.guest:
		case confirmed && (t.tracker.Bound(id.device) || lag <= t.maxLoss/2):
			all[id.device] = f.gauge.following(lag, now)
		case f.ended || now.Sub(f.heard) >= silentFor:
		case confirmed || f.Copy.Whole:
			all[id.device] = f.gauge.copying(api.DataCatchingUp, now)
		default:
			all[id.device] = f.gauge.copying(api.DataFirstCopy, now)
		}
	}
	// Without a standby the program is not paused, so a busy file is no fault.
	matters := len(all) > 0 || !errors.Is(t.trouble, capture.ErrRestless)
	if matters && now.Sub(t.captured) >= min(troubleFor, t.maxLoss) {
		trouble = t.trouble
	}
	return all, cmp.Or(t.failure, trouble)
}
