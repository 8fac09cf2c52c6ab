package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/reason"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

const (
	// reportEvery is the longest pause between two reports of the holder, and reportPause the shortest. Only
	// the age of a warning changes that of a standby by itself.
	reportEvery        = time.Second
	standbyReportEvery = 10 * time.Second
	reportPause        = 100 * time.Millisecond
	// troubleFor is the time without a version after which the holder warns.
	troubleFor = 20 * time.Second
	// A warning about damage lasts for damagedFor, and one about ended restore points for shortenedFor.
	damagedFor   = 7 * 24 * time.Hour
	shortenedFor = 24 * time.Hour
	// initialFor is the same for the files that a new standby has had.
	initialFor = 24 * time.Hour
)

func (r *Replica) keepReporting(ctx context.Context) {
	var logged []api.ServiceWarning
	for ctx.Err() == nil {
		v, changed := r.readView()
		report := r.report(v)
		r.Report(report)
		for _, w := range report.Warnings {
			if !slices.Contains(logged, w) {
				r.Log("%s", w.Text)
			}
		}
		logged = report.Warnings
		reported := time.Now()
		if v.tenure != nil {
			v.tenure.rest(ctx, reportEvery, changed)
		} else {
			idle(ctx, standbyReportEvery, changed)
		}
		clock.Sleep(ctx, reportPause-time.Since(reported))
	}
}

func (r *Replica) report(v view) (report api.DataReport) {
	warn := func(code, text, next string) {
		report.Warnings = append(report.Warnings, api.ServiceWarning{Code: code, Cause: code, Text: text, Next: next})
	}
	warnStuck := func(why reason.Reason, text, next string) {
		report.Warnings = append(report.Warnings, api.ServiceWarning{
			Code: api.WarningDataStuck, Cause: why.Cause, Subject: why.Subject, Text: text, Next: next, Full: why.Cause == api.CauseDiskFull,
		})
	}
	if v.yielding.goesOn(v.set, time.Now()) {
		warn(api.WarningDataAwaited, v.yielding.cause.Error(), "")
	}
	stuck := v.broken
	if v.tenure != nil {
		report.Standbys, stuck = v.tenure.progress()
		v.tenure.locked(func() { v.wear = v.tenure.wear })
	} else {
		report.NotReady = v.explain()
		why := r.reasonOf(v.notReady())
		report.Cause = why.Cause
		report.Subject = why.Subject
		stuck = cmp.Or(stuck, v.obstacle)
	}
	if v.hasOtherHolder() {
		stuck = cmp.Or(stuck, v.stuck)
	}
	if dir := r.missingFolder(v.broken); dir != "" {
		next := format.Command("mkdir %s", dir)
		if r.Supervised {
			next = format.Command("sudo edgeraft service add %s", r.Name)
		}
		warnStuck(r.reasonOf(v.broken), "a folder is missing, so mount its disk if it has one, or put it back; only while another device runs the program, make it anew for a fresh copy: "+v.broken.Error(), next)
	} else if stuck != nil && !errors.Is(stuck, errOpening) && !errors.Is(stuck, context.Canceled) && !errors.Is(stuck, errNotChosen) {
		warnStuck(r.reasonOf(stuck), "the data is not copied: "+stuck.Error(), "")
	} else if v.full {
		warnStuck(reason.Reason{Cause: api.CauseDiskFull}, store.ErrFull.Error(), "")
	}
	if stuck == nil && v.tenure == nil && v.unwatchable != nil {
		warnStuck(reason.Reason{Cause: api.CauseUnwatchable}, "after a takeover the data would not be copied: "+v.unwatchable.Error(), "")
	}
	report.Warnings = append(report.Warnings, storageWarnings(v.storage)...)
	list := format.Command("sudo edgeraft data list %s", r.Name)
	if v.awaitsChoice() {
		warn(api.WarningDataChoice, fmt.Sprintf("%v: %s", errChoice, format.Size(uint64(v.extent.Size))), format.Command("sudo edgeraft data use %s DEVICE", r.Name))
	}
	if text := v.damage(); text != "" {
		warn(api.WarningDataDamaged, text, list)
	}
	report.Warnings = append(report.Warnings, v.losses(r.Name, r.Supervised)...)
	if v.unconverted != nil {
		var restart string
		if r.Supervised {
			restart = format.Command("sudo systemctl restart %s", "edgeraft-service@"+r.Name)
		}
		warn(api.WarningDataHistory, "saved states of an earlier release are not listed until a restart has converted them: "+v.unconverted.Error(), restart)
	} else if text := v.historyTrouble(); text != "" {
		warn(api.WarningDataHistory, text, list)
	}
	report.WrittenPerDay = v.wear.PerDay
	if v.tenure != nil && v.wear.Excessive() {
		warn(api.WarningDataWear, fmt.Sprintf("flushing each snapshot writes about %s a day", format.Size(uint64(v.wear.PerDay))), "")
	} else if v.wear.Excessive() {
		warn(api.WarningDataWear, fmt.Sprintf("the copy writes %s a day, much of it for %s", format.Size(uint64(v.wear.PerDay)), v.busiest), "")
	}
	if slices.ContainsFunc(v.points, needsReminder) {
		warn(api.WarningDataKept, "data that only this device had is kept until you drop it", list)
	}
	if notes := v.leftOut(); len(notes) > 0 {
		warn(api.WarningDataLeftOut, strings.Join(notes, "; "), "")
	}
	return report
}

// historyTrouble tells why a person finds fewer saved states than expected.
func (v view) historyTrouble() string {
	lacking := slices.IndexFunc(v.points, func(p store.Point) bool { return p.Lacks != "" })
	switch {
	case time.Since(v.notes.ShortenedAt) < shortenedFor:
		return "restore points have ended early or lost removed files, because the device had too little room"
	case lacking >= 0 && v.points[lacking].Reason == packstore.Unreadable:
		return "the card has destroyed a saved state, which is listed until you drop it"
	case lacking >= 0:
		return "a saved state is only for export, because it has lost a part of " + format.Printable(v.points[lacking].Lacks)
	}
	return ""
}

// storageWarnings takes the result of Store.Storage. No file system stops a service that has run on it so far.
func storageWarnings(verdicts []storage.Verdict) (all []api.ServiceWarning) {
	for _, v := range verdicts[:max(len(verdicts)-1, 0)] {
		if err := v.CheckData(); err != nil {
			all = append(all, api.ServiceWarning{Code: api.WarningDataStuck, Cause: api.CauseUnfitStorage, Text: err.Error()})
			break
		}
	}
	for _, v := range verdicts {
		if text := v.Volatility(); text != "" {
			return append(all, api.ServiceWarning{Code: api.WarningDataVolatile, Cause: api.WarningDataVolatile, Text: text})
		}
	}
	return all
}

// missingFolder returns the folder for whose lack the store does not open, or "". Nothing makes it unasked, because its
// disk may be missing, or a person may be about to copy a backup to that name.
func (r *Replica) missingFolder(broken error) string {
	if e, ok := errors.AsType[*fs.PathError](broken); ok && errors.Is(e, fs.ErrNotExist) && slices.Contains(r.Layout.Dirs, e.Path) {
		return e.Path
	}
	return ""
}

// needsReminder is false for old stock files, so that the data of a person stands out. An edit has a warning of its own.
func needsReminder(p store.Point) bool {
	if p.Reason == packstore.Unreadable {
		return false
	}
	return p.Kept && p.Edit == "" && (p.Reason != packstore.Initial || time.Since(p.Made) < initialFor)
}

func (v view) leftOut() (notes []string) {
	if v.tenure != nil {
		notes = v.tenure.source.Notes()
	}
	for _, dir := range v.setAside {
		notes = append(notes, "excluded files wait in "+dir+" for the return of their directory")
	}
	return notes
}

// damage tells what a card has done to the data.
func (v view) damage() string {
	file := format.Printable(v.notes.DamagedFile)
	holds := file != "" && v.tenure != nil && len(v.tenure.source.Damaged()) > 0
	switch {
	case holds && v.set != nil && len(v.set.Current) < 2:
		return "its card has changed " + file + " without a write, and no standby has a good copy now; `data use` for this device accepts the file as it is"
	case holds:
		return "its card has changed " + file + " without a write; the service moves to a standby with a good copy"
	case time.Since(v.notes.DamagedAt) < damagedFor && !v.copy.Whole:
		return "its card has changed " + file + " without a write; the copy waits for a repair, and the card should be replaced"
	case time.Since(v.notes.DamagedAt) < damagedFor:
		return "its card has changed " + file + " without a write; the copy is in use again, but the card should be replaced"
	case slices.ContainsFunc(v.points, func(p store.Point) bool { return p.Reason == packstore.Suspect && p.Kept }):
		return "the holder has lost or changed files, perhaps by a fault of its card: " + format.Printable(v.notes.Suspect) + "; this device keeps them as they were"
	}
	return ""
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
		switch lag, confirmed := t.tracker.Lag(id.device, now); {
		case id.guest:
		case confirmed && (t.tracker.MayBeCurrent(id.device) || lag <= t.MaxLoss()/2):
			all[id.device] = f.gauge.following(lag, now)
		case f.ended || now.Sub(f.heard) >= silentFor:
		case errors.Is(t.trouble, errNoRecentVersion): // nothing is sent before the next start
		case confirmed || f.Copy.Whole:
			all[id.device] = f.gauge.copying(api.DataCatchingUp, now)
		default:
			all[id.device] = f.gauge.copying(api.DataFirstCopy, now)
		}
	}
	// Without a standby the program is not paused, so a busy file is no fault.
	matters := len(all) > 0 || !errors.Is(t.trouble, capture.ErrRestless)
	if matters && now.Sub(t.captured) >= min(troubleFor, t.MaxLoss()) {
		trouble = t.trouble
	}
	return all, cmp.Or(t.failure, trouble)
}
