package replica

import (
	"errors"
	"io/fs"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/capture"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/reason"
)

// causes has the errors that several devices or reports may share.
var causes = []struct {
	err   error
	cause string
}{
	{errNoRecentVersion, api.CauseProgramStopped},
	{errStoppedToMove, api.CauseProgramStopped},
	{errMQTT, api.CauseOnlyMQTT},
	{errDamagedHere, api.WarningDataDamaged},
	{errDamagedCopy, api.WarningDataDamaged},
	{capture.ErrTooDamaged, api.WarningDataDamaged},
	{capture.ErrRestless, api.CauseRestless},
	{store.ErrVacant, api.CauseFolderEmptied},
	{takeover.ErrBehind, api.CauseNotCurrent},
	{tree.ErrMemory, api.CauseTooManyFiles},
	{tree.ErrReplaced, api.CauseFolderReplaced},
}

// reasonOf returns the code that a report has beside the text of an error.
func (r *Replica) reasonOf(err error) reason.Reason {
	if store.IsFull(err) {
		return reason.Reason{Cause: api.CauseDiskFull}
	}
	if dir := r.missingFolder(err); dir != "" {
		return reason.Reason{Cause: api.CauseFolderMissing, Subject: dir}
	}
	for _, known := range causes {
		if errors.Is(err, known.err) {
			return reason.Reason{Cause: known.cause}
		}
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return reason.Reason{Cause: api.CauseFileError, Subject: failed.Path}
	}
	return reason.Of(err)
}

// withReason is for an error that becomes the failure of the program.
func (r *Replica) withReason(err error) error {
	why := r.reasonOf(err)
	return reason.With(why.Cause, why.Subject, err)
}
