package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const (
	// lostFor is the time for which a warning names a loss, unless its saved state is dropped sooner.
	lostFor = 24 * time.Hour
	// vacantFor is the time for which a warning names an empty folder that was not used.
	vacantFor = time.Hour
	// usualLoss bounds the last changes of a failed holder that any failover may cost. They raise no alarm.
	usualLoss = 10 * time.Second
)

// lostState returns the number of the saved state with the changes that a takeover has left behind, or 0.
func (v view) lostState() uint64 {
	loss := v.notes.Loss
	listed := slices.ContainsFunc(v.points, func(p store.Point) bool { return p.Number == loss.Point })
	if !listed || time.Since(loss.Found) >= lostFor {
		return 0
	}
	return loss.Point
}

// swappedState returns the number of the saved state with a folder that replaced the program's own, or 0.
func (v view) swappedState() uint64 {
	if v.notes.Swap.Folder == "" || !v.notes.Swap.FoundEmptyAt.IsZero() {
		return 0
	}
	return v.keptAfter(v.notes.Swap.After, packstore.Edited)
}

// missedState returns the number of the saved state with a write that an earlier release has not copied, or 0.
func (v view) missedState() uint64 {
	if v.notes.Missed.File == "" {
		return 0
	}
	return v.keptAfter(v.notes.Missed.After, packstore.OwnData)
}

// replacedEdit returns the newest saved state with an edit that no person has restored.
func (v view) replacedEdit() (store.Point, bool) {
	for _, p := range slices.Backward(v.points) {
		if p.Edit != "" && !slices.Contains(v.notes.Restored, p.Number) {
			return p, true
		}
	}
	return store.Point{}, false
}

// keptAfter passes over a later edit, which has a warning of its own. An empty folder leaves no state to find.
func (v view) keptAfter(number uint64, reason packstore.Reason) uint64 {
	for _, p := range v.points {
		if p.Number > number && p.Kept && p.Reason == reason && p.Edit == "" {
			return p.Number
		}
	}
	return 0
}

// losses returns the warnings about data that this device had, and that the service runs without.
func (v view) losses(name string, supervised bool) (all []api.ServiceWarning) {
	// The folders come last, because a report cuts a long text.
	affected := "Affected: " + format.Printable(v.notes.Swap.Folder)
	if time.Since(v.notes.Swap.FoundEmptyAt) < vacantFor && v.copy.Whole {
		stop := "end `edgeraft lock` on the standbys and then on the holder"
		if supervised {
			stop = format.Command("type `sudo edgeraft service stop %s`", name)
		}
		all = append(all, api.ServiceWarning{
			Code:  api.WarningDataLost,
			Cause: api.CauseFolderEmptied,
			Text:  fmt.Sprintf("a folder was emptied, and edgeraft has undone that. To start without its files, %s, and empty it on the last holder. %s", stop, affected),
		})
	}
	if v.notes.Tag == nil {
		return all
	}
	if number := v.lostState(); number != 0 {
		id := savedID(number, *v.notes.Tag)
		loss := v.notes.Loss
		w := api.ServiceWarning{
			Code:  api.WarningDataLost,
			Cause: api.WarningDataLost, Subject: fmt.Sprint(id),
			Text: fmt.Sprintf("a failover has lost the changes %s; this device had them, and has saved them as state %d", period(loss.From, loss.To), id),
			Next: format.Command("sudo edgeraft data export %s --id %d lost.tar", name, id),
		}
		if loss.Unsent && loss.To.Sub(loss.From) < usualLoss {
			w.Code = api.WarningDataUnsent
			w.Cause = api.WarningDataUnsent
		}
		all = append(all, w)
	}
	if p, replaced := v.replacedEdit(); replaced {
		id := savedID(p.Number, *v.notes.Tag)
		all = append(all, api.ServiceWarning{
			Code:  api.WarningDataEdited,
			Cause: api.WarningDataEdited, Subject: p.Edit,
			Text: fmt.Sprintf("a change on this device was replaced by the data of the holder. %s. Affected: %s", restoreOffer(name, id), format.Printable(p.Edit)),
			Next: exportAdvice(name, id),
		})
	}
	if number := v.swappedState(); number != 0 {
		id := savedID(number, *v.notes.Tag)
		all = append(all, api.ServiceWarning{
			Code:  api.WarningDataLost,
			Cause: api.CauseFolderReplaced,
			Text:  fmt.Sprintf("a folder was replaced, and edgeraft has undone that. %s. %s", restoreOffer(name, id), affected),
			Next:  exportAdvice(name, id),
		})
	}
	if number := v.missedState(); number != 0 {
		id := savedID(number, *v.notes.Tag)
		all = append(all, api.ServiceWarning{
			Code:  api.WarningDataLost,
			Cause: api.CauseMissedWrite,
			Text: fmt.Sprintf("an earlier release has missed a write to %s, so the service may run on a corrupt copy; the file of this device is kept as state %d",
				format.Printable(v.notes.Missed.File), id),
			Next: format.Command("sudo edgeraft data restore %s --id %d", name, id),
		})
	}
	return all
}

// exportAdvice is the next step for files that have changed outside of the service. The files do not tell a person's edit from
// a viewer's checkpoint or the writes of a stray container, and a restore of those would give up newer data for nothing.
// A drop would destroy the only copy of an edit, so the person looks first.
func exportAdvice(name string, id uint64) string {
	return format.Command("sudo edgeraft data export %s --id %d change.tar   to look at it", name, id)
}

// restoreOffer names both ways to end the warning, and the cost of the restore.
func restoreOffer(name string, id uint64) string {
	restore := format.Command("sudo edgeraft data restore %s --id %d", name, id)
	return "If you have made that change, `" + restore + "` brings it back in place of newer data. If not, `data drop` ends this warning"
}

func period(from, to time.Time) string {
	if from.Unix() == to.Unix() {
		return "of one second at " + from.Format(time.DateTime)
	}
	return "from " + from.Format(time.DateTime) + " to " + to.Format(time.DateTime)
}
